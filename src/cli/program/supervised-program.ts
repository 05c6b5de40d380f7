import { constants } from "node:os";
import { fileURLToPath } from "node:url";
import type { Environment } from "../../api/client/index.ts";
import {
  getInheritedState,
  hasLeftProcessGroup,
  loadNativeCalls,
  ProcessTree,
  readSystemClockMs,
  realClock,
  SystemRandom,
  sendSignal,
  sleepUnlessAborted,
  Watchdog,
} from "../../lib/platform/index.ts";
import { type ChildProcessResult, SIGNAL_EXIT_BASE } from "../child.ts";
import type { Terminal } from "../command.ts";
import { isSighupIgnored } from "../signals.ts";
import { type LaunchedProgram, launchProgram } from "./launch.ts";
import { type Delivery, SignalRelay } from "./signal-relay.ts";

const EXIT_REQUESTS: readonly NodeJS.Signals[] = ["SIGINT", "SIGQUIT", "SIGTERM"];
/** How long after its start a program may take to install the handler of its reload signal. */
const HANDLER_WAIT_MS = 30_000;
const HANDLER_POLL_MS = 100;

export interface ProgramOptions {
  /** The executable and its arguments. No shell reads them. */
  readonly words: readonly string[];
  /** The program's standard input. Defaults to that of this process. */
  readonly input?: "inherit" | "none" | undefined;
  /** Asks the program and its descendants to exit. Defaults to SIGTERM. */
  readonly killSignal?: NodeJS.Signals | undefined;
  /** The time between `killSignal` and SIGKILL. */
  readonly killTimeoutMs: number;
  /** Makes `refresh` send this signal in place of a restart. */
  readonly reloadSignal?: NodeJS.Signals | undefined;
  /** Sends forwarded signals and `reloadSignal` to the descendants too, as to a process group. */
  readonly signalsDescendants?: boolean | undefined;
  /** Lets the program receive `killSignal`, even if this process was started with it ignored. */
  readonly restoresKillSignal?: boolean | undefined;
  /** Makes `refresh` wait for a random time of up to this length. */
  readonly splayMs?: number | undefined;
  /** Signals that are not forwarded, but have the effect of `stop`. */
  readonly stopSignals?: readonly NodeJS.Signals[] | undefined;
  /** Signals that are not forwarded, but call a function. */
  readonly signalHandlers?: ReadonlyMap<NodeJS.Signals, () => void> | undefined;
  readonly terminal: Terminal;
  readonly log: (message: string) => void;
  /** Reports why the program could not be started. By default, `log` does. */
  readonly onStartFailure?: ((reason: string) => void) | undefined;
}

export type ProgramExit = ChildProcessResult & {
  /** Whether `refresh` has ended the program, so that the caller should start it again. */
  readonly isRestartDue: boolean;
};

/** One start of the program. */
interface Instance {
  readonly child: LaunchedProgram;
  readonly tree: ProcessTree;
  readonly watchdog: Watchdog;
  readonly startedAt: number;
  hasEnded: boolean;
  /** Set while a reload waits for the program to install its handler. */
  isReloadDue?: boolean;
  /** Resolves when the program and its descendants have exited. */
  stopping?: Promise<void>;
}

/**
 * Runs a program on behalf of a command: forwards signals to it, restarts or reloads it on request,
 * and stops its descendants with it. Handles signals from its construction to its disposal.
 */
export class SupervisedProgram implements Disposable {
  readonly #options: ProgramOptions;
  readonly #killSignal: NodeJS.Signals;
  readonly #relay: SignalRelay;
  readonly #stop = new AbortController();
  #stopExitCode = 0;
  #hasStarted = false;
  #instance: Instance | undefined;
  /** The descendants that the last program has left running. */
  #leftovers: ProcessTree | undefined;
  /** Whether `refresh` has been called since `runOnce` was given its environment. */
  #isEnvironmentStale = false;
  #splay: Disposable | undefined;
  #deadline: number | undefined;

