import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import type { ProcessTree, TreeDescription } from "./process-tree.ts";

/** The time between the kill signal and SIGKILL, if the command itself has been killed. */
export const ORPHAN_GRACE_MS = 5_000;
/** Ends a watchdog's shell and its `sleep`. Supervisors have no use for this signal. */
const CANCEL_SIGNAL = "SIGVTALRM";

/** Reads orders until the command's end closes the pipe, and then carries out the last one. */
const AFTER_EXIT = 'while read -r line; do order=$line; done; exec "$1" "$2" "$order"';
/** The trap lets the shell reap its `sleep`, which in a container could stay a zombie. */
const AFTER_DELAY = `trap exit ${constants.signals[CANCEL_SIGNAL]}; command -p sleep "$4" && exec "$1" "$2" "$3"`;

/** The argument of `watchdog-main.ts`. */
export interface WatchdogOrder {
  readonly tree: TreeDescription;
  readonly signal: NodeJS.Signals;
  /** When to kill the tree, by `readSystemClockMs`. Without it, the tree is stopped at once. */
  readonly deadline?: number;
}

interface WatchdogOptions {
  /** The path of the bundled `watchdog-main.ts`. */
  readonly main: string;
  readonly tree: ProcessTree;
  readonly killSignal: NodeJS.Signals;
  /** Signals that the watchdog ignores, because systemd sends them to every process of a unit. */
  readonly ignoredSignals: readonly number[];
  readonly onError: (error: Error) => void;
}

/**
 * Stops a process tree if this process is killed, or has not stopped it by a deadline. Idle shells
 * wait for these events, each in its own session, and start Node only to act.
 *
 * PR_SET_PDEATHSIG cannot do this: it reaches only the direct child, without a grace period, and
 * does nothing while the parent is suspended.
 */
export class Watchdog implements Disposable {
  readonly #options: WatchdogOptions;
  readonly #exitWatcher: ChildProcess;
  #timer: ChildProcess | undefined;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    this.#exitWatcher = this.#startShell(AFTER_EXIT, "pipe", []);
    this.#exitWatcher.stdin?.on("error", options.onError);
    this.updateTree();
  }

  /** Passes on the tree's known members. Until then, the watchdog finds them only by their mark. */
  updateTree(): void {
    this.#exitWatcher.stdin?.write(`${this.#formatOrder({})}\n`);
  }

  /** Kills the tree at a time of `readSystemClockMs`, unless a later call replaces that time. */
  setDeadline(deadline: number): void {
    // Node starts early, so that a busy machine does not delay the kill.
    const delaySeconds = Math.floor((deadline - ORPHAN_GRACE_MS - readSystemClockMs()) / 1000);
    const args = [this.#formatOrder({ deadline }), String(Math.max(0, delaySeconds))];
    const timer = this.#startShell(AFTER_DELAY, "ignore", args);
    // If no process can be started, the earlier deadline is safer than none.
    if (timer.pid === undefined) return;
    cancelShell(this.#timer);
    this.#timer = timer;
  }

  [Symbol.dispose](): void {
    cancelShell(this.#timer);
    this.#exitWatcher.kill("SIGKILL");
  }

  #formatOrder(timing: Pick<WatchdogOrder, "deadline">): string {
    const { tree, killSignal } = this.#options;
    const order: WatchdogOrder = { tree: tree.describe(), signal: killSignal, ...timing };
    return JSON.stringify(order);
  }

  #startShell(script: string, input: "pipe" | "ignore", args: readonly string[]): ChildProcess {
    const { main, ignoredSignals, onError } = this.#options;
    const ignored = ignoredSignals.filter((signal) => signal !== constants.signals[CANCEL_SIGNAL]);
    const text = `command trap '' ${ignored.join(" ")}; ${script}`;
    const shell = spawn("/bin/sh", ["-c", text, "watchdog", process.execPath, main, ...args], {
      stdio: [input, "ignore", "ignore"],
      env: { ...process.env, NODE_OPTIONS: "" },
      detached: true,
    });
    shell.on("error", onError).unref();
    return shell;
  }
}

/** Reads the monotonic clock that all processes share. */
export function readSystemClockMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

function cancelShell(shell: ChildProcess | undefined): void {
  if (shell?.pid === undefined || shell.exitCode !== null || shell.signalCode !== null) return;
  try {
    process.kill(-shell.pid, CANCEL_SIGNAL);
  } catch {
    // The shell has just exited.
  }
}
