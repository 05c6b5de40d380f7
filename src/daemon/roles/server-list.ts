import type { Clock, RandomSource } from "../../lib/platform/index.ts";
import {
  addFailure,
  compareHealth,
  hasLeader,
  rankServers,
  type ServerFacts,
  type ServerHealth,
} from "./failover/server-ranking.ts";

/** A server that can handle RPCs. */
export interface KnownServer {
  readonly name: string;
  /** The `ip:port` of its RPC port. */
  readonly address: string;
}

interface Entry extends ServerFacts {
  readonly server: KnownServer;
}

interface ServerListPlatform {
  readonly clock: Pick<Clock, "now">;
  readonly random: Pick<RandomSource, "int">;
}

/** Collects the facts about each server, and keeps the servers in the order of `rankServers`. */
export class ServerList {
  readonly #platform: ServerListPlatform;
  /** In a random order, which spreads the agents over equally good servers. */
  #shuffled: Entry[] = [];
  /** The names in the order that `#shuffled` would have if no server had failed. */
  #originalOrder: string[] = [];
  #ranked: readonly Entry[] = [];
  #leaderAddress: string | undefined;
  #outageSince: number | undefined;

  constructor(platform: ServerListPlatform) {
    this.#platform = platform;
  }

  get size(): number {
    return this.#ranked.length;
  }

  /** The server to try next, or `undefined` if none is known. */
  get first(): KnownServer | undefined {
    return this.#ranked[0]?.server;
  }

  /** All servers, in the order in which to try them. */
  get all(): readonly KnownServer[] {
    return this.#ranked.map(({ server }) => server);
  }

  /** Whether no server is known, or each one was silent or had no leader at its last probe. */
  get isOutage(): boolean {
    return !hasLeader(this.#ranked[0]?.health ?? "silent");
  }

  /** The time since the agent noticed the present outage, or 0 if there is none. */
  get outageMs(): number {
    return this.#outageSince === undefined ? 0 : this.#platform.clock.now() - this.#outageSince;
  }

  /** The server that was last found to be the leader, unless it has failed or another is healthier. */
  get leader(): KnownServer | undefined {
    const leader = this.#ranked.find(({ server }) => server.address === this.#leaderAddress);
    const best = this.#ranked[0]?.health ?? "silent";
    return leader && compareHealth(leader.health, best) === 0 ? leader.server : undefined;
  }

  setLeader(address: string | undefined): void {
    this.#leaderAddress = address;
  }

  /** Returns the result of a server's last probe. A server that has left is silent. */
  getHealth({ name }: KnownServer): ServerHealth {
    return this.#find(name)?.health ?? "silent";
  }

  /**
   * Replaces the set of servers. Known servers keep their order, and new ones are inserted at
   * random positions. A server with a new address loses its facts.
   */
  update(servers: readonly KnownServer[]): void {
    const current = new Map(servers.map((server) => [server.name, server]));
    this.#shuffled = this.#shuffled.flatMap((entry): Entry | [] => {
      const server = current.get(entry.server.name);
      if (server === undefined) return [];
      return server.address === entry.server.address ? entry : { server, health: "healthy" };
    });
    this.#originalOrder = this.#originalOrder.filter((name) => current.has(name));
    for (const server of servers) {
      if (this.#find(server.name) !== undefined) continue;
      const at = this.#platform.random.int(this.#shuffled.length + 1);
      this.#shuffled.splice(at, 0, { server, health: "healthy" });
      this.#originalOrder.splice(at, 0, server.name);
    }
    this.#rank();
  }

  /** Records an observation. It also ends the failure periods that have passed. */
  record({ name }: KnownServer, facts: Partial<Omit<ServerFacts, "failure">>): void {
    this.#shuffled = this.#shuffled.map((entry) =>
      entry.server.name === name ? { ...entry, ...facts } : entry,
    );
    this.#rank();
  }

  /**
   * Records a failed or stalled call. The server also loses its place in the shuffle, so that the
   * agent returns to it only if it is better than the others.
   */
  recordFailure({ name, address }: KnownServer): void {
    if (this.#leaderAddress === address) this.#leaderAddress = undefined;
    const entry = this.#find(name);
    if (entry === undefined) return;
    const failure = addFailure(entry.failure, this.#platform.clock.now());
    this.#shuffled = [...this.#shuffled.filter((other) => other !== entry), { ...entry, failure }];
    this.#rank();
  }

  /**
   * Gives the servers that have failed their places in the shuffle back. That spreads the agents
   * evenly again, and moves none of them in a cluster without failures.
   */
  restoreOrder(): void {
    this.#shuffled = this.#originalOrder.flatMap((name) => this.#find(name) ?? []);
    this.#rank();
  }

  #find(name: string): Entry | undefined {
    return this.#shuffled.find(({ server }) => server.name === name);
  }

  #rank(): void {
    const now = this.#platform.clock.now();
    this.#ranked = rankServers(this.#shuffled, now);
    this.#outageSince = this.isOutage ? (this.#outageSince ?? now) : undefined;
  }
}
