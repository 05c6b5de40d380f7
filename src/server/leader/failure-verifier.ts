import type { Clock } from "../../lib/platform/index.ts";
import type { Member, MemberSource } from "../interfaces.ts";

/** Each probe holds a TCP connection. Further members wait for a free slot. */
const MAX_CONCURRENT_PROBES = 256;
/** The pause before another probe of a member that responded, but still appears to have failed. */
const PROBE_AGAIN_AFTER_MS = 1_000;

interface Verification {
  readonly address: string;
  state: "waiting" | "started" | "unreachable";
  retry?: Disposable;
}

/**
 * Probes members before a leader treats them as failed. The leader's member list is not enough,
 * because it may date from a time when this server was cut off. Use one instance per term.
 */
export class FailureVerifier implements Disposable {
  readonly #pool: Pick<MemberSource, "probe">;
  readonly #clock: Pick<Clock, "after">;
  readonly #onUnreachable: () => void;
  readonly #verifications = new Map<string, Verification>();
  #running = 0;

  constructor(
    pool: Pick<MemberSource, "probe">,
    clock: Pick<Clock, "after">,
    onUnreachable: () => void,
  ) {
    this.#pool = pool;
    this.#clock = clock;
    this.#onUnreachable = onUnreachable;
  }

  /** Sets the members that appear to have failed. Probes the new ones, and forgets all others. */
  track(members: readonly Pick<Member, "name" | "address">[]): void {
    const addresses = new Map(members.map(({ name, address }) => [name, address]));
    for (const [name, { address, retry }] of this.#verifications) {
      if (addresses.get(name) === address) continue;
      retry?.[Symbol.dispose]();
      this.#verifications.delete(name);
    }
    for (const [name, address] of addresses)
      if (!this.#verifications.has(name))
        this.#verifications.set(name, { address, state: "waiting" });
    this.#startProbes();
  }

  isUnreachable(name: string): boolean {
    return this.#verifications.get(name)?.state === "unreachable";
  }

  [Symbol.dispose](): void {
    this.track([]);
  }

  #startProbes(): void {
    for (const [name, verification] of this.#verifications) {
      if (this.#running >= MAX_CONCURRENT_PROBES) return;
      if (verification.state === "waiting") void this.#probe(name, verification);
    }
  }

  async #probe(name: string, verification: Verification): Promise<void> {
    verification.state = "started";
    this.#running += 1;
    const isReachable = await this.#pool.probe?.(name);
    this.#running -= 1;
    this.#startProbes();
    if (this.#verifications.get(name) !== verification) return;
    if (isReachable) {
      verification.retry = this.#clock.after(PROBE_AGAIN_AFTER_MS, () => {
        verification.state = "waiting";
        this.#startProbes();
      });
      return;
    }
    verification.state = "unreachable";
    this.#onUnreachable();
  }
}
