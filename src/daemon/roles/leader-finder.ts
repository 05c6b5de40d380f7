import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import type { KnownServer, ServerList } from "./server-list.ts";

/**
 * An agent looks for the leader after this many calls that need it, if it makes them within the
 * window. Quieter agents stay with their follower, so that thousands do not connect to the leader.
 */
const CALLS_PER_SEARCH = 10;
const CALL_WINDOW_MS = 5_000;
const LEADER_SEARCH_INTERVAL_MS = 1_000;

interface LeaderFinderOptions {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly datacenter: string;
}

/**
 * Lets a busy agent call the leader directly instead of through a follower. The result is only a
 * hint: a server that is no longer the leader forwards the call, as any follower does.
 */
export class LeaderFinder {
  readonly #options: LeaderFinderOptions;
  #windowEnd = Number.NEGATIVE_INFINITY;
  #nextSearchAt = Number.NEGATIVE_INFINITY;
  #calls = 0;

  constructor(options: LeaderFinderOptions) {
    this.#options = options;
  }

  /** Counts a call that only the leader can serve, and returns the leader if it is known. */
  chooseServer(now: number): KnownServer | undefined {
    const { servers } = this.#options;
    if (now >= this.#windowEnd) {
      // A quiet agent would not notice that its hint is out of date.
      servers.setLeader(undefined);
      this.#startWindow(now);
    }
    if (++this.#calls >= CALLS_PER_SEARCH && now >= this.#nextSearchAt) {
      this.#nextSearchAt = now + LEADER_SEARCH_INTERVAL_MS;
      this.#startWindow(now);
      if (servers.size > 1) runInBackground(this.#search(), crashOnBug);
    }
    return servers.leader;
  }

  #startWindow(now: number): void {
    this.#windowEnd = now + CALL_WINDOW_MS;
    this.#calls = 0;
  }

  /** Accepts only a server that this agent can reach, and that names itself as the leader. */
  async #search(): Promise<void> {
    const { servers } = this.#options;
    const asked = (servers.leader ?? servers.first)?.address;
    const named = await this.#askForLeader(asked);
    const isConfirmed = named === asked || (await this.#askForLeader(named)) === named;
    servers.setLeader(isConfirmed ? named : undefined);
  }

  /** Returns the address of a server's leader, or `undefined` if the server is unknown or silent. */
  async #askForLeader(address: string | undefined): Promise<string | undefined> {
    const { rpc, servers, datacenter } = this.#options;
    if (address === undefined || !servers.all.some((known) => known.address === address))
      return undefined;
    const options = { timeoutMs: LEADER_SEARCH_INTERVAL_MS / 2 };
    const leader = await rpc
      .call({ address, datacenter }, "Status.Leader", { datacenter: "" }, options)
      .catch(crashOnBug);
    return leader ?? undefined;
  }
}
