import type { ServerResponse } from "node:http";
import { durationToMs, requireDuration } from "../../../lib/util/duration.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { DEFAULT_MAX_QUERY_WAIT_MS, DEFAULT_QUERY_WAIT_MS } from "../../../model/index.ts";
import type { SwarmNodeApi } from "./interfaces.ts";

const TABLES: Readonly<Record<string, "services" | "tasks" | "nodes">> = {
  "/services": "services",
  "/tasks": "tasks",
  "/nodes": "nodes",
};

/**
 * Implements blocking queries for services, tasks and nodes: `GET /services?index=12&wait=30s`
 * blocks until a service changes after index 12. Sets `X-Consul-Index` to the index for the next
 * request. Does not block if `index` is 0 or absent.
 */
export async function waitForIndex(
  swarm: SwarmNodeApi,
  response: ServerResponse,
  { path, query }: { readonly path: string; readonly query: string },
): Promise<void> {
  const table = TABLES[path];
  const params = new URLSearchParams(query);
  const index = params.get("index");
  if (table === undefined || index === null) return;
  if (!/^\d{1,15}$/.test(index))
    throw new KvorumError(
      "bad-request",
      `Invalid index ${JSON.stringify(index)}: expected an integer from the X-Consul-Index header`,
    );
  const disconnect = new AbortController();
  response.once("close", () => disconnect.abort());
  const found = await swarm.index(table, {
    minIndex: Number(index),
    maxWaitMs: parseWaitMs(params.get("wait") ?? ""),
    signal: disconnect.signal,
  });
  response.setHeader("X-Consul-Index", String(found));
}

function parseWaitMs(text: string): number {
  if (text === "") return DEFAULT_QUERY_WAIT_MS;
  const toError = (cause: Error): Error =>
    new KvorumError("bad-request", `Invalid wait time: ${cause.message}`);
  return Math.min(durationToMs(requireDuration(text, toError)), DEFAULT_MAX_QUERY_WAIT_MS);
}
