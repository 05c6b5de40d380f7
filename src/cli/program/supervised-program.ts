import { constants } from "node:os";
import type { Environment } from "../../api/client/index.ts";
import { realClock, SystemRandom } from "../../lib/platform/index.ts";
import {
  type ChildProcessHandle,
  type ChildProcessResult,
  SIGNAL_EXIT_BASE,
  startChildProcess,
} from "../child.ts";
import type { Terminal } from "../command.ts";
import { stopProcessTree } from "./process-tree.ts";
import { startWatchdog } from "./watchdog.ts";

const INTERRUPTS: readonly NodeJS.Signals[] = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"];
const OTHER_SIGNALS: readonly NodeJS.Signals[] = ["SIGUSR1", "SIGUSR2", "SIGWINCH"];

export interface ProgramOptions {
  /** The executable and its arguments. No shell reads them. */
  readonly words: readonly string[];
  /** Asks the program and its descendants to exit. Defaults to SIGTERM. */
  readonly killSignal?: NodeJS.Signals | undefined;
  /** The time between `killSignal` and SIGKILL. */
  readonly killTimeoutMs: number;
  /** Makes `refresh` send this signal in place of a restart. */
  readonly reloadSignal?: NodeJS.Signals | undefined;
  /** Makes `refresh` wait for a random time of up to this length. */
  readonly splayMs?: number | undefined;
  /** Signals that are not forwarded, but have the effect of `stop`. */
  readonly stopSignals?: readonly NodeJS.Signals[] | undefined;
  /** Signals that are not forwarded, but call a function. */
  readonly signalHandlers?: ReadonlyMap<NodeJS.Signals, () => void> | undefined;
  readonly terminal: Terminal;
  readonly log: (message: string) => void;
}

export type ProgramExit = ChildProcessResult & {
  /** Whether `refresh` has ended the program, so that the caller should start it again. */
  readonly isRestartDue: boolean;
};

/**
 * Runs a program on behalf of a command: forwards signals to it, restarts or reloads it on request,
 * and stops its descendants with it. Handles signals from its construction to its disposal.
 */
export class SupervisedProgram implements Disposable {
  readonly #options: ProgramOptions;
  readonly #subscriptions: Disposable[] = [];
  readonly #stop = new AbortController();
  #stopExitCode = 0;
  #child: ChildProcessHandle | undefined;
  #splay: Disposable | undefined;
  /** Resolves when the program and its descendants have exited. */
  #stopping: Promise<void> | undefined;

  constructor(options: ProgramOptions) {
    this.#options = options;
    const { terminal, stopSignals = [], signalHandlers = new Map() } = options;
    const handle = (signal: NodeJS.Signals): void => this.#handleSignal(signal);
    this.#subscriptions.push(terminal.onInterrupt(handle));
    for (const signal of new Set([...OTHER_SIGNALS, ...stopSignals, ...signalHandlers.keys()])) {
      if (INTERRUPTS.includes(signal)) continue;
      process.on(signal, handle);
      this.#subscriptions.push({ [Symbol.dispose]: () => void process.off(signal, handle) });
    }
  }

  /** Aborts when a signal or `stop` asks the program to stop. No program starts after that. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** The exit code of a command that was stopped before its program started. */
  get stopExitCode(): number {
    return this.#stopExitCode;
  }

  /** Whether the running program has been told to exit, for a restart or for good. */
  get isStopping(): boolean {
    return this.#stopping !== undefined || this.stopped.aborted;
  }

  /** The signal that `refresh` sends, or `undefined` if it restarts the program. */
  get reloadSignal(): NodeJS.Signals | undefined {
    return this.#options.reloadSignal;
  }

  /** Runs the program through all restarts, and returns its last exit code. */
  async run(env: Environment): Promise<number> {
    for (;;) {
      const { exitCode, isRestartDue } = await this.runOnce(env);
      if (!isRestartDue) return exitCode;
    }
  }

  /** Runs the program until it ends. `env` is its complete environment. */
  async runOnce(env: Environment): Promise<ProgramExit> {
    if (this.stopped.aborted)
      return {
        kind: "not-started",
        reason: "interrupted",
        exitCode: this.#stopExitCode,
        isRestartDue: false,
      };
    const { words, log } = this.#options;
    using watchdog = startWatchdog(({ message }) =>
      log(`The watchdog failed, so SIGKILL would not stop the program: ${message}`),
    );
    this.#child = startChildProcess({ words, shell: false, env, input: "inherit" });
    watchdog.arm(this.#child.pid ?? 0, Number.POSITIVE_INFINITY);
    const result = await this.#child.ended;
    if (result.kind === "not-started") log(`Failed to start the program: ${result.reason}`);
    this.#child = undefined;
    this.#cancelSplay();
    await this.#stopping;
    const isRestartDue = this.#stopping !== undefined && !this.stopped.aborted;
    this.#stopping = undefined;
    return { ...result, isRestartDue };
  }

  /**
   * Restarts or reloads the program after the splay. Does nothing if that is already due, or if no
   * program is running, because the next start sees the change.
   */
  refresh(): void {
    if (this.#child === undefined || this.isStopping || this.#splay !== undefined) return;
    const { splayMs = 0, reloadSignal } = this.#options;
    const apply = (): void => {
      this.#splay = undefined;
      if (this.isStopping) return;
      if (reloadSignal === undefined) this.#stopTree();
      else this.#child?.kill(reloadSignal);
    };
    if (splayMs < 1) apply();
    else this.#splay = realClock.after(new SystemRandom().int(Math.floor(splayMs)), apply);
  }

  /** Stops the program and its descendants for good. `run` and `runOnce` return when all are gone. */
  stop(): void {
    this.#stop.abort();
    this.#stopTree();
  }

  [Symbol.dispose](): void {
    this.#cancelSplay();
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
  }

  #handleSignal(signal: NodeJS.Signals): void {
    const { stopSignals = [], signalHandlers } = this.#options;
    const handler = signalHandlers?.get(signal);
    if (handler !== undefined) {
      handler();
      return;
    }
    // Many programs reload on SIGHUP.
    const isReload = signal === "SIGHUP" && (this.#child ?? this.#stopping) !== undefined;
    if (stopSignals.includes(signal) || (INTERRUPTS.includes(signal) && !isReload)) {
      this.#stopExitCode = SIGNAL_EXIT_BASE + constants.signals[signal];
      this.#stop.abort();
    }
    if (stopSignals.includes(signal)) this.#stopTree();
    else this.#child?.kill(signal);
  }

  #stopTree(): void {
    const { killTimeoutMs, killSignal } = this.#options;
    const pid = this.#child?.pid;
    // A wrapper such as a shell script may exit without stopping the actual program.
    if (pid !== undefined) this.#stopping ??= stopProcessTree(pid, killTimeoutMs, killSignal);
  }

  #cancelSplay(): void {
    this.#splay?.[Symbol.dispose]();
    this.#splay = undefined;
  }
}