  constructor(options: ProgramOptions) {
    this.#options = options;
    const { terminal, killSignal = "SIGTERM", stopSignals = [], signalHandlers } = options;
    this.#killSignal = killSignal;
    const ownSignals = [...stopSignals, ...(signalHandlers?.keys() ?? [])];
    this.#relay = new SignalRelay(terminal, ownSignals, (signal) => this.#handleSignal(signal));
  }

  /** Aborts when a signal or `stop` asks the program to stop. No program starts after that. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** The exit code of a command that was stopped before its program started. */
  get stopExitCode(): number {
    return this.#stopExitCode;
  }

  /** Whether the program is ending, or has been told to exit for a restart or for good. */
  get isStopping(): boolean {
    const { hasEnded = false, stopping } = this.#instance ?? {};
    return hasEnded || stopping !== undefined || this.stopped.aborted;
  }

  get isRunning(): boolean {
    return this.#instance !== undefined;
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
    const { words, input = "inherit", killTimeoutMs, log } = this.#options;
    this.#isEnvironmentStale = false;
    await this.#leftovers?.stop(this.#killSignal, killTimeoutMs);
    const calls = await loadNativeCalls();
    this.#relay.prepare(calls);
    const tree = new ProcessTree();
    using watchdog = new Watchdog({
      main: fileURLToPath(new URL("./watchdog.mjs", import.meta.url)),
      tree,
      killSignal: this.#killSignal,
      ignoredSignals: this.#relay.signals,
      onError: ({ message }) =>
        log(`The watchdog failed, so SIGKILL would not stop the program: ${message}`),
    });
    await this.#relay.settle();
    if (this.stopped.aborted) {
      const exitCode = this.#stopExitCode;
      return { kind: "not-started", reason: "interrupted", exitCode, isRestartDue: false };
    }
    const restoredSignal = this.#options.restoresKillSignal ? this.#killSignal : undefined;
    const child = launchProgram(calls, { words, env, input, mark: tree.mark, restoredSignal });
    if (child.pid !== undefined) tree.add(child.pid);
    watchdog.updateTree();
    if (this.#deadline !== undefined) watchdog.setDeadline(this.#deadline);
    return await this.#supervise({
      child,
      tree,
      watchdog,
      startedAt: realClock.now(),
      hasEnded: false,
    });
  }

  /**
   * Restarts or reloads the program after the splay. Does nothing if that is already due, or if no
   * program is running, because the next start sees the change.
   */
  refresh(): void {
    this.#isEnvironmentStale = true;
    const instance = this.#instance;
    if (instance === undefined || this.isStopping || this.#splay !== undefined) return;
    const { splayMs = 0, reloadSignal } = this.#options;
    const apply = (): void => {
      this.#splay = undefined;
      if (this.isStopping) return;
      if (reloadSignal === undefined) this.#stopTree(instance);
      else void this.#reload(instance, reloadSignal);
    };
    if (splayMs < 1) apply();
    else this.#splay = realClock.after(new SystemRandom().int(Math.floor(splayMs)), apply);
  }

  /** Stops the program and its descendants for good. `run` and `runOnce` wait for all of them. */
  stop(): void {
    this.#stop.abort();
    if (this.#instance !== undefined) this.#stopTree(this.#instance);
  }

  /**
   * Has the program and its descendants killed after this time, even if this process is suspended
   * by then. Replaces the previous deadline.
   */
  setDeadline(afterMs: number): void {
    this.#deadline = readSystemClockMs() + afterMs;
    this.#instance?.watchdog.setDeadline(this.#deadline);
  }

  [Symbol.dispose](): void {
    this.#cancelSplay();
    this.#relay[Symbol.dispose]();
  }

  async #supervise(instance: Instance): Promise<ProgramExit> {
    const { log, onStartFailure = (reason) => log(`Failed to start the program: ${reason}`) } =
      this.#options;
    this.#instance = instance;
    this.#hasStarted = true;
    if (this.#isEnvironmentStale && this.reloadSignal === undefined) this.refresh();
    const result = await instance.child.ended;
    if (result.kind === "not-started") onStartFailure(result.reason);
    instance.hasEnded = true;
    this.#cancelSplay();
    const wasToldToExit = instance.stopping !== undefined;
    // The signal that has ended the program may be on its way to this process too.
    await this.#relay.settle();
    // After a normal exit, leave the descendants running, because they may be daemons. After a
    // fatal signal, stop them: the program may have been a wrapper script around the real server.
    const wasKilled = result.kind === "failed" && result.wasKilled;
    if (wasKilled || this.stopped.aborted) this.#stopTree(instance);
    await instance.stopping;
    await this.#relay.settle();
    this.#leftovers = instance.stopping === undefined ? instance.tree : undefined;
    this.#instance = undefined;
    return { ...result, isRestartDue: wasToldToExit && !this.stopped.aborted };
  }

  #handleSignal(signal: number): Delivery | undefined {
    const { stopSignals = [], signalHandlers = [] } = this.#options;
    const matches = (name: NodeJS.Signals): boolean => constants.signals[name] === signal;
    const [, handler] = [...signalHandlers].find(([name]) => matches(name)) ?? [];
    const instance = this.#instance;
    if (handler !== undefined)
      return async (isBroadcast) => {
        // The program has already received this signal with its process group. Record that, so
        // that `stop` sends no second one if the handler calls it.
        if (isBroadcast && EXIT_REQUESTS.some(matches))
          await instance?.tree.recordGroupSignal(signal);
        handler();
      };
    const isStopSignal = stopSignals.some(matches) && !(matches("SIGHUP") && isSighupIgnored);
    // Many programs reload on SIGHUP.
    const isExitRequest = EXIT_REQUESTS.some(matches) || (matches("SIGHUP") && !this.#hasStarted);
    const isIgnored = getInheritedState().ignoredSignals.includes(signal);
    const isFinal = isStopSignal || (isExitRequest && !isIgnored);
    if (isFinal) {
      this.#stopExitCode = SIGNAL_EXIT_BASE + signal;
      this.#stop.abort();
    }
    const pid = instance?.child.pid;
    if (instance === undefined || pid === undefined) return undefined;
    return async (isBroadcast) => {
      if (isFinal && isBroadcast) await instance.tree.recordGroupSignal(signal);
      else if (isFinal) await instance.tree.scan();
      if (isStopSignal) this.#stopTree(instance);
      else if (!isBroadcast || (await hasLeftProcessGroup(pid)))
        await this.#send(instance, signal, isFinal);
    };
  }

  /** The default action of most signals would end a program that has only just started. */
  async #reload(instance: Instance, signal: NodeJS.Signals): Promise<void> {
    if (instance.isReloadDue) return;
    instance.isReloadDue = true;
    const isEarly = (): boolean => realClock.now() - instance.startedAt < HANDLER_WAIT_MS;
    while (
      !instance.hasEnded &&
      isEarly() &&
      (await instance.tree.lacksHandler(constants.signals[signal]))
    )
      await sleepUnlessAborted(realClock, HANDLER_POLL_MS);
    instance.isReloadDue = false;
    if (!instance.hasEnded) await this.#send(instance, signal, false);
  }

  async #send(
    { child, tree }: Instance,
    signal: number | NodeJS.Signals,
    isExitRequest: boolean,
  ): Promise<void> {
    const members = this.#options.signalsDescendants ? await tree.listInOwnGroup() : [];
    child.kill(signal);
    for (const pid of members.filter((member) => member !== child.pid)) {
      sendSignal(pid, signal);
      if (isExitRequest) tree.recordExitRequest(pid);
    }
  }

  #stopTree(instance: Instance): void {
    instance.stopping ??= instance.tree.stop(this.#killSignal, this.#options.killTimeoutMs);
  }

  #cancelSplay(): void {
    this.#splay?.[Symbol.dispose]();
    this.#splay = undefined;
  }
}
