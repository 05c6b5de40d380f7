// The entry point of the lock's watchdog, which the build bundles as dist/lock-watchdog.mjs. Each
// line of its input is `PID DEADLINE`, in milliseconds of the system's monotonic clock. If the
// input ends without a line, the argument names a variable in the command's environment.
import { createInterface } from "node:readline";
import { realClock } from "../../lib/platform/index.ts";
import { findProcessesWithVariable, STOP_GRACE_MS, stopProcessTree } from "./process-tree.ts";
import { readSystemClockMs } from "./watchdog.ts";

// Ignore termination signals, because systemd sends them to every process of a unit and the
// watchdog must still stop the command. Ignore SIGUSR1, which would open Node's debugger.
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM", "SIGUSR1"])
  process.on(signal, () => undefined);

const lines = createInterface({ input: process.stdin });
let pid = 0;
let deadline = 0;
let expiry: Disposable | undefined;
for await (const line of lines) {
  [pid = 0, deadline = 0] = line.split(" ").map(Number);
  expiry?.[Symbol.dispose]();
  expiry = realClock.after(deadline - readSystemClockMs(), () => lines.close());
}
if (pid > 0) await stopProcessTree(pid, Math.min(STOP_GRACE_MS, deadline - readSystemClockMs()));
else {
  const marked = findProcessesWithVariable(process.argv[2] ?? "");
  await Promise.all(marked.map((root) => stopProcessTree(root, STOP_GRACE_MS)));
}
process.exit();
