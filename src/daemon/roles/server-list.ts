import type { RandomSource } from "../../lib/platform/index.ts";
import { shuffleInPlace } from "../../lib/util/collections/shuffle.ts";

/** A server that can handle RPCs. */
export interface KnownServer {
  readonly name: string;
  /** The `ip:port` of its RPC port. */
  readonly address: string;
}

/**
 * The servers in the order in which to try them. The order is random to spread load, and failed
 * servers move to the end.
 */
export class ServerList {
  readonly #random: Pick<RandomSource, "int">;
  #servers: KnownServer[] = [];
  #leader: KnownServer | undefined;

  constructor(random: Pick<RandomSource, "int">) {
    this.#random = random;
  }

  get size(): number {
    return this.#servers.length;
  }

  /** The server to try next, or `undefined` if none is known. */
  get first(): KnownServer | undefined {
    return this.#servers[0];
  }

  /** The server that was last found to be the leader, unless it has failed or left since. */
  get leader(): KnownServer | undefined {
    return this.#leader;
  }

  setLeader(address: string | undefined): void {
    this.#leader = this.#servers.find((server) => server.address === address);
  }

  /** All servers, in the order in which to try them. */
  get all(): readonly KnownServer[] {
    return [...this.#servers];
  }

  /**
   * Replaces the set of servers. Known servers keep their order, and new ones are inserted at
   * random positions.
   */
  update(servers: readonly KnownServer[]): void {
    const now = new Map(servers.map((server) => [server.name, server]));
    this.#servers = this.#servers.flatMap(({ name }) => now.get(name) ?? []);
    const known = new Set(this.#servers.map(({ name }) => name));
    for (const server of servers)
      if (!known.has(server.name))
        this.#servers.splice(this.#random.int(this.#servers.length + 1), 0, server);
    this.setLeader(this.#leader?.address);
  }

  /** Moves a failed server to the end of the list. */
  markFailed({ name }: KnownServer): void {
    if (this.#leader?.name === name) this.#leader = undefined;
    const at = this.#servers.findIndex((server) => server.name === name);
    if (at >= 0) this.#servers.push(...this.#servers.splice(at, 1));
  }

  /** Moves a server to the start of the list. */
  prefer({ name }: KnownServer): void {
    const at = this.#servers.findIndex((server) => server.name === name);
    if (at >= 0) this.#servers.unshift(...this.#servers.splice(at, 1));
  }

  /** Shuffles the servers uniformly. */
  shuffle(): void {
    shuffleInPlace(this.#servers, (below) => this.#random.int(below));
  }
}
