import type { LeadershipStatus, RaftNode } from "../cluster/raft/index.ts";
import type { Clock } from "../lib/platform/index.ts";
import { Listeners } from "../lib/util/listeners.ts";
import type { LeaderlessPeriod } from "../model/index.ts";

/** Caches Raft's view of the leader, which every call needs. */
export class LeadershipTracker implements Disposable {
  #view: LeadershipStatus;
  #leaderlessSince: number;
  #hasHadLeader = false;
  readonly #clock: Clock;
  readonly #waiters = new Listeners<void>();
  readonly #subscriptions: readonly Disposable[];

  constructor(raft: RaftNode, clock: Clock) {
    const { role, term, leader } = raft.status();
    this.#view = { role, term, leader };
    this.#clock = clock;
    this.#leaderlessSince = clock.now();
    const setView = (view: LeadershipStatus): void => {
      if (this.#view.leader !== undefined) {
        this.#leaderlessSince = clock.now();
        this.#hasHadLeader = true;
      }
      this.#view = view;
    };
    this.#subscriptions = [
      raft.onLeadership((now) => {
        setView(now);
        this.#waiters.emitAndClear();
      }),
      // A new server learns the leader's ID first. It learns the leader's address later, from the
      // Raft configuration.
      raft.onConfiguration(() => {
        const status = raft.status();
        setView({ role: status.role, term: status.term, leader: status.leader });
      }),
    ];
  }

  get isLeader(): boolean {
    return this.#view.role === "leader";
  }

  get view(): LeadershipStatus {
    return this.#view;
  }

  /** How long this server has known no leader, if it knows none. */
  get leaderless(): LeaderlessPeriod | undefined {
    if (this.#view.leader !== undefined) return undefined;
    const durationMs = Math.round(this.#clock.now() - this.#leaderlessSince);
    return { durationMs, isSinceStart: !this.#hasHadLeader };
  }

  /** Calls `wake` once, at the next leadership change. */
  onceChanged(wake: () => void): Disposable {
    return this.#waiters.add(wake);
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
    this.#waiters.emitAndClear();
  }
}
