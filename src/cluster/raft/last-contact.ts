import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftConfiguration, RaftRole } from "./core/index.ts";

interface CommitAnnouncement {
  readonly commit: number;
  readonly at: number;
}

/** Tracks when each peer was last heard from, for `LastContact` and server health. */
export class LastContactTracker {
  readonly #clock: Clock;
  readonly #peers = new Map<NodeId, MonotonicMs>();
  #leaderAt: MonotonicMs | undefined;
  #leading = false;
  /** When a leader last announced a commit index that this server has applied. */
  #currentAt: number | undefined;
  /** The oldest and the newest announcement that it has not applied. */
  #oldestPending: CommitAnnouncement | undefined;
  #newestPending: CommitAnnouncement | undefined;
  #announcedAt: number | undefined;
  #silence = { startedAt: 0, mattersUntil: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  recordContact(from: NodeId, leader: NodeId | undefined): void {
    const now = this.#clock.now();
    if (from === leader) this.#leaderAt = now;
    if (this.#leading) this.#peers.set(from, now);
  }

  role(role: RaftRole): void {
    if (this.#leading && role !== "leader") {
      this.#leaderAt = this.#clock.now();
      this.#currentAt = this.#leaderAt;
      this.#announcedAt = this.#leaderAt;
      this.#oldestPending = undefined;
      this.#newestPending = undefined;
    }
    this.#leading = role === "leader";
    this.#peers.clear();
  }

  /**
   * Records the commit index in a leader's message. The messages that follow a silence may have
   * waited in a buffer throughout it, so for as long as `maxSilenceMs` they count as of its start.
   */
  recordLeaderCommit(commit: number, appliedIndex: number, maxSilenceMs: number): void {
    const now = this.#clock.now();
    if (this.#announcedAt !== undefined && now - this.#announcedAt > maxSilenceMs)
      this.#silence = { startedAt: this.#announcedAt, mattersUntil: now + maxSilenceMs };
    this.#announcedAt = now;
    this.#advance(appliedIndex);
    this.#newestPending = {
      commit,
      at: now < this.#silence.mattersUntil ? this.#silence.startedAt : now,
    };
    this.#oldestPending ??= this.#newestPending;
  }

  /**
   * Returns the age of a follower's data. After a partition it exceeds the time since the last
   * contact, until the follower has applied its backlog. It is unknown until that has happened once.
   */
  getDataAgeMs(appliedIndex: number): number | undefined {
    this.#advance(appliedIndex);
    return this.#currentAt === undefined ? undefined : this.#clock.now() - this.#currentAt;
  }

  #advance(appliedIndex: number): void {
    const [oldest, newest] = [this.#oldestPending, this.#newestPending];
    if (oldest === undefined || newest === undefined) return;
    if (newest.commit <= appliedIndex) {
      this.#currentAt = newest.at;
      this.#oldestPending = undefined;
    } else if (oldest.commit <= appliedIndex) {
      this.#currentAt = oldest.at;
      this.#oldestPending = newest;
    }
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
