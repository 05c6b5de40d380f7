import type { RuntimeConfig } from "../../config/index.ts";

/** The RPC addresses at which the join settings and their latest lookup expect other servers. */
export class RpcJoinAddresses {
  readonly #config: RuntimeConfig;
  #found: readonly string[] | undefined;

  constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  get expectsPeers(): boolean {
    const { bootstrapExpect, join } = this.#config;
    return bootstrapExpect > 1 || this.list().length > 0 || join.lookups.length > 0;
  }

  /** Whether the first attempt to join the configured addresses and lookups is still unfinished. */
  get awaitsFirstJoin(): boolean {
    const { gossip, join } = this.#config;
    const hasTargets = join.startJoin.length + join.retryJoin.length + join.lookups.length > 0;
    return gossip.lan !== undefined && hasTargets && this.#found === undefined;
  }

  readonly setFound = (addresses: readonly string[]): void => {
    this.#found = addresses;
  };

  /** Returns `ip:port` addresses. The RPC port replaces a missing port and the gossip port. */
  readonly list = (): readonly string[] => {
    const { join, ports } = this.#config;
    return [...join.startJoin, ...join.retryJoin, ...(this.#found ?? [])].map((hint) => {
      const [, host = hint, port] = /^(\[[^\]]+\]|[^:]+):(\d+)$/.exec(hint) ?? [];
      if (port !== undefined && Number(port) !== ports.serfLan) return hint;
      return `${host.includes(":") && !host.startsWith("[") ? `[${host}]` : host}:${ports.server}`;
    });
  };
}
