import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { Timer } from "../lib/platform/dial/index.ts";
import { toFileError } from "../lib/util/file-error.ts";
import { selectShell, withNestedShellLevel } from "../lib/util/shell.ts";

/** A shell reports a process that a signal has ended as this number plus that of the signal. */
export const SIGNAL_EXIT_BASE = 128;
const EXIT_NOT_EXECUTABLE = 126;
const EXIT_NOT_FOUND = 127;
/** How long captured output can still arrive after the child has exited. */
const OUTPUT_GRACE_MS = 1_000;

/** Describes a user command to run as a child process. */
export interface ChildProcessOptions {
  readonly words: readonly string[];
  /**
   * Whether to run the command in a shell (`$SHELL` or `/bin/sh`). If false, the first word is the
   * executable.
   */
  readonly shell: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The child's standard input: none, inherited from this process, or the specified bytes. */
  readonly input: "none" | "inherit" | Uint8Array;
  /** Receives the child's standard output and standard error, which it otherwise inherits. */
  readonly onOutput?: ((chunk: Buffer) => void) | undefined;
}

/** Success, or a failure with a Go-style error message. `exitCode` is what a shell would report. */
export type ChildProcessResult = { readonly exitCode: number } & (
  | { readonly kind: "done" }
  | { readonly kind: "not-started"; readonly reason: string }
  | { readonly kind: "failed"; readonly reason: string; readonly wasKilled: boolean }
);

export interface ChildProcessHandle {
  /** `undefined` if the child did not start. */
  readonly pid: number | undefined;
  readonly ended: Promise<ChildProcessResult>;
  /** Sends a signal to the child and to any processes that its shell started. */
  kill(signal: NodeJS.Signals): void;
}

/**
 * Starts a child process. The child gets its own process group so that its descendants can be killed
 * with it, unless it inherits standard input: a terminal stops background process groups that read
 * from it.
 */
export function startChildProcess({
  words,
  shell,
  env,
  input,
  onOutput,
}: ChildProcessOptions): ChildProcessHandle {
  const program = shell ? selectShell(env) : (words[0] ?? "");
  const args = shell ? ["-c", words.join(" ")] : words.slice(1);
  const stdin = input === "inherit" ? "inherit" : input === "none" ? "ignore" : "pipe";
  const output = onOutput === undefined ? "inherit" : "pipe";
  let child: ChildProcess;
  try {
    child = spawn(program, args, {
      env: stdin === "pipe" ? withNestedShellLevel(env) : { ...env },
      stdio: [stdin, output, output],
      detached: input !== "inherit",
    });
  } catch (error) {
    // Node throws some system errors, such as ENOTDIR, instead of emitting them.
    if (!(error instanceof Error && "syscall" in error)) throw error;
    return {
      pid: undefined,
      ended: Promise.resolve(describeStartFailure(error, program)),
      kill() {},
    };
  }
  if (child.stdin !== null && typeof input === "object") {
    child.stdin.on("error", () => {}); // The child is not required to read its input.
    child.stdin.end(input);
  }
  if (onOutput !== undefined) captureOutput(child, onOutput);
  return {
    pid: child.pid,
    ended: waitForExit(child, program),
    kill: (signal) => (input === "inherit" ? void child.kill(signal) : killGroup(child, signal)),
  };
}

function captureOutput(child: ChildProcess, onOutput: (chunk: Buffer) => void): void {
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", onOutput);
    // A process that the child leaves behind would keep the pipe open.
    child.on("exit", () => new Timer(OUTPUT_GRACE_MS, () => stream?.destroy()).unref());
  }
}

function waitForExit(child: ChildProcess, program: string): Promise<ChildProcessResult> {
  return new Promise((resolve) => {
    child.on("error", (error) => resolve(describeStartFailure(error, program)));
    child.on(
      child.stdout ? "close" : "exit",
      (code: number | null, signal: NodeJS.Signals | null) => {
        if (code === 0) resolve({ kind: "done", exitCode: 0 });
        else
          resolve({
            kind: "failed",
            exitCode: code ?? SIGNAL_EXIT_BASE + (signal ? constants.signals[signal] : 0),
            wasKilled: code === null,
            reason: code === null ? `signal: ${describeSignal(signal)}` : `exit status ${code}`,
          });
      },
    );
  });
}

function describeStartFailure(error: Error, program: string): ChildProcessResult {
  const isMissing = "code" in error && error.code === "ENOENT";
  return {
    kind: "not-started",
    exitCode: isMissing ? EXIT_NOT_FOUND : EXIT_NOT_EXECUTABLE,
    reason:
      isMissing && !program.includes("/")
        ? `exec: ${JSON.stringify(program)}: executable file not found in $PATH`
        : toFileError(error, "fork/exec", program).message,
  };
}

function killGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, signal);
  } catch {
    child.kill(signal); // The process group no longer exists.
  }
}

function describeSignal(signal: NodeJS.Signals | null): string {
  const names: Partial<Record<NodeJS.Signals, string>> = {
    SIGKILL: "killed",
    SIGTERM: "terminated",
    SIGINT: "interrupt",
    SIGHUP: "hangup",
    SIGSEGV: "segmentation fault",
  };
  return signal === null ? "unknown" : (names[signal] ?? signal);
}
