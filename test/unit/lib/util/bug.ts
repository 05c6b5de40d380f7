// A process with a fault in it, at the place that its argument names. When nothing has stopped it, it says so.

import { startHttp } from "../../../../src/api/consul/index.ts";
import { Recurring, realClock } from "../../../../src/lib/platform/index.ts";
import { assert } from "../../../../src/lib/util/assert.ts";
import { inBackground } from "../../../../src/lib/util/background.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ScriptedBackend, testOptions } from "../../api/consul/scripted-backend.ts";
import { createFakeBackend, startRpc, testNodeId } from "../../cluster/rpc/helpers.ts";

const ALIVE_MS = 500;
const ignore = (): void => undefined;
const fault = async (): Promise<never> => {
  assert(false, "two and two are five");
  throw new Error("not reached");
};

/** Each goes on after an ordinary error. */
const PLACES: Readonly<Record<string, () => unknown>> = {
  "a task of a scope": () => new Scope(ignore).spawn("task", fault),
  "a task in the background": () => inBackground(fault(), ignore),
  "a recurring task": () => new Recurring({ clock: realClock, run: fault, pauseMs: () => 1, failed: ignore }).next(0),
  "a call of another server": async () => {
    const scope = new Scope();
    const [one, two] = [await startRpc(scope, 1), await startRpc(scope, 2)];
    two.serve(createFakeBackend({ "Status.Leader": fault }));
    one.call({ id: testNodeId(2), address: two.address }, "Status.Leader", { datacenter: "" }).catch(ignore);
  },
  "a request of HTTP": async () => {
    const server = await startHttp({ ...testOptions(new ScriptedBackend({ "KV.Get": fault })), listenAddresses: ["127.0.0.1:0"] });
    fetch(`http://${server.addresses[0]}/v1/kv/a`).catch(ignore);
  },
};

await PLACES[process.argv[2] ?? ""]?.();
setTimeout(() => {
  process.stdout.write("still alive");
  process.exit();
}, ALIVE_MS);
