import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { RunningServer } from "../../../../../src/daemon/roles/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import { type MethodName, RPC_METHODS, WRITER_LENGTH } from "../../../../../src/model/index.ts";
import { type CommandType, readCommandType } from "../../../../../src/server/state/index.ts";
import { readClaim } from "../../../../../src/server/state/receipts/claim.ts";
import { skipStamp } from "../../../../../src/server/state/write-stamp.ts";
import { ACL_SAMPLES } from "./acl-samples.ts";
import { assertSucceeded, type Sample, SampleServer, type SampleTable } from "./server.ts";
import { STORE_SAMPLES } from "./store-samples.ts";
import { WORKLOAD_SAMPLES } from "./workload-samples.ts";

const SAMPLES: SampleTable = { ...STORE_SAMPLES, ...ACL_SAMPLES, ...WORKLOAD_SAMPLES };
const WRITER = "w".repeat(WRITER_LENGTH);

/** Whether a command can carry the effect of a method with a receipt, and so needs a sample. */
const COMPLETES_WRITE: Readonly<Record<CommandType, boolean>> = {
  "acl.write": true,
  "autopilot.set": true,
  "catalog.deregister": true,
  "catalog.dismiss": true,
  "catalog.maintain": true,
  "catalog.reap": false,
  "catalog.register": true,
  "catalog.remove": true,
  "catalog.sync": true,
  checkpoint: false,
  "config.write": true,
  "coordinates.update": false,
  "history.purge": true,
  "history.retain": true,
  "history.trim": false,
  "kv.compact": false,
  "kv.expire": false,
  "kv.reap": false,
  "kv.write": true,
  "losses.write": false,
  "notify.write": true,
  "query.delete": true,
  "query.set": true,
  restore: false,
  "session.create": true,
  "session.destroy": true,
  "swarm.plan": false,
  "swarm.report": false,
  "swarm.write": true,
  txn: true,
  "txn.remove": true,
  "version.raise": false,
  "write.settle": false,
};

const getCommand = (sampleName: string): string => sampleName.replace(/ .*/, "");

describe("the samples of writes", () => {
  it("include every method that has a receipt", () => {
    const methods = Object.entries(RPC_METHODS).filter(([, { hasReceipt }]) => hasReceipt);
    const sampled = Object.entries(SAMPLES).filter(([, all]) => Object.keys(all).length > 0);
    assert.deepEqual(sampled.map(([name]) => name).sort(), methods.map(([name]) => name).sort());
  });

  it("include every command that completes a write", () => {
    const commands = Object.entries(COMPLETES_WRITE).filter(([, completes]) => completes);
    const sampled = Object.values(SAMPLES).flatMap(Object.keys).map(getCommand);
    assert.deepEqual(new Set(sampled), new Set(commands.map(([name]) => name)));
  });
});

describe("a write that is repeated after a lost response takes effect once [slow]", () => {
  for (const [method, samples] of Object.entries(SAMPLES))
    for (const [name, sample] of Object.entries(samples))
      it(`${method}: ${name}`, (t) =>
        checkRepeat(t, method as MethodName, getCommand(name), sample ?? assert.fail()));
});

/** Sends a write twice with one ID, as an agent does if the first response does not arrive. */
async function checkRepeat(
  t: TestContext,
  method: MethodName,
  command: string,
  sample: Sample,
): Promise<void> {
  await using scope = new Scope();
  const server = await SampleServer.start(scope, method === "Acl.Bootstrap" ? "" : "root-token");
  const request = server.buildRequest(method, await sample(server));
  const mark = await server.call("Status.WriteMark", {});
  const send = async (isRepeat: boolean): Promise<unknown> => {
    const writeId = { ...mark, kind: "slot", writer: WRITER, sequence: 1, isRepeat };
    const options = { datacenter: "", token: server.token, writeId };
    return server.node.backend.call(method, { ...request, options } as never);
  };
  const listCommands = watchCommands(t, server.node);

  const lost = await send(false);
  assertSucceeded(lost);
  assert.deepEqual(listCommands(), [command], "the write's command must carry its ID");
  const repeated = await send(true);
  assert.deepEqual(listCommands(), [command], "the repeat must propose nothing");
  assert.deepEqual(omitUndefined(repeated), omitUndefined(lost));
}

/** Returns a function that lists the commands that were since proposed with the test's write ID. */
function watchCommands(t: TestContext, { raft }: RunningServer): () => unknown[] {
  const { mock } = t.mock.method(raft, "propose");
  return () =>
    mock.calls
      .map(({ arguments: [entry] }) => entry)
      .filter((entry) => readClaim(entry, skipStamp(entry))?.id.writer === WRITER)
      .map((entry) => readCommandType(entry));
}

function omitUndefined(response: unknown): unknown {
  const encode = (_: string, value: unknown) => (typeof value === "bigint" ? `${value}` : value);
  return JSON.parse(JSON.stringify({ response }, encode));
}
