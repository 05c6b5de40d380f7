import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ENGINE_VOLUME_LABELS, type TransferJob } from "../../../../../src/model/workload/index.ts";
import {
  type ActionContext,
  removePendingCopy,
  TransferActionRunner,
} from "../../../../../src/workloads/agent/transfer/actions.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

const TRANSFER_LABEL = "io.kvorum.volume.transfer";
const OWN_LABELS = { [TRANSFER_LABEL]: "t1" };
const RECORD = {
  transferId: "t1",
  volumeId: "v1",
  generation: 3,
  localName: "data",
  isComplete: false,
};
const COPY_STEPS = [
  "record incomplete copy 3",
  "create generation 3",
  "copy",
  "record complete copy 3",
];

interface NodeState {
  /** The labels of the engine's volume, if it exists. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly record?: typeof RECORD;
  /** The nodes that have a stale copy. The node under test is `n1`. */
  readonly staleOn?: readonly string[];
  readonly target?: string;
  readonly hostPath?: string;
  readonly isEmpty?: boolean;
  readonly dataError?: Error;
  /** The name of a running container that mounts the volume. */
  readonly user?: string;
}

function createNode({ labels, record, isEmpty, dataError, user }: NodeState) {
  const steps: string[] = [];
  // A worker from before the agent restarted may still be writing to the volume.
  let hasOldWorker = true;
  const context = {
    nodeId: "n1",
    clock: new ManualClock(),
    findMissingData: async () => dataError,
    volumes: {
      getLabels: async () => labels,
      findRunningUser: async () => user,
      removeWorkers: async (name: string) => {
        if (name === "data") hasOldWorker = false;
      },
      remove: async () => steps.push("remove"),
      create: async (_name: string, created: Record<string, string>) =>
        steps.push(`create generation ${created[ENGINE_VOLUME_LABELS.generation]}`),
      run: async (...[, job, , onProgress]: Parameters<ActionContext["volumes"]["run"]>) => {
        assert.equal(hasOldWorker, false);
        steps.push(job.kind === "send" && job.isCopy ? "send a copy" : job.kind);
        onProgress?.({ isEmpty: isEmpty === true });
      },
    },
    copies: {
      get: () => record,
      put: async ({ isComplete, generation }: typeof RECORD) =>
        steps.push(`record ${isComplete ? "complete" : "incomplete"} copy ${generation}`),
      delete: async () => steps.push("delete record"),
    },
  };
  return { steps, context: context as unknown as ActionContext };
}

/** Runs a job of transfer `t1`, and returns the steps that the node took. */
async function run(action: TransferJob["action"], state: NodeState): Promise<string[]> {
  const { steps, context } = createNode(state);
  const staleCopies = state.staleOn?.map((nodeId) => ({ nodeId }));
  const spec = { Name: "data", LocalName: "data", Labels: {}, HostPath: state.hostPath };
  const volume = { id: "v1", generation: 2, spec, staleCopies };
  const kind = action === "stage" || action === "discard" ? "import" : "move";
  const target = { nodeId: state.target ?? "n1" };
  const transfer = { id: "t1", kind, stopsTasks: true, target };
  const job = { action, volume, transfer, from: {} } as unknown as TransferJob;
  // With an aborted signal, the job fails at once instead of waiting for a container to stop.
  await new TransferActionRunner(context, job, AbortSignal.abort(), () => {}).run();
  return steps;
}

describe("a node's job in a volume transfer", () => {
  it("records a copy as complete only after it has arrived", async () => {
    assert.deepEqual(await run("copy", {}), COPY_STEPS);
  });

  it("replaces an incomplete or stale copy", async () => {
    for (const state of [
      { labels: OWN_LABELS, record: RECORD },
      { labels: {}, staleOn: ["n3", "n1"] },
    ])
      assert.deepEqual(await run("copy", state), ["remove", ...COPY_STEPS]);
  });

  it("keeps a finished copy when the job is repeated", async () => {
    assert.deepEqual(await run("copy", { labels: OWN_LABELS }), []);
    const record = { ...RECORD, isComplete: true };
    assert.deepEqual(await run("copy", { labels: OWN_LABELS, record }), []);
  });

  const conflicts: Record<string, NodeState> = {
    "has taken the name of an incomplete copy": { labels: {}, record: RECORD },
    "is stale only on another node": { labels: {}, staleOn: ["n3"] },
    "has another ID": { labels: { [ENGINE_VOLUME_LABELS.id]: "v2" }, staleOn: ["n1"] },
    "has a later generation": {
      labels: { [ENGINE_VOLUME_LABELS.generation]: "3" },
      staleOn: ["n1"],
    },
  };
  for (const [name, state] of Object.entries(conflicts))
    it(`refuses to overwrite a volume that ${name}`, async () => {
      await assert.rejects(run("copy", state), { code: "conflict" });
      await assert.rejects(run("stage", state), { code: "conflict" });
    });

  it("sends a volume only if it has its data", async () => {
    assert.deepEqual(await run("send", { labels: {}, target: "n2" }), ["send a copy"]);
    const dataError = new Error("The disk is not mounted");
    await assert.rejects(run("send", { labels: {}, dataError }), dataError);
  });

  it("neither sends nor stages a volume that a container uses", async () => {
    const state = { labels: OWN_LABELS, user: "legacy" };
    await assert.rejects(run("send", state), /legacy/);
    await assert.rejects(run("stage", state), /legacy/);
  });

  it("removes a volume only if the failed import created it and left it empty", async () => {
    assert.deepEqual(await run("discard", { labels: OWN_LABELS, isEmpty: true }), [
      "discard",
      "remove",
    ]);
    assert.deepEqual(await run("discard", { labels: OWN_LABELS }), ["discard"]);
    assert.deepEqual(await run("discard", { labels: {}, isEmpty: true }), ["discard"]);
  });

  it("removes the copy of a failed move unless another volume has taken its name", async () => {
    const [own, other] = [createNode({ labels: OWN_LABELS }), createNode({ labels: {} })];
    for (const { context } of [own, other]) await removePendingCopy(context, RECORD);
    assert.deepEqual(own.steps, ["remove", "delete record"]);
    assert.deepEqual(other.steps, ["delete record"]);
  });

  it("fails if the source of a move or a host directory is missing", async () => {
    await assert.rejects(run("prepare", { target: "n2" }), { code: "not-found" });
    await assert.rejects(run("stage", { hostPath: "/srv/db" }), { code: "not-found" });
  });
});
