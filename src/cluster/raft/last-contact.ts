import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftConfiguration, RaftRole } from "./core/index.ts";

/** Tracks when each peer was last heard from, for `LastContact` and server health. */
export class LastContactTracker {
  readonly #clock: Clock;
  readonly #peers = new Map<NodeId, MonotonicMs>();
  #leaderAt: MonotonicMs | undefined;
  #leading = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  recordContact(from: NodeId, leader: NodeId | undefined): void {
    const now = this.#clock.now();
    if (from === leader) this.#leaderAt = now;
    if (this.#leading) this.#peers.set(from, now);
  }

  role(role: RaftRole): void {
    if (this.#leading && role !== "leader") this.#leaderAt = this.#clock.now();
    this.#leading = role === "leader";
    this.#peers.clear();
  }

  /** Time since the last contact with a leader, or `undefined` if there has been none. */
  get leaderMs(): number | undefined {
    return this.#leaderAt === undefined ? undefined : this.#clock.now() - this.#leaderAt;
  }

  /**
   * Returns the time since the peer last responded, or `undefined` if the peer has not responded in
   * the current term.
   */
  peerMs(id: NodeId): number | undefined {
    const at = this.#peers.get(id);
    return at === undefined ? undefined : this.#clock.now() - at;
  }

  /** Returns the time since the leader last heard from a quorum, counting itself. */
  quorumMs(configuration: RaftConfiguration, self: NodeId): number {
    const ages = configuration.servers
      .filter((server) => server.suffrage === "voter")
      .map((server) => (server.id === self ? 0 : (this.peerMs(server.id) ?? 0)))
      .sort((a, b) => a - b);
    return ages[Math.floor(ages.length / 2)] ?? 0;
  }
}
