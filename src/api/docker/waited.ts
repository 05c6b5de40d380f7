import type { ServerResponse } from "node:http";
import { DurationError, parseDurationMs } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { DEFAULT_WAIT_MS, MAX_WAIT_MS } from "./limits.ts";
import type { SwarmPort } from "./ports.ts";

const TABLES: Readonly<Record<string, "services" | "tasks" | "nodes">> = { "/services": "services", "/tasks": "tasks", "/nodes": "nodes" };

/**
 * Holds the answer to `GET /services?index=12&wait=30s` until one of the services has changed since index 12; tasks and nodes likewise. The answer's header
 * `X-Consul-Index` has the next index to ask with; `index=0` gives the first. Without `index` nothing waits.
 */
export async function waitForIndex(
  port: SwarmPort,
  response: ServerResponse,
  { path, query }: { readonly path: string; readonly query: string },
): Promise<void> {
  const table = TABLES[path];
  const asked = new URLSearchParams(query);
  const index = asked.get("index");
  if (table === undefined || index === null) return;
  if (!/^\d{1,15}$/.test(index)) throw new KvorumError("bad-request", `Invalid index ${JSON.stringify(index)}: it is a whole number, as X-Consul-Index has it`);
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  const found = await port.index(table, { minIndex: Number(index), maxWaitMs: waitMs(asked.get("wait") ?? ""), signal: gone.signal });
  response.setHeader("X-Consul-Index", String(found));
}

function waitMs(text: string): number {
  if (text === "") return DEFAULT_WAIT_MS;
  try {
    return Math.min(parseDurationMs(text), MAX_WAIT_MS);
  } catch (error) {
    if (error instanceof DurationError) throw new KvorumError("bad-request", `Invalid wait time: ${error.message}`);
    throw error;
  }
}
