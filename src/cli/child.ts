import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { Timer } from "../lib/platform/dial/index.ts";
import type { ExitStatus } from "../lib/platform/index.ts";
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
  /** Further file descriptors that the child inherits under the same numbers. */
  readonly descriptors?: readonly number[];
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
  descriptors = [],
}: ChildProcessOptions): ChildProcessHandle {
  const program = shell ? selectShell(env) : (words[0] ?? "");
  const args = shell ? ["-c", words.join(" ")] : words.slice(1);
  const stdin = input === "inherit" ? "inherit" : input === "none" ? "ignore" : "pipe";
  const output = onOutput === undefined ? "inherit" : "pipe";
  const further = Array.from({ length: Math.max(2, ...descriptors) - 2 }, (_, index) =>
    descriptors.includes(index + 3) ? index + 3 : ("ignore" as const),
  );
  let child: ChildProcess;
  try {
    child = spawn(program, args, {
      env: stdin === "pipe" ? withNestedShellLevel(env) : { ...env },
      stdio: [stdin, output, output, ...further],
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
    child.on(child.stdout ? "close" : "exit", (code: number | null, name: NodeJS.Signals) =>
      resolve(describeExit(code === null ? { signal: constants.signals[name] } : { code })),
    );
  });
}

export function describeExit(status: ExitStatus): ChildProcessResult {
  if ("signal" in status) {
    const reason = `signal: ${describeSignal(status.signal)}`;
    return { kind: "failed", exitCode: SIGNAL_EXIT_BASE + status.signal, wasKilled: true, reason };
  }
  const { code } = status;
  if (code === 0) return { kind: "done", exitCode: 0 };
  return { kind: "failed", exitCode: code, wasKilled: false, reason: `exit status ${code}` };
}

export function describeStartFailure(error: Error, program: string): ChildProcessResult {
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

function describeSignal(signal: number): string {
  const names: Readonly<Record<string, string>> = {
    SIGKILL: "killed",
    SIGTERM: "terminated",
    SIGINT: "interrupt",
    SIGHUP: "hangup",
    SIGSEGV: "segmentation fault",
  };
  const [name] = Object.entries(constants.signals).find(([, number]) => number === signal) ?? [];
  return name === undefined ? `signal ${signal}` : (names[name] ?? name);
}
