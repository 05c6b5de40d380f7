// Both sides of a helper program that talks to the agent over IPC and may outlive it.
import { type ChildProcess, spawn } from "node:child_process";

/** Starts a program that calls `runHelper`. `argument` must be encodable as JSON. */
export function spawnHelper(program: string, argument: unknown): ChildProcess {
  const child = spawn(process.execPath, [program, JSON.stringify(argument)], {
    detached: true,
    cwd: "/",
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "ignore", "ipc"],
  });
  child.unref();
  return child;
}

/** Calls `main` with the argument of `spawnHelper` and the IPC channel, and then exits. */
export async function runHelper<T>(
  title: string,
  main: (argument: T, channel: NodeJS.Process) => Promise<void>,
): Promise<never> {
  // By default, SIGUSR1 opens Node's debugger to every local user.
  process.on("SIGUSR1", () => undefined);
  process.title = title;
  await main(JSON.parse(process.argv[2] ?? ""), process);
  process.exit(0);
}
