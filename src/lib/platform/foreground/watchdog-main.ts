// Stops the program of a command that was killed or suspended. The build bundles this file as
// dist/watchdog.mjs, and a shell of `Watchdog` starts it with a `WatchdogOrder` in JSON.
import { setTimeout as sleep } from "node:timers/promises";
import { ProcessTree } from "./process-tree.ts";
import { ORPHAN_GRACE_MS, readSystemClockMs, type WatchdogOrder } from "./watchdog.ts";

// Ignore termination signals, because systemd sends them to every process of a unit and the
// watchdog must still stop the program. Ignore SIGUSR1, which would open Node's debugger.
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM", "SIGUSR1"])
  process.on(signal, () => undefined);

const { tree, signal, deadline }: WatchdogOrder = JSON.parse(process.argv[2] ?? "");
if (deadline !== undefined) await sleep(Math.max(0, deadline - readSystemClockMs()));
await new ProcessTree(tree).stop(signal, deadline === undefined ? ORPHAN_GRACE_MS : 0);
