import type { Environment } from "../../api/client/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import type { SupervisedProgram } from "../program/supervised-program.ts";
import { listChangedNames, type Variables } from "./variables.ts";

/** Continual changes delay a restart by at most this many quiet periods, unless a limit is given. */
const MAX_WAIT_PERIODS = 4;
/** A program that has run for this long counts as working with its variables. */
const TRIAL_MS = 5_000;
const MAX_LOGGED_NAMES = 10;

interface TrialOptions {
  readonly program: SupervisedProgram;
  /** Returns the program's complete environment, including the inherited variables. */
  readonly buildEnvironment: (variables: Variables) => Environment;
  /** How long the variables must stay unchanged before a restart. */
  readonly waitMs: number;
  /** The longest time for which continual changes delay a restart. */
  readonly maxWaitMs?: number | undefined;
  readonly log: (message: string) => void;
  /** Receives the variables with which the program has stayed up, or has exited with 0. */
  readonly onConfirmed: (variables: Variables) => void;
}

interface Start {
  variables: Variables;
  /** The variables to return to if the program fails. Set only during the trial of a change. */
  fallback: Variables | undefined;
  isConfirmed?: boolean;
  /** The variables of the last change for which the program was told to reload or restart. */
  announced?: Variables;
}

/**
 * Decides with which variables a program runs: refreshes it when they have changed, and undoes a
 * change with which it fails at once.
 */
export class SettingsTrial implements Disposable {
  readonly #options: TrialOptions;
  #current: Start | undefined;
  #latest: Variables = new Map();
  /** The variables of the last change, if the program has failed with them. */
  #rejected: Variables | undefined;
  #pendingChange: { readonly timer: Disposable; readonly deadline: number } | undefined;

  constructor(options: TrialOptions) {
    this.#options = options;
  }

  /** Returns the program's exit code, once it has ended and no further start is due. */
  async run(variables: Variables): Promise<number> {
    const { program, buildEnvironment } = this.#options;
    this.#latest = variables;
    for (let start: Start = { variables, fallback: undefined }; ; ) {
      this.#current = start;
      using _trial = realClock.after(TRIAL_MS, () => this.#confirm(start));
      const exit = await program.runOnce(buildEnvironment(start.variables));
      this.#current = undefined;
      let next: Start | undefined;
      if (exit.isRestartDue)
        next = { variables: this.#latest, fallback: start.fallback ?? start.variables };
      else if (exit.kind === "done") this.#confirm(start);
      else next = this.#revert(start, exit.reason);
      if (next === undefined) return exit.exitCode;
      start = next;
    }
  }

  /** Sets the variables of the next start, and schedules a restart or a reload. */
  update(variables: Variables): void {
    this.#latest = variables;
    const { waitMs, maxWaitMs = MAX_WAIT_PERIODS * waitMs } = this.#options;
    const now = realClock.now();
    const deadline = this.#pendingChange?.deadline ?? now + maxWaitMs;
    const delayMs = Math.max(0, Math.min(waitMs, deadline - now));
    this.#pendingChange?.timer[Symbol.dispose]();
    this.#pendingChange = { deadline, timer: realClock.after(delayMs, () => this.#applyChange()) };
  }

  [Symbol.dispose](): void {
    this.#pendingChange?.timer[Symbol.dispose]();
  }

  /** Records that a program works with its variables, unless it has been told to stop. */
  #confirm(start: Start): void {
    if (this.#options.program.isStopping) return;
    start.isConfirmed = true;
    start.fallback = undefined;
    this.#options.onConfirmed(start.variables);
  }

  /** Returns the start that undoes a change, or `undefined` if no change has caused the failure. */
  #revert({ variables, fallback }: Start, reason: string): Start | undefined {
    if (fallback === undefined || this.#options.program.stopped.aborted) return undefined;
    const names = listChangedNames(fallback, variables);
    if (names.length === 0) return undefined;
    this.#rejected = variables;
    this.#options.log(
      `The program failed after a change of ${formatNames(names)} (${reason}). ` +
        "Using the previous settings until the next change",
    );
    // A further change may have arrived while the program's descendants were stopping.
    this.update(this.#latest);
    return { variables: fallback, fallback: undefined };
  }

  #applyChange(): void {
    this.#pendingChange = undefined;
    const { program, log } = this.#options;
    const start = this.#current;
    if (start === undefined || program.isStopping) return;
    if (this.#rejected && listChangedNames(this.#rejected, this.#latest).length === 0) return;
    this.#rejected = undefined;
    const names = listChangedNames(start.announced ?? start.variables, this.#latest);
    if (names.length > 0) {
      const action = program.reloadSignal ? `Sending ${program.reloadSignal} to` : "Restarting";
      log(`${action} the program for a change of ${formatNames(names)}`);
      start.announced = this.#latest;
      program.refresh();
    } else if (start.announced === undefined) {
      // The stored settings are new, although they give the same variables.
      start.variables = this.#latest;
      if (start.isConfirmed) this.#confirm(start);
    }
  }
}

function formatNames(names: readonly string[]): string {
  const shown = names.slice(0, MAX_LOGGED_NAMES).join(", ");
  const omitted = names.length - MAX_LOGGED_NAMES;
  return omitted > 0 ? `${shown} and ${omitted} more` : shown;
}
