import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";
import type { MethodRequest } from "../../model/index.ts";
import type { NodeDescription } from "../../model/workload/index.ts";
import { FIRST_SAMPLE_POLL_INTERVAL_MS, FIRST_SAMPLE_TIMEOUT_MS } from "../limits.ts";
import type { Member } from "../member.ts";

const MAX_DESCRIPTION_AGE_MS = 20_000;
/** An agent that is still starting misses the first request. */
const ASK_RETRY_MS = 2_000;

/** The leader's in-memory descriptions of the agents of a store-only cluster. */
export class DescriptionCache {
  readonly #descriptions = new Map<string, NodeDescription>();
  /** Maps the IDs of the agents that were last asked to their names. */
  #asked = new Map<string, string>();
  #askedAt = 0;
  #nextAskAt = 0;

  record({ agentId, node, description }: MethodRequest<"Usage.Describe">): void {
    if (this.#asked.get(agentId) === node)
      this.#descriptions.set(agentId, { ...description, Hostname: node });
  }

  /**
   * Returns the descriptions by agent ID. Calls `ask` if they are old or a member is new, and omits
   * the agents that do not respond in time.
   */
  async read(
    members: readonly Member[],
    clock: Clock,
    ask: () => void,
  ): Promise<ReadonlyMap<string, NodeDescription>> {
    const alive = members.filter(({ status }) => status === "alive");
    const isExpired = clock.now() - this.#askedAt > MAX_DESCRIPTION_AGE_MS;
    if (isExpired || alive.some(({ id }) => !this.#asked.has(id))) {
      this.#asked = new Map(alive.map(({ id, name }) => [id, name]));
      this.#askedAt = clock.now();
      this.#descriptions.clear();
      this.#nextAskAt = 0;
    }
    const deadline = this.#askedAt + FIRST_SAMPLE_TIMEOUT_MS;
    while (clock.now() < deadline && this.#descriptions.size < this.#asked.size) {
      if (clock.now() >= this.#nextAskAt) {
        this.#nextAskAt = clock.now() + ASK_RETRY_MS;
        ask();
      }
      await sleepUnlessAborted(clock, FIRST_SAMPLE_POLL_INTERVAL_MS);
    }
    return new Map(this.#descriptions);
  }
}
