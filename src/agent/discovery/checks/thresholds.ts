import type { CheckResult } from "./types.ts";

/**
 * Suppresses a check result until it has occurred `success_before_passing` or
 * `failures_before_critical` times in a row. Warnings count as successes, as in Consul. A threshold
 * of 0 or 1 reports the first result.
 */
export class CheckThresholds {
  readonly #successes: number;
  readonly #failures: number;
  readonly #warnAfter: number;
  #consecutive = 0;
  #kind: "success" | "failure" | undefined;

  constructor(limits: {
    readonly successBeforePassing: number;
    readonly failuresBeforeCritical: number;
    readonly failuresBeforeWarning?: number;
  }) {
    this.#warnAfter = limits.failuresBeforeWarning ?? 0;
    this.#successes = limits.successBeforePassing;
    this.#failures = limits.failuresBeforeCritical;
  }

  /** Whether the number of consecutive failures has reached `failures_before_warning`. */
  get shouldWarn(): boolean {
    return this.#kind === "failure" && this.#warnAfter > 0 && this.#consecutive >= this.#warnAfter;
  }

  /** Records a result and returns whether it should be reported. */
  shouldReport({ status }: Pick<CheckResult, "status">): boolean {
    const kind = status === "critical" ? "failure" : "success";
    this.#consecutive = kind === this.#kind ? this.#consecutive + 1 : 1;
    this.#kind = kind;
    return this.#consecutive >= (kind === "failure" ? this.#failures : this.#successes);
  }
}
