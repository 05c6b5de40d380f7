import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import type { ServerProcess } from "../../../test/support/server-process.ts";

const REQUEST_TIMEOUT_MS = 60_000;

/** A load whose live data stays constant. Any failed request rejects. */
export interface MemoryLoad {
  prepare(): Promise<void>;
  runRound(round: number): Promise<void>;
}

export function createResolver({ address }: ServerProcess): Resolver {
  const resolver = new Resolver();
  resolver.setServers([`${address}:8600`]);
  return resolver;
}

/** Rejects unless DNS says that a name does not exist. */
export function findNothing(resolver: Resolver, name: string): Promise<void> {
  return assert.rejects(resolver.resolve4(name), { code: "ENOTFOUND" });
}

/** Sends JSON, and returns the response's JSON. Rejects unless the status is 200. */
export async function sendJson<Result>(
  { api }: ServerProcess,
  [method, path, body]: readonly [method: string, path: string, body?: unknown],
  headers = {},
): Promise<Result> {
  const content = body === undefined ? {} : { body: JSON.stringify(body) };
  const options = { ...content, headers, timeoutMs: REQUEST_TIMEOUT_MS };
  const response = await api.request(method, path, options);
  const text = response.body.toString();
  assert.equal(response.status, 200, `${method} ${path}: ${text}`);
  return JSON.parse(text || "null");
}
