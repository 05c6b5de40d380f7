import type { Clock } from "../lib/platform/index.ts";
import { memoizeByObject } from "../lib/util/memoize.ts";
import type { Member, MemberSource } from "./interfaces.ts";
import { MIN_FAILURE_CONFIRMATIONS, SUSPECT_NODE_FAILOVER_DELAY_MS } from "./limits.ts";

/** How often the leader polls gossip suspicions while any exist. */
const SUSPICION_POLL_INTERVAL_MS = 500;

const asFailed = memoizeByObject((member: Member): Member => ({ ...member, status: "failed" }));

/**
 * Treats members as failed once gossip has suspected them for long enough, so that their tasks are
 * rescheduled before gossip declares the members dead. Gossip waits longer, because wrongly
 * declaring a node dead invalidates its sessions. Rescheduling too early does less harm: when the
 * node returns, it simply keeps or stops its tasks.
 */
export class EarlyFailureDetector {
  readonly #pool: MemberSource | undefined;
  readonly #clock: Pick<Clock, "after">;
  #lastNames = "";
  /**
   * Incremented whenever the set of lost members changes, including changes that `markLost`
   * observes between polls.
   */
  #version = 0;

  constructor(pool: MemberSource | undefined, clock: Pick<Clock, "after">) {
    this.#pool = pool;
    this.#clock = clock;
  }

  /** Returns the members, with those presumed lost marked as failed. */
  markLost(members: readonly Member[]): readonly Member[] {
    const lost = new Set(this.#lostNames());
    return lost.size === 0
      ? members
      : members.map((member) =>
          member.status === "alive" && lost.has(member.name) ? asFailed(member) : member,
        );
  }

  /** Calls the listener when the members or the set of lost members change. */
  onChange(listener: () => void): Disposable {
    let timer: Disposable | undefined;
    let notified = this.#version;
    const poll = (): void => {
      timer = undefined;
      const lost = this.#lostNames();
      const hasChanged = this.#version !== notified;
      notified = this.#version;
      if (hasChanged) listener();
      // Keep polling, because no event signals the end of a suspicion.
      if ((this.#pool?.suspicions?.().length ?? 0) > 0 || lost.length > 0) schedulePoll();
    };
    const schedulePoll = (): void => {
      timer ??= this.#clock.after(SUSPICION_POLL_INTERVAL_MS, poll);
    };
    const subscriptions = [this.#pool?.onChange(listener), this.#pool?.onSuspicion?.(schedulePoll)];
    schedulePoll();
    return {
      [Symbol.dispose]: () => {
        timer?.[Symbol.dispose]();
        for (const subscription of subscriptions) subscription?.[Symbol.dispose]();
      },
    };
  }

  #lostNames(): readonly string[] {
    const suspicions = this.#pool?.suspicions?.() ?? [];
    const names = suspicions.flatMap(({ name, forMs, accusers }) =>
      forMs >= SUSPECT_NODE_FAILOVER_DELAY_MS && accusers >= MIN_FAILURE_CONFIRMATIONS
        ? [name]
        : [],
    );
    const joined = names.join();
    if (joined !== this.#lastNames) this.#version += 1;
    this.#lastNames = joined;
    return names;
  }
}
