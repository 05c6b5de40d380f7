import type { Clock } from "../lib/platform/index.ts";
import { perObject } from "../lib/util/per-object.ts";
import { presumedLostAccusers, presumedLostMs, suspicionLookMs } from "./limits.ts";
import type { Member, MemberSource } from "./ports.ts";

const asFailed = perObject((member: Member): Member => ({ ...member, status: "failed" }));

/**
 * Members that have not answered for a while, though gossip has not declared them dead yet. It hesitates, the more the larger the pool is, since the catalog drops
 * the sessions of who is dead. A task that runs elsewhere too soon costs less: its node keeps it, or gives it up, when it comes back.
 */
export class PresumedLost {
  readonly #pool: MemberSource | undefined;
  readonly #clock: Pick<Clock, "after">;
  #lastNames = "";
  /** Counts changes of the lost members, including those that only `judge` saw between two polls. */
  #version = 0;

  constructor(pool: MemberSource | undefined, clock: Pick<Clock, "after">) {
    this.#pool = pool;
    this.#clock = clock;
  }

  /** The same members, those that are lost as failed ones. */
  judge(members: readonly Member[]): readonly Member[] {
    const lost = new Set(this.#names());
    return lost.size === 0 ? members : members.map((member) => (member.status === "alive" && lost.has(member.name) ? asFailed(member) : member));
  }

  /** Called when others are lost than before, and when the members themselves change. */
  onChange(listener: () => void): Disposable {
    let timer: Disposable | undefined;
    let notified = this.#version;
    const look = (): void => {
      timer = undefined;
      const lost = this.#names();
      const hasChanged = this.#version !== notified;
      notified = this.#version;
      if (hasChanged) listener();
      // A suspicion ends without a word.
      if ((this.#pool?.suspicions?.().length ?? 0) > 0 || lost.length > 0) later();
    };
    const later = (): void => {
      timer ??= this.#clock.after(suspicionLookMs, look);
    };
    const subscriptions = [this.#pool?.onChange(listener), this.#pool?.onSuspicion?.(later)];
    later();
    return {
      [Symbol.dispose]: () => {
        timer?.[Symbol.dispose]();
        for (const subscription of subscriptions) subscription?.[Symbol.dispose]();
      },
    };
  }

  #names(): readonly string[] {
    const suspicions = this.#pool?.suspicions?.() ?? [];
    const names = suspicions.flatMap(({ name, forMs, accusers }) => (forMs >= presumedLostMs && accusers >= presumedLostAccusers ? [name] : []));
    const joined = names.join();
    if (joined !== this.#lastNames) this.#version += 1;
    this.#lastNames = joined;
    return names;
  }
}
