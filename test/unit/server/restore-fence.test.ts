import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { it } from "node:test";
import type { OrchestratorContext } from "../../../src/server/index.ts";
import { decodeCommand } from "../../../src/server/state/command-codec.ts";
import { READ, TestCluster, WRITE } from "./cluster.ts";

it("refuses a workload write that would follow a restore in the log", async (t) => {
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
  await using cluster = await TestCluster.start(1, {}, { orchestrator });
  const { backend, raft } = cluster.leader;
  const archive = await buffer((await backend.saveSnapshot({ options: READ })).chunks);
  const write = async () =>
    context?.write([{ table: "tasks", seen: undefined, delete: "t" }], { atomic: false });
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
  await backend.restoreSnapshot({ options: WRITE, body: Readable.from([archive]) });
  assert.equal(await result, "not-leader");
  assert.ok(await write());
});
