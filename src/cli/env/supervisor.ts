import { constants } from "node:os";
import { realClock } from "../../lib/platform/index.ts";
import { type ChildProcessHandle, SIGNAL_EXIT_BASE, startChildProcess } from "../child.ts";
import type { Terminal } from "../command.ts";
import { stopProcessTree } from "../consul/lock/process-tree.ts";
import { startWatchdog } from "../consul/lock/watchdog.ts";
import { listChangedNames, type Variables } from "./variables.ts";

/** Continual changes delay a restart by at most this many quiet periods. */
const MAX_WAIT_PERIODS = 4;
/** A program that has run for this long counts as working with its variables. */
const TRIAL_MS = 5_000;
const MAX_LOGGED_NAMES = 10;
/** The signals to forward in addition to the terminal's interrupts. */
const OTHER_SIGNALS = ["SIGUSR1", "SIGUSR2", "SIGWINCH"] as const;

interface SupervisorOptions {
  readonly words: readonly string[];
  /** How long the variables must stay unchanged before a restart. */
  readonly waitMs: number;
  /** The time between SIGTERM and SIGKILL in a restart. */
  readonly killTimeoutMs: number;
  readonly terminal: Terminal;
  readonly log: (message: string) => void;
  /** Receives the variables with which the program has stayed up, or has exited with 0. */
  readonly onConfirmed: (variables: Variables) => void;
}

interface Start {
  variables: Variables;
  /** The variables to return to if the program fails. Set only during the trial of a change. */
  fallback: Variables | undefined;
}

interface Program extends Start {
  readonly child: ChildProcessHandle;
  isConfirmed: boolean;
}

/**
 * Runs a program, forwards signals to it, and restarts it when its variables have changed. Undoes a
 * change with which the program fails at once.
 */
export class ProgramSupervisor implements Disposable {
  readonly #options: SupervisorOptions;
  readonly #signalHandlers: Disposable;
  readonly #stop = new AbortController();
  #stopExitCode = 0;
  #program: Program | undefined;
  #latest: Variables = new Map();
  /** The variables of the last change, if the program has failed with them. */
  #rejected: Variables | undefined;
  #pendingRestart: { readonly timer: Disposable; readonly deadline: number } | undefined;
  /** Set during a restart. Resolves when the old program and its descendants have exited. */
  #stopping: Promise<void> | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    const forward = (signal: NodeJS.Signals): void => this.#program?.child.kill(signal);
    for (const signal of OTHER_SIGNALS) process.on(signal, forward);
    const interrupts = options.terminal.onInterrupt((signal) => {
      forward(signal);
      // Many programs reload on SIGHUP.
      if (signal === "SIGHUP" && this.#program !== undefined) return;
      this.#stopExitCode = SIGNAL_EXIT_BASE + constants.signals[signal];
      this.#stop.abort();
    });
    this.#signalHandlers = {
      [Symbol.dispose]() {
        interrupts[Symbol.dispose]();
        for (const signal of OTHER_SIGNALS) process.off(signal, forward);
      },
    };
  }

  /** Aborts when a signal asks the program to stop. No program starts after that. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** The exit code of a command that a signal has stopped before its program started. */
  get stopExitCode(): number {
    return this.#stopExitCode;
  }

  /** Returns the program's exit code, once it has ended and no further start is due. */
  async run(variables: Variables): Promise<number> {
    this.#latest = variables;
    using watchdog = startWatchdog(({ message }) =>
      this.#options.log(`The watchdog failed, so SIGKILL would not stop the program: ${message}`),
    );
    let next: Start | undefined = { variables, fallback: undefined };
    let exitCode = this.#stopExitCode;
    while (next !== undefined && !this.stopped.aborted) {
      const program = this.#start(next);
      watchdog.arm(program.child.pid ?? 0, Number.POSITIVE_INFINITY);
      const trial = realClock.after(TRIAL_MS, () => this.#confirm(program));
      const result = await program.child.ended;
      trial[Symbol.dispose]();
      exitCode = result.exitCode;
      if (result.kind === "not-started")
        this.#options.log(`Failed to start the program: ${result.reason}`);
      if (this.#stopping !== undefined) {
        await this.#stopping;
        this.#stopping = undefined;
        next = { variables: this.#latest, fallback: program.fallback ?? program.variables };
      } else if (result.kind === "done") {
        this.#confirm(program);
        next = undefined;
      } else next = this.#revert(program, result.reason);
    }
    this.#program = undefined;
    return exitCode;
  }

  /** Sets the variables of the next start, and schedules a restart. */
  update(variables: Variables): void {
    this.#latest = variables;
    const { waitMs } = this.#options;
    const now = realClock.now();
    const deadline = this.#pendingRestart?.deadline ?? now + MAX_WAIT_PERIODS * waitMs;
    const delayMs = Math.max(0, Math.min(waitMs, deadline - now));
    this.#pendingRestart?.timer[Symbol.dispose]();
    this.#pendingRestart = { deadline, timer: realClock.after(delayMs, () => this.#restart()) };
  }

  [Symbol.dispose](): void {
    this.#pendingRestart?.timer[Symbol.dispose]();
    this.#signalHandlers[Symbol.dispose]();
  }

  #start({ variables, fallback }: Start): Program {
    const { words, terminal } = this.#options;
    const env = { ...terminal.env, ...Object.fromEntries(variables) };
    const child = startChildProcess({ words, shell: false, env, input: "inherit" });
    this.#program = { child, variables, fallback, isConfirmed: false };
    return this.#program;
  }

  /** Records that a program works with its variables, unless it has been told to stop. */
  #confirm(program: Program): void {
    if (this.#stopping !== undefined || this.stopped.aborted) return;
    program.isConfirmed = true;
    program.fallback = undefined;
    this.#options.onConfirmed(program.variables);
  }

  /** Returns the start that undoes a change, or `undefined` if no change has caused the failure. */
  #revert({ variables, fallback }: Program, reason: string): Start | undefined {
    if (fallback === undefined || this.stopped.aborted) return undefined;
    const names = listChangedNames(fallback, variables);
    if (names.length === 0) return undefined;
    this.#rejected = variables;
    this.#options.log(
      `The program failed after a change of ${formatNames(names)} (${reason}). ` +
        "Using the previous settings until the next change",
    );
    return { variables: fallback, fallback: undefined };
  }

  #restart(): void {
    this.#pendingRestart = undefined;
    const program = this.#program;
    const pid = program?.child.pid;
    if (program === undefined || pid === undefined) return;
    if (this.#stopping !== undefined || this.stopped.aborted) return;
    if (this.#rejected && listChangedNames(this.#rejected, this.#latest).length === 0) return;
    this.#rejected = undefined;
    const names = listChangedNames(program.variables, this.#latest);
    if (names.length === 0) {
      // The stored settings are new, although they give the same variables.
      program.variables = this.#latest;
      if (program.isConfirmed) this.#confirm(program);
      return;
    }
    this.#options.log(`Restarting the program for a change of ${formatNames(names)}`);
    // A wrapper such as a shell script may exit without stopping the actual program.
    this.#stopping = stopProcessTree(pid, this.#options.killTimeoutMs);
  }
}

function formatNames(names: readonly string[]): string {
  const shown = names.slice(0, MAX_LOGGED_NAMES).join(", ");
  const omitted = names.length - MAX_LOGGED_NAMES;
  return omitted > 0 ? `${shown} and ${omitted} more` : shown;
}
