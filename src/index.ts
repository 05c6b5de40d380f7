import type { Agent, AgentConfig, AgentOptions, ConfigRequest } from "./library/types.ts";

export * from "./client.ts";
export type {
  Agent,
  AgentConfig,
  AgentOptions,
  ConfigRequest,
  Settings,
} from "./library/types.ts";

// Server code is imported lazily, so that programs that only need a client start faster.

/**
 * Starts an agent in the current process, by default a development agent on free ports. It installs
 * no signal handlers and prints nothing. On failure, it cleans up and rejects with a `KvorumError`
 * (`config`, `disk`, `corrupt`, or `unavailable` if an address is in use).
 *
 * Example: `await using agent = await startAgent();`
 */
export async function startAgent(options: AgentOptions = {}): Promise<Agent> {
  return (await import("./library/agent.ts")).startAgent(options);
}

/**
 * Loads and validates a configuration for `startAgent`. Rejects with a `KvorumError` with code
 * `config` that names the source and setting.
 */
export async function loadConfig(request: ConfigRequest = {}): Promise<AgentConfig> {
  return (await import("./library/config.ts")).loadConfig(request);
}
