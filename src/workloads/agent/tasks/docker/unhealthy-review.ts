import { crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import type { UnhealthyVerdict } from "../../../../model/workload/index.ts";

/** The first of these checks may have begun while a dependency was still down. */
const CONFIRMING_CHECKS = 2;

/** Follows the leader's verdicts during one period in which a container is unhealthy. */
export class UnhealthyReview {
  readonly #fetchVerdict: () => Promise<UnhealthyVerdict>;
  /** The number of failed checks when the leader stopped sparing the container. */
  #excusedFailures: number | undefined;

  constructor(fetchVerdict: () => Promise<UnhealthyVerdict>) {
    this.#fetchVerdict = fetchVerdict;
  }

  /** Decides whether to stop the container, whose check has failed `failures` times in a row. */
  async shouldStop(failures: number, signal: AbortSignal): Promise<boolean> {
    const answer = this.#fetchVerdict().catch((error: unknown): UnhealthyVerdict => {
      crashOnBug(error);
      return "spare"; // Without a leader, nothing would replace the container.
    });
    const verdict = await raceWithAbortSignal(answer, signal);
    if (verdict !== "confirm") {
      this.#excusedFailures = undefined;
      return verdict === "replace";
    }
    this.#excusedFailures ??= failures;
    return failures >= this.#excusedFailures + CONFIRMING_CHECKS;
  }
}
