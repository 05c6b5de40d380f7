// Triggers a `BugError` in the context named by the argument, and prints "still alive" if the
// process survives.

import { startHttpServer } from "../../../../src/api/consul/index.ts";
import { RecurringTask, realClock } from "../../../../src/lib/platform/index.ts";
import { assert } from "../../../../src/lib/util/assert.ts";
import { runInBackground } from "../../../../src/lib/util/async/background.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ScriptedBackend, testOptions } from "../../api/consul/scripted-backend.ts";
import { createFakeBackend, startRpc, testNodeId } from "../../cluster/rpc/helpers.ts";

const ALIVE_MS = 500;
const ignore = (): void => undefined;
const triggerBug = async (): Promise<never> => {
  setTimeout(() => {
    process.stdout.write("still alive");
    process.exit();
  }, ALIVE_MS);
  assert(false, "two and two are five");
  throw new Error("not reached");
};

/** Contexts that catch ordinary errors and continue. */
const CONTEXTS: Readonly<Record<string, () => unknown>> = {
  "a task of a scope": () => new Scope(ignore).spawn("task", triggerBug),
  "a task in the background": () => runInBackground(triggerBug(), ignore),
  "a recurring task": () =>
    new RecurringTask({ clock: realClock, run: triggerBug, pauseMs: () => 1, failed: ignore }).next(
      0,
    ),
  "a call of another server": async () => {
    const scope = new Scope();
    const [one, two] = [await startRpc(scope, 1), await startRpc(scope, 2)];
    two.serve(createFakeBackend({ "Status.Leader": triggerBug }));
    one
      .call({ id: testNodeId(2), address: two.address }, "Status.Leader", { datacenter: "" })
      .catch(ignore);
  },
  "a request of HTTP": async () => {
    const server = await startHttpServer({
      ...testOptions(new ScriptedBackend({ "KV.Get": triggerBug })),
      listenAddresses: ["127.0.0.1:0"],
    });
    fetch(`http://${server.addresses[0]}/v1/kv/a`).catch(ignore);
  },
};

await CONTEXTS[process.argv[2] ?? ""]?.();
