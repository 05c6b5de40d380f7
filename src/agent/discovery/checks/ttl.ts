import { truncateCheckOutput } from "./output.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/**
 * A check that becomes critical if it is not updated within its TTL. Time during which the agent
 * was stalled does not count.
 */
export class TtlCheck implements CheckRunner {
  readonly #job: CheckJob;
  readonly #dependencies: CheckDependencies;
  #timer: Disposable | undefined;
  #lastOutput = "";

  /**
   * Starts the TTL timer. After an agent restart, `remainingMs` is the unexpired part of the TTL.
   */
  constructor(job: CheckJob, dependencies: CheckDependencies, remainingMs = job.definition.ttlMs) {
    this.#job = job;
    this.#dependencies = dependencies;
    this.#wait(remainingMs);
  }

  get ttlMs(): number {
    return this.#job.definition.ttlMs;
  }

  /** Records an update and resets the TTL. Returns the output, truncated to the size limit. */
  report(status: CheckResult["status"], text: string): string {
    const output = truncateCheckOutput(text, this.#job.outputMaxBytes);
    this.#lastOutput = output;
    this.#wait(this.ttlMs);
    this.#job.report({ status, output });
    return output;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #wait(ms: number): void {
    this.#timer?.[Symbol.dispose]();
    const before = this.#dependencies.lost.totalMs;
    this.#timer = this.#dependencies.clock.after(ms, () => {
      const lostMs = Math.min(this.#dependencies.lost.totalMs - before, ms);
      if (lostMs > 0) return this.#wait(lostMs);
      this.#dependencies.logger.warn("Check missed its TTL, is now critical", {
        check: this.#job.id,
      });
      const last =
        this.#lastOutput === "" ? "" : ` (last output before timeout follows): ${this.#lastOutput}`;
      this.#job.report({ status: "critical", output: `TTL expired${last}` });
    });
  }
}
