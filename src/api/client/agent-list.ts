import { KvorumError } from "../../lib/util/errors.ts";
import { type Endpoint, parseEndpoint } from "./address.ts";
import { createConnectionPool } from "./dial-agent.ts";
import { KeySupportCache } from "./key-support.ts";
import { CONNECT_TIMEOUT_MS, FAILOVER_CONNECT_TIMEOUT_MS } from "./limits.ts";
import type { TlsClientOptions } from "./tls-options.ts";

interface AgentAddresses {
  readonly address?: string;
  readonly fallbackAddresses?: readonly string[];
  readonly ssl?: boolean;
  readonly tls?: TlsClientOptions;
}

export interface AgentTarget {
  readonly endpoint: Endpoint;
  readonly pool: ReturnType<typeof createConnectionPool>;
  readonly keySupport: KeySupportCache;
}

/** A client's agents. The client stays with one of them until that fails. */
export class AgentList implements Disposable {
  readonly primary: AgentTarget;
  /**
   * Whether a write should wait for an unreachable agent to restart. It is set when a write is sent
   * with an idempotency key, and cleared when a write gives up waiting.
   */
  isRestartExpected = false;
  /** Starts with the agent in use. */
  #targets: readonly AgentTarget[];

  /** Throws `KvorumError` with code `config` if an address is invalid. */
  constructor({ address, fallbackAddresses = [], ssl, tls }: AgentAddresses) {
    if (!Array.isArray(fallbackAddresses))
      throw new KvorumError("config", "fallbackAddresses must be an array of addresses");
    const others = fallbackAddresses.map((text) => String(text).trim()).filter(Boolean);
    const timeoutMs = others.length > 0 ? FAILOVER_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS;
    const createTarget = (text: string): AgentTarget => {
      const endpoint = parseEndpoint(text, ssl);
      return {
        endpoint,
        pool: createConnectionPool(endpoint, tls, timeoutMs),
        keySupport: new KeySupportCache(),
      };
    };
    this.primary = createTarget(address ?? "127.0.0.1:8500");
    this.#targets = [this.primary, ...others.map(createTarget)];
  }

  /** Returns the agents to try, in order. Registrations and checks belong to the primary agent. */
  select(path: string): readonly AgentTarget[] {
    return path.startsWith("/v1/agent/") ? [this.primary] : this.#targets;
  }

  /** Makes an agent the last choice. */
  demote(failed: AgentTarget): void {
    this.#targets = [...this.#targets.filter((target) => target !== failed), failed];
  }

  [Symbol.dispose](): void {
    for (const { pool } of this.#targets) pool.destroy();
  }
}
