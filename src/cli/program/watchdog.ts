import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";

/** A process that stops the command if `kvorum lock` or `kvorum env` is killed, or a lease ends. */
export interface Watchdog extends Disposable {
  /** Variables that identify the command, in case this process dies before it calls `arm`. */
  readonly env: Readonly<Record<string, string>>;
  /** Sets the time after which the command is killed. If this process dies, it is stopped sooner. */
  arm(pid: number, afterMs: number): void;
}

/** Starts a watchdog in its own session, which the terminal's signals do not reach. */
export function startWatchdog(onError: (error: Error) => void): Watchdog {
  const program = fileURLToPath(new URL("./lock-watchdog.mjs", import.meta.url));
  const id = randomUUID();
  const child = spawn(process.execPath, [program, `KVORUM_LOCK_RUN=${id}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  child.on("error", onError);
  child.stdin.on("error", onError);
  return {
    env: { KVORUM_LOCK_RUN: id },
    arm: (pid, afterMs) => void child.stdin.write(`${pid} ${readSystemClockMs() + afterMs}\n`),
    [Symbol.dispose]: () => void child.kill("SIGKILL"),
  };
}

/** Reads the monotonic clock that all processes share. */
export function readSystemClockMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}
