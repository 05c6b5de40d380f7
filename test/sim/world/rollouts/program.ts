import type { Environment } from "../../../../src/api/client/index.ts";
import type { TrialOptions } from "../../../../src/cli/env/settings-trial.ts";
import type { ProgramExit } from "../../../../src/cli/program/supervised-program.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { Scheduler } from "../../engine/scheduler.ts";

export const TRIAL_MS = 5_000;
const START_MS = [1_000, 3_000] as const;
const STOP_MS = [100, 3_000] as const;
const CRASH = { kind: "failed", reason: "exit status 1", wasKilled: false, exitCode: 1 } as const;

/** A `crash` fails before the program is ready, and a `late-crash` during its trial. */
export type ReleaseKind = "good" | "crash" | "late-crash";

/** A release is the only setting of the program. Its name begins with its kind. */
export function isGood(release: string): boolean {
  return release.startsWith("good");
}

export interface ProgramObserver {
  /** Runs when the program is told to exit for a restart. */
  onRestart(): void;
  onStart(release: string): void;
  onCrash(release: string): void;
}

type Supervised = TrialOptions["program"];

/** Stands for the child process of one `kvorum env`. */
export class FakeProgram implements Supervised {
  release = "";
  /** Set while the program serves requests. */
  readySinceMs: number | undefined;
  /** Whether it is not ready because of a restart for a change, or of a crash after that. */
  isDownForChange = false;
  /** Makes it survive every signal, as a process does that waits for a hung disk. */
  isUnkillable = false;
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #observer: ProgramObserver;
  readonly #stop = new AbortController();
  #exit: ((exit: ProgramExit) => void) | undefined;
  #isExiting = false;

  constructor(scheduler: Scheduler, random: SimRandom, observer: ProgramObserver) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#observer = observer;
  }

  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  get isStopping(): boolean {
    return this.#isExiting || this.stopped.aborted;
  }

  async runOnce(env: Environment): Promise<ProgramExit> {
    if (this.stopped.aborted) return { ...CRASH, isRestartDue: false };
    const release = env["RELEASE"] ?? "";
    const exited = new Promise<ProgramExit>((resolve) => {
      this.#exit = resolve;
    });
    this.release = release;
    this.#observer.onStart(release);
    const startMs = this.#random.between(...START_MS);
    this.#schedule(startMs, () => {
      if (release.startsWith("crash")) return this.#crash();
      this.readySinceMs = this.#scheduler.now;
      this.isDownForChange = false;
      if (!isGood(release)) this.#schedule(this.#random.between(0, TRIAL_MS), () => this.#crash());
    });
    return exited;
  }

  refresh(): void {
    if (this.isStopping) return;
    this.#isExiting = true;
    this.#becomeUnready();
    this.#observer.onRestart();
    if (this.isUnkillable) return;
    this.#scheduler.scheduleGlobal(this.#random.between(...STOP_MS), () =>
      this.#end({ kind: "done", exitCode: 0, isRestartDue: true }),
    );
  }

  /** Ends the program and its command at once. */
  kill(): void {
    this.#stop.abort();
    this.#end({ ...CRASH, isRestartDue: false });
  }

  /** Runs `act` later, unless this start has ended or has been told to. */
  #schedule(ms: number, act: () => void): void {
    const exit = this.#exit;
    this.#scheduler.scheduleGlobal(ms, () => {
      if (this.#exit === exit && !this.isStopping) act();
    });
  }

  #crash(): void {
    this.#becomeUnready();
    this.#observer.onCrash(this.release);
    this.#end({ ...CRASH, isRestartDue: false });
  }

  #becomeUnready(): void {
    this.readySinceMs = undefined;
    this.isDownForChange = true;
  }

  #end(exit: ProgramExit): void {
    this.#exit?.(exit);
    this.#exit = undefined;
    this.#isExiting = false;
    this.readySinceMs = undefined;
  }
}
