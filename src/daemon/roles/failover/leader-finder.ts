import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import type { KnownServer } from "../server-list.ts";
import { type ProbeOptions, probeServer } from "./server-probe.ts";

/**
 * An agent looks for the leader after this many calls that need it, if it makes them within the
 * window. Quieter agents stay with their follower, so that thousands do not connect to the leader.
 */
const CALLS_PER_SEARCH = 10;
const CALL_WINDOW_MS = 5_000;
const LEADER_SEARCH_INTERVAL_MS = 1_000;

/**
 * Lets a busy agent call the leader directly instead of through a follower. The result is only a
 * hint: a server that is no longer the leader forwards the call, as any follower does.
 */
export class LeaderFinder {
  readonly #options: ProbeOptions;
  #windowEnd = Number.NEGATIVE_INFINITY;
  #nextSearchAt = Number.NEGATIVE_INFINITY;
  #calls = 0;

  constructor(options: ProbeOptions) {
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
    const { servers } = this.#options;
    const server = servers.all.find((known) => known.address === address);
    if (server === undefined) return undefined;
    const { health, leader } = await probeServer(this.#options, server);
    // A bad result counts only in comparison with the other servers, as in `StallDetector`.
    if (health === "healthy") servers.record(server, { health });
    return leader;
  }
}
