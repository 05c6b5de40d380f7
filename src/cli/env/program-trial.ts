import { type Clock, sleepUnlessAborted } from "../../lib/platform/index.ts";

const PROBE_INTERVAL_MS = 500;
/** How long a program may take to become ready, unless its trial is longer. */
const READY_TIMEOUT_MS = 300_000;
/** How long a program that has been ready may stop being so during its trial. */
const RELAPSE_TIMEOUT_MS = 30_000;

/** Resolves with `undefined` if the program is ready, and otherwise with the reason. */
export type ReadinessProbe = (signal: AbortSignal) => Promise<string | undefined>;

export interface TrialRules {
  /** How long a program must run, once it is ready, to prove its settings. */
  readonly trialMs: number;
  /** Creates the probe for one start. Without it, a program is ready when its trial ends. */
  readonly createProbe?: (() => ReadinessProbe) | undefined;
}

interface TrialObserver {
  readonly onPhase: (phase: "trial" | "proved") => void;
  /** Runs if the program is not ready in time. The trial continues. */
  readonly onTimeout: (failure: string) => void;
}

/** Follows one start of a program until it has proved itself. Dispose of it when the program ends. */
export class ProgramTrial implements Disposable {
  readonly #clock: Clock;
  readonly #rules: TrialRules;
  readonly #observer: TrialObserver;
  readonly #ended = new AbortController();

  constructor(clock: Clock, rules: TrialRules, observer: TrialObserver) {
    this.#clock = clock;
    this.#rules = rules;
    this.#observer = observer;
    void this.#run();
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#ended;
    const { trialMs, createProbe } = this.#rules;
    const probe = createProbe?.();
    if (probe === undefined) await sleepUnlessAborted(this.#clock, trialMs, signal);
    else if (await this.#waitUntilReady(probe, Math.max(READY_TIMEOUT_MS, trialMs))) {
      this.#observer.onPhase("trial");
      const endsAt = this.#clock.now() + trialMs;
      // A program can fail without exiting.
      while (await this.#waitUntilReady(probe, RELAPSE_TIMEOUT_MS))
        if (this.#clock.now() >= endsAt) break;
    }
    if (!signal.aborted) this.#observer.onPhase("proved");
  }

  /** Returns false if the program has ended first. */
  async #waitUntilReady(probe: ReadinessProbe, timeoutMs: number): Promise<boolean> {
    const { signal } = this.#ended;
    let reason: string | undefined = "no response";
    using _deadline = this.#clock.after(timeoutMs, () => {
      if (!signal.aborted)
        this.#observer.onTimeout(`not ready after ${timeoutMs / 1_000} s: ${reason}`);
    });
    for (;;) {
      await sleepUnlessAborted(this.#clock, PROBE_INTERVAL_MS, signal);
      if (!signal.aborted) reason = await probe(signal);
      if (signal.aborted || reason === undefined) return !signal.aborted;
    }
  }
}
