import { constants } from "node:os";
import { realClock } from "../../lib/platform/index.ts";
import { type ChildProcessHandle, SIGNAL_EXIT_BASE, startChildProcess } from "../child.ts";
import type { Terminal } from "../command.ts";
import { stopProcessTree } from "../consul/lock/process-tree.ts";
import { listChangedNames, type Variables } from "./variables.ts";

/** Continual changes delay a restart by at most this many quiet periods. */
const MAX_WAIT_PERIODS = 4;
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
}

/** Runs a program, forwards signals to it, and restarts it when its variables have changed. */
export class ProgramSupervisor implements Disposable {
  readonly #options: SupervisorOptions;
  readonly #signalHandlers: Disposable;
  readonly #stop = new AbortController();
  #stopExitCode = 0;
  #program: { readonly child: ChildProcessHandle; readonly variables: Variables } | undefined;
  #latest: Variables = new Map();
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

  /** Returns the program's exit code, once it has ended other than for a restart. */
  async run(variables: Variables): Promise<number> {
    const { words, terminal, log } = this.#options;
    this.#latest = variables;
    let exitCode = this.#stopExitCode;
    while (!this.stopped.aborted) {
      const env = { ...terminal.env, ...Object.fromEntries(this.#latest) };
      const child = startChildProcess({ words, shell: false, env, input: "inherit" });
      this.#program = { child, variables: this.#latest };
      const result = await child.ended;
      exitCode = result.exitCode;
      if (result.kind === "not-started") log(`Failed to start the program: ${result.reason}`);
      if (this.#stopping === undefined) break;
      await this.#stopping;
      this.#stopping = undefined;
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

  #restart(): void {
    this.#pendingRestart = undefined;
    const { child, variables } = this.#program ?? {};
    if (child?.pid === undefined || variables === undefined) return;
    const names = listChangedNames(variables, this.#latest);
    if (names.length === 0 || this.#stopping !== undefined || this.stopped.aborted) return;
    const shown = names.slice(0, MAX_LOGGED_NAMES).join(", ");
    const omitted = names.length - MAX_LOGGED_NAMES;
    const more = omitted > 0 ? ` and ${omitted} more` : "";
    this.#options.log(`Restarting the program for a change of ${shown}${more}`);
    // A wrapper such as a shell script may exit without stopping the actual program.
    this.#stopping = stopProcessTree(child.pid, this.#options.killTimeoutMs);
  }
}
