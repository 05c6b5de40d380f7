import type { Clock } from "../../../../src/lib/platform/index.ts";
import type { ReadOptions, RpcBackend } from "../../../../src/model/index.ts";

/**
 * A user's connection to one agent. The clients of the front ends run on that agent's event loop,
 * and reject with a `KvorumError`.
 */
export interface Connection {
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly token: string;
}

/** Returns the options of a write, or of a consistent read. */
export function buildCallOptions({ token }: Connection): ReadOptions {
  return {
    datacenter: "",
    token,
    consistency: "consistent",
    maxStaleMs: undefined,
    minIndex: 0,
    maxWaitMs: 0,
    filter: "",
  };
}
