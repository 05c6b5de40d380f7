import type { GossipService } from "../../../cluster/gossip/index.ts";
import type { RandomSource } from "../../../lib/platform/index.ts";

/**
 * Gossip needs several seconds to spread this many changes, and other news has to wait meanwhile.
 */
export const MAX_AGENTS_PER_FAULT_TAG = 100;

/**
 * Limits how many agents report one kind of fault in a gossip tag. Every change of a tag reaches
 * every agent, so a fault that thousands share would congest gossip for many minutes.
 *
 * Agents notice a shared fault at the same moment, before they can see each other's tags. Each one
 * therefore reports with the probability that fills the free places, and doubles it at each
 * attempt.
 */
export class FaultTagLimiter {
  readonly #lan: Pick<GossipService, "members" | "localMember">;
  readonly #random: Pick<RandomSource, "int">;
  /** By tag, the attempts since the fault began or the places were last full. */
  readonly #attempts = new Map<string, number>();

  constructor(
    lan: Pick<GossipService, "members" | "localMember">,
    random: Pick<RandomSource, "int">,
  ) {
    this.#lan = lan;
    this.#random = random;
  }

  /** Returns whether this agent should have the tag now. Call it at each check for the fault. */
  shouldReport(tag: string, hasFault: boolean): boolean {
    const attempts = this.#attempts.get(tag) ?? 0;
    this.reset(tag);
    if (!hasFault || this.#lan.localMember().tags.has(tag)) return hasFault;
    const alive = this.#lan.members().filter(({ status }) => status === "alive");
    const reporting = alive.filter(({ tags }) => tags.has(tag)).length;
    if (reporting >= MAX_AGENTS_PER_FAULT_TAG) return false;
    this.#attempts.set(tag, attempts + 1);
    const chances = (MAX_AGENTS_PER_FAULT_TAG - reporting) * 2 ** attempts;
    const candidates = alive.length - reporting;
    return chances >= candidates || this.#random.int(candidates) < chances;
  }

  /** Forgets the attempts for a fault that has ended. */
  reset(tag: string): void {
    this.#attempts.delete(tag);
  }
}
