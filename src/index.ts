import type { Agent, AgentConfig, AgentOptions, ConfigRequest } from "./daemon/embed/types.ts";

export {
  type Answer,
  type CallOptions,
  type ClientOptions,
  clientOptionsOf,
  type Indexed,
  type KvClient,
  type KvPair,
  type KvReadOptions,
  type Query,
  StatusError,
  TransportError,
} from "./api/client/index.ts";
export { Client } from "./daemon/embed/client.ts";
export type { Lock, LockOptions } from "./daemon/embed/lock.ts";
export type { Agent, AgentConfig, AgentOptions, ConfigRequest, Settings } from "./daemon/embed/types.ts";
export type { WatchRequest } from "./daemon/embed/watch.ts";
export { type ErrorCode, KvorumError } from "./lib/util/errors.ts";
export type { JsonValue } from "./lib/util/json.ts";

// The server's code is read with the first agent: programs that only want a client start sooner.

/**
 * Starts an agent inside this program; a development agent on free ports when nothing is said. It takes no signals and prints nothing. Rejects with a
 * `KvorumError` (`config`, `disk`, `corrupt`, or `unavailable` for an address in use) and leaves nothing running then.
 *
 *     await using agent = await startAgent();
 *     await agent.client().kv.put("greeting", "hello");
 */
export async function startAgent(options: AgentOptions = {}): Promise<Agent> {
  return (await import("./daemon/embed/agent.ts")).startAgent(options);
}

/** Reads a configuration for `startAgent` and checks it. Rejects with a `KvorumError` of code `config` that names source and setting. */
export async function loadConfig(request: ConfigRequest = {}): Promise<AgentConfig> {
  return (await import("./daemon/embed/config.ts")).loadConfig(request);
}
