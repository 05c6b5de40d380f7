import type { Environment } from "../../api/client/index.ts";
import type { Terminal } from "../command.ts";
import { type ProgramExit, SupervisedProgram } from "../program/supervised-program.ts";
import type { Settings } from "./settings.ts";
import type { Tool } from "./table.ts";
import { NO_SIGNAL, type ValueTypes } from "./values.ts";

/** The exit codes that consul-template and envconsul share. */
export const TOOL_EXIT_CODES = {
  killSignal: 12,
  failure: 14,
  config: 15,
  programKilled: 255,
} as const;
const DEFAULT_KILL_TIMEOUT_MS = 30_000;

interface ToolProgramOptions {
  readonly tool: Tool;
  readonly actsAsTool: boolean;
  readonly terminal: Terminal;
  readonly log: (message: string) => void;
  readonly onReload: () => void;
}

/** A supervised program whose signals come from settings. It handles them even if it never runs. */
export class ToolProgram extends SupervisedProgram {
  readonly #actsAsTool: boolean;
  readonly #log: (message: string) => void;
  #isReloading = false;
  #wasKilled = false;

  constructor(words: readonly string[], settings: Settings, options: ToolProgramOptions) {
    const { tool, actsAsTool, terminal, log, onReload } = options;
    const signalHandlers = new Map<NodeJS.Signals, () => void>();
    const ownKill = toSignal(settings.get("kill_signal"), actsAsTool ? "SIGINT" : undefined);
    const reloads = actsAsTool || tool === "template";
    const ownReload = toSignal(settings.get("reload_signal"), reloads ? "SIGHUP" : undefined);
    if (isCatchable(ownKill)) signalHandlers.set(ownKill, () => this.#kill());
    if (isCatchable(ownReload)) signalHandlers.set(ownReload, onReload);
    const killSignal = toSignal(
      settings.get("exec.kill_signal"),
      actsAsTool ? "SIGINT" : "SIGTERM",
    );
    super({
      words,
      killSignal,
      killTimeoutMs: settings.get("exec.kill_timeout") ?? DEFAULT_KILL_TIMEOUT_MS,
      // A signal cannot change the variables of a running program.
      reloadSignal: tool === "env" ? undefined : toSignal(settings.get("exec.reload_signal")),
      // Both tools give a shell command a process group, and signal that.
      signalsDescendants: actsAsTool && words[0] === "/bin/sh" && words[1] === "-c",
      // A shell starts a background command with SIGINT ignored, which is their default.
      restoresKillSignal: actsAsTool,
      splayMs: settings.get("exec.splay"),
      stopSignals: actsAsTool && isCatchable(killSignal) ? [killSignal] : [],
      signalHandlers,
      terminal,
      log,
    });
    this.#actsAsTool = actsAsTool;
    this.#log = log;
  }

  /** Whether only a reload has stopped the program, so that new settings should start it again. */
  get isReloading(): boolean {
    return this.#isReloading && !this.#wasKilled && this.stopExitCode === 0;
  }

  /** The command's exit code, if its `kill_signal` decides that. */
  get killExitCode(): number | undefined {
    return this.#wasKilled && this.#actsAsTool ? TOOL_EXIT_CODES.killSignal : undefined;
  }

  /** The exit code for a failure of the command itself. */
  get failureExitCode(): number {
    return this.#actsAsTool ? TOOL_EXIT_CODES.failure : 1;
  }

  stopForReload(): void {
    if (this.stopped.aborted) return;
    this.#isReloading = true;
    this.stop();
  }

  override async runOnce(env: Environment): Promise<ProgramExit> {
    const exit = await super.runOnce(env);
    if (!this.#actsAsTool || exit.isRestartDue) return exit;
    if (exit.kind === "failed" && exit.wasKilled && !this.stopped.aborted)
      this.#log(`The program has ended (${exit.reason})`);
    // Both tools end with their program, even if a change has just made it fail.
    this.stop();
    if (exit.kind === "not-started") return { ...exit, exitCode: TOOL_EXIT_CODES.failure };
    const wasKilled = exit.kind === "failed" && exit.wasKilled;
    return wasKilled ? { ...exit, exitCode: TOOL_EXIT_CODES.programKilled } : exit;
  }

  #kill(): void {
    this.#wasKilled = true;
    this.stop();
  }
}

function isCatchable(signal: NodeJS.Signals | undefined): signal is NodeJS.Signals {
  return signal !== undefined && signal !== "SIGKILL" && signal !== "SIGSTOP";
}

function toSignal(
  setting: ValueTypes["signal"] | undefined,
  fallback?: NodeJS.Signals,
): NodeJS.Signals | undefined {
  return setting === NO_SIGNAL ? undefined : (setting ?? fallback);
}
