import { cutReport } from "./output.ts";
import type { CheckDependencies, CheckJob, CheckRunner, Finding } from "./types.ts";

/** Waits to be told, and is critical when nobody has for too long, the time not counted in which the agent could not listen. Consul docs, checks: TTL. */
export class TtlCheck implements CheckRunner {
  readonly #job: CheckJob;
  readonly #dependencies: CheckDependencies;
  #timer: Disposable | undefined;
  #lastOutput = "";

  /** `remainingMs`: how much of the TTL is left, for a report from before a restart. */
  constructor(job: CheckJob, dependencies: CheckDependencies, remainingMs = job.definition.ttlMs) {
    this.#job = job;
    this.#dependencies = dependencies;
    this.#wait(remainingMs);
  }

  get ttlMs(): number {
    return this.#job.definition.ttlMs;
  }

  /** Takes a report; its text is cut at the limit. Gives the text as it was kept. */
  report(status: Finding["status"], text: string): string {
    const output = cutReport(text, this.#job.outputMaxBytes);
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
      this.#dependencies.logger.warn("Check missed its TTL, is now critical", { check: this.#job.id });
      const last = this.#lastOutput === "" ? "" : ` (last output before timeout follows): ${this.#lastOutput}`;
      this.#job.report({ status: "critical", output: `TTL expired${last}` });
    });
  }
}
