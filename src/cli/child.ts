import { type ChildProcess, spawn } from "node:child_process";
import { toFileError } from "../lib/util/file-error.ts";
import { selectShell, withNestedShellLevel } from "../lib/util/shell.ts";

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
}

/** Result of a child process: success, or a failure with a Go-style error message. */
type ChildProcessResult =
  | { readonly kind: "done" }
  | { readonly kind: "not-started"; readonly reason: string }
  | { readonly kind: "failed"; readonly reason: string; readonly wasKilled: boolean };

export interface ChildProcessHandle {
  /** `undefined` if the child did not start. */
  readonly pid: number | undefined;
  readonly ended: Promise<ChildProcessResult>;
  /** Sends a signal to the child and to any processes that its shell started. */
  kill(signal: "SIGTERM" | "SIGKILL"): void;
}

/**
 * Starts a child process that inherits standard output and standard error. The child gets its own
 * process group so that its descendants can be killed with it, unless it inherits standard input: a
 * terminal stops background process groups that read from it.
 */
export function startChildProcess({
  words,
  shell,
  env,
  input,
}: ChildProcessOptions): ChildProcessHandle {
  const program = shell ? selectShell(env) : (words[0] ?? "");
  const args = shell ? ["-c", words.join(" ")] : words.slice(1);
  const stdin = input === "inherit" ? "inherit" : input === "none" ? "ignore" : "pipe";
  const child = spawn(program, args, {
    env: stdin === "pipe" ? withNestedShellLevel(env) : { ...env },
    stdio: [stdin, "inherit", "inherit"],
    detached: input !== "inherit",
  });
  if (child.stdin !== null && typeof input === "object") {
    child.stdin.on("error", () => {}); // The child is not required to read its input.
    child.stdin.end(input);
  }
  return {
    pid: child.pid,
    ended: waitForExit(child, program),
    kill: (signal) => (input === "inherit" ? void child.kill(signal) : killGroup(child, signal)),
  };
}

function waitForExit(child: ChildProcess, program: string): Promise<ChildProcessResult> {
  return new Promise((resolve) => {
    child.on("error", (error) => {
      const missing = "code" in error && error.code === "ENOENT" && !program.includes("/");
      resolve({
        kind: "not-started",
        reason: missing
          ? `exec: ${JSON.stringify(program)}: executable file not found in $PATH`
          : toFileError(error, "fork/exec", program).message,
      });
    });
    child.on("exit", (code, signal) => {
      if (code === 0) resolve({ kind: "done" });
      else
        resolve({
          kind: "failed",
          wasKilled: code === null,
          reason: code === null ? `signal: ${describeSignal(signal)}` : `exit status ${code}`,
        });
    });
  });
}

function killGroup(child: ChildProcess, signal: "SIGTERM" | "SIGKILL"): void {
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
