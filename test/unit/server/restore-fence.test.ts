import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { it, type TestContext } from "node:test";
import { SAFE_TO_REPEAT } from "../../../src/model/index.ts";
import type { OrchestratorContext } from "../../../src/server/index.ts";
import { decodeCommand } from "../../../src/server/state/command-codec.ts";
import { runTransaction } from "../../../src/workloads/orchestrator/control/transaction.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

async function startServer(t: TestContext) {
  let context: OrchestratorContext | undefined;
  const orchestrator = (created: OrchestratorContext) => {
    context = created;
    return {
      start: () => {},
      handle: () => assert.fail(),
      summarize: async () => undefined,
      listNodeProblems: async () => [],
      listRequestProblems: async () => [],
    };
  };
  const cluster = await TestCluster.start(1, {}, { orchestrator });
  t.after(() => cluster[Symbol.asyncDispose]());
  const { backend, raft } = cluster.leader;
  const archive = await buffer((await backend.saveSnapshot({ options: READ })).chunks);
  const restore = () => backend.restoreSnapshot({ options: WRITE, body: Readable.from([archive]) });
  assert.ok(context);
  return { context, raft, restore };
}

it("refuses a workload write that would follow a restore in the log", async (t) => {
  const { context, raft, restore } = await startServer(t);
  const write = async () =>
    context.write([{ table: "tasks", seen: undefined, delete: "t" }], { atomic: false });
  const propose = raft.propose.bind(raft);
  let result: Promise<unknown> | undefined;
  t.mock.method(raft, "propose", (data: Uint8Array) => {
    const command = decodeCommand(data);
    if (command?.type === "restore" && command.body.step === "commit")
      queueMicrotask(() => {
        result = write().catch(({ code }) => code);
      });
    return propose(data);
  });
  await restore();
  assert.equal(await result, "not-leader");
  assert.ok(await write());
});

it("computes a transaction again if a restore finished in the meantime", async (t) => {
  const { context, restore } = await startServer(t);
  let attempts = 0;
  await runTransaction(context, SAFE_TO_REPEAT, undefined, async (tx) => {
    tx.remove("tasks", "t");
    attempts += 1;
    if (attempts === 1) await restore();
  });
  assert.equal(attempts, 2);
});
