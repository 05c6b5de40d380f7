import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { FLOW_LEVELS, SMALL_REQUEST_BYTES } from "../../../src/lib/platform/flow/levels.ts";
import { ApiWriteQueue, onClientGone, realClock } from "../../../src/lib/platform/index.ts";
import { CancelledError } from "../../../src/lib/util/errors.ts";
import { createOrchestrator } from "../../../src/workloads/orchestrator/index.ts";
import { CORE, TestApi } from "../../support/kubernetes-api.ts";
import { until } from "../../support/until.ts";
import { TestCluster } from "../server/cluster.ts";
import { Door } from "../workloads/api/docker/support.ts";
import { start } from "./consul/started.ts";

const SLOTS = FLOW_LEVELS["api-writes"].capacity / 2 / SMALL_REQUEST_BYTES;

/** Fills the window of the next write, and checks that `disconnect` drops that write. */
async function expectDropped(t: TestContext, send: () => unknown, disconnect: () => unknown) {
  const { run } = ApiWriteQueue.prototype;
  const { mock } = t.mock.method(
    ApiWriteQueue.prototype,
    "run",
    function (this: ApiWriteQueue, ...[request, write]: Parameters<typeof run>) {
      for (let slot = 0; slot < SLOTS; slot++)
        void run.call(this, request, () => new Promise(() => undefined));
      return run.call(this, request, write);
    },
  );
  const sent = send();
  await until("the write is waiting", () => mock.callCount() > 0);
  await Promise.all([sent, disconnect()]);
  await assert.rejects(async () => mock.calls[0]?.result, CancelledError);
}

describe("queued writes", () => {
  it("finish a burst in order, without delaying other kinds [slow]", async () => {
    const queue = new ApiWriteQueue(realClock);
    const request = { caller: "", kind: "a", bytes: 100 };
    let started = 0;
    const burst = Array.from({ length: 10_000 }, () => queue.run(request, () => started++));
    assert.equal(await queue.run({ ...request, kind: "b" }, () => started), SLOTS);
    assert.deepEqual(await Promise.all(burst), [...burst.keys()]);
  });

  it("notice a client that disconnected before they started to wait", async (t) => {
    const server = createServer().listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const client = get({ host: "127.0.0.1", port }).on("error", () => undefined);
    const [, response] = await once(server, "request");
    client.destroy();
    await once(response, "close");
    const cancel = t.mock.fn();
    onClientGone(response, cancel);
    await until("the request is canceled", () => cancel.mock.callCount() === 1);
  });

  for (const [method, path] of [
    ["PUT", "acl/policy"],
    ["DELETE", "acl/token/a"],
    ["PUT", "config"],
    ["POST", "query"],
    ["POST", "engine/services/create"],
    ["POST", "workload/apply"],
    ["POST", "workload/compose/deploy"],
  ] as const)
    it(`are dropped when a client of ${method} ${path} disconnects`, async (t) => {
      const { port } = await start();
      const client = new AbortController();
      const url = `http://127.0.0.1:${port}/v1/${path}`;
      const send = () => assert.rejects(fetch(url, { method, signal: client.signal }));
      await expectDropped(t, send, () => client.abort());
    });

  it("are dropped when a client of the Engine API disconnects", async (t) => {
    await using api = await Door.open();
    const socket = api.raw();
    const send = () => socket.write("DELETE /services/web HTTP/1.1\r\nHost: x\r\n\r\n");
    await expectDropped(t, send, () => socket.destroy());
  });

  it("are dropped when a client of the Kubernetes API disconnects", async (t) => {
    await using cluster = await TestCluster.start(1, {}, { orchestrator: createOrchestrator });
    await using api = await TestApi.start(cluster.leader);
    const send = () => assert.rejects(api.send("POST", `${CORE}/configmaps`, {}));
    await expectDropped(t, send, () => api[Symbol.asyncDispose]());
  });
});
