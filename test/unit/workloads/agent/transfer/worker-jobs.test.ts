import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import {
  dialLink,
  type LinkEndpoint,
  type Tree,
  TreePacker,
} from "../../../../../src/workloads/agent/archive/index.ts";
import {
  type WorkerEvent,
  type WorkerJob,
  WorkerJobRunner,
} from "../../../../../src/workloads/agent/transfer/worker-jobs.ts";
import { until } from "../../../../support/until.ts";
import {
  describeTree,
  describeWithGnuTools,
  runIn,
  Scratch,
  toChunks,
} from "../archive/support.ts";

/** Runs a job in this process. */
class Job {
  readonly #events: WorkerEvent[] = [];
  readonly result: Promise<WorkerEvent | undefined>;

  constructor(nodeName: string, tree: Tree, job: WorkerJob) {
    const listen = { host: "127.0.0.1", key: "ab".repeat(32) };
    const emit = (event: WorkerEvent): void => void this.#events.push(event);
    const request = { job, nodeName, listen, idOffset: tree.idOffset };
    const runner = new WorkerJobRunner(request, { tree, clock: realClock, emit });
    this.result = runner.run().then(() => this.#events.at(-1));
  }

  get dataId(): string | undefined {
    return this.#events.find((each) => each.dataId)?.dataId;
  }

  async getEndpoint(): Promise<LinkEndpoint> {
    const find = (): LinkEndpoint | undefined =>
      this.#events.find((each) => each.endpoint)?.endpoint;
    await until("the job listens", () => find() !== undefined);
    return find() ?? assert.fail();
  }
}

describeWithGnuTools("a volume worker", { concurrency: true }, () => {
  it("copies a volume to the peer that knows the key, and to no other", async () => {
    using scratch = new Scratch();
    const [source, target] = [scratch.createSample(), scratch.createTree("target")];
    const sender = new Job("a", source, { kind: "send", isCopy: true });
    const from = await sender.getEndpoint();
    await assert.rejects(dialLink({ ...from, key: "cd".repeat(32) }), /cannot connect/);
    const receiver = new Job("b", target, { kind: "copy", from });
    for (const { result } of [sender, receiver]) assert.deepEqual((await result)?.warnings, []);
    assert.equal(describeTree(target), describeTree(source));
  });

  it("fails on both sides if the copy differs from the original", async () => {
    using scratch = new Scratch();
    const sender = new Job("a", scratch.createTree("source"), { kind: "send", isCopy: true });
    const target = scratch.createTree("target", "touch extra");
    const receiver = new Job("b", target, { kind: "copy", from: await sender.getEndpoint() });
    for (const { result } of [sender, receiver])
      assert.equal((await result)?.error, "b: the copy differs from the original");
  });

  it("warns of an archive without files [slow]", async () => {
    using scratch = new Scratch();
    const tree = scratch.createTree("tree", "touch old");
    const job = new Job("a", tree, { kind: "stage", id: "1", keepsSetuid: false });
    using link = await dialLink(await job.getEndpoint());
    await link.sendArchive(toChunks(runIn(scratch.createTree("empty"), "tar c .")));
    assert.match((await job.result)?.warnings?.join() ?? "", /has no files/);
  });

  it("refuses the output of a failed tar, and keeps the files", async () => {
    using scratch = new Scratch();
    const tree = scratch.createTree("tree", "touch old");
    const job = new Job("a", tree, { kind: "stage", id: "1", keepsSetuid: false });
    using link = await dialLink(await job.getEndpoint());
    const output = runIn(tree, "tar c missing 2> /dev/null || true");
    await assert.rejects(link.sendArchive(toChunks(output)), /no entries/);
    assert.match((await job.result)?.error ?? "", /no entries/);
    assert.equal(runIn(tree, "ls -A").toString(), "old\n");
  });

  it("stages nothing if the sender disconnects, even after a whole archive", async () => {
    using scratch = new Scratch();
    const tree = scratch.createTree("tree", "touch old");
    const job = new Job("a", tree, { kind: "stage", id: "1", keepsSetuid: false });
    const failing = async function* (): AsyncGenerator<Uint8Array> {
      yield* toChunks(runIn(scratch.createTree("source", "touch new"), "tar c ."));
      throw new Error("the client left");
    };
    {
      using link = await dialLink(await job.getEndpoint());
      await assert.rejects(link.sendArchive(failing()), /the client left/);
    }
    assert.match((await job.result)?.error ?? "", /connection broke/);
    assert.deepEqual(readdirSync(tree.root), ["old"]);
  });
});

describeWithGnuTools("a volume's data ID", { concurrency: true }, () => {
  async function identify(tree: Tree, newId: string): Promise<string | undefined> {
    const job = new Job("a", tree, { kind: "identify", newId });
    assert.deepEqual((await job.result)?.warnings, []);
    return job.dataId;
  }

  async function move(source: Tree, target: Tree): Promise<void> {
    const sender = new Job("a", source, { kind: "send", isCopy: true });
    const receiver = new Job("b", target, { kind: "copy", from: await sender.getEndpoint() });
    for (const { result } of [sender, receiver]) assert.deepEqual((await result)?.warnings, []);
  }

  async function stage(source: Tree, target: Tree): Promise<void> {
    const job = new Job("a", target, { kind: "stage", id: "import", keepsSetuid: true });
    using link = await dialLink(await job.getEndpoint());
    await link.sendArchive(new TreePacker(source).pack({ isMarked: true }));
    assert.deepEqual((await job.result)?.warnings, []);
  }

  it("survives writes and a move", async () => {
    using scratch = new Scratch();
    const [source, target] = [scratch.createTree("source"), scratch.createTree("target")];
    assert.equal(await identify(source, "first"), "first");
    runIn(source, "touch new; chmod 700 .");
    await move(source, target);
    assert.equal(await identify(target, "second"), "first");
  });

  for (const hasId of [true, false])
    it(`is replaced when an archive ${hasId ? "with" : "without"} one is committed`, async () => {
      using scratch = new Scratch();
      const [source, target] = [scratch.createTree("source", "touch a"), scratch.createTree("b")];
      if (hasId) await identify(source, "saved");
      await identify(target, "current");
      await stage(source, target);
      assert.equal(await identify(target, "unused"), "current");
      await new Job("a", target, { kind: "commit", id: "import" }).result;
      assert.equal(await identify(target, "unused"), "import");
    });

  it("tells a repeated commit from one on the mount point of a missing disk", async () => {
    using scratch = new Scratch();
    const [disk, mountPoint] = [scratch.createTree("disk"), scratch.createTree("mount-point")];
    const commit = (tree: Tree) => new Job("a", tree, { kind: "commit", id: "import" }).result;
    await stage(scratch.createTree("source", "touch a"), disk);
    for (const _attempt of ["first", "repeated"]) {
      assert.match((await commit(mountPoint))?.error ?? "", /not in the volume. Mount its disk/);
      assert.deepEqual((await commit(disk))?.warnings, []);
      assert.deepEqual(readdirSync(disk.root), ["a"]);
    }
  });

  it("fails no job on a file system without extended attributes", async () => {
    using scratch = new Scratch();
    const source = scratch.createTree("source");
    const writeXattr = (): never => {
      throw Object.assign(new Error("setxattr failed"), { code: "ENOTSUP" });
    };
    const calls = { ...(source.calls ?? assert.fail()), writeXattr };
    const target = { ...scratch.createTree("target"), calls };
    await identify(source, "first");
    await move(source, target);
    assert.equal(await identify(target, "second"), undefined);
  });

  for (const hasAttributes of [true, false])
    it(`proves which files were restored, ${hasAttributes ? "with" : "without"} attributes`, async () => {
      using scratch = new Scratch();
      const source = scratch.createTree("source", "touch a");
      const target = { ...scratch.createTree("b"), ...(!hasAttributes && { calls: undefined }) };
      const verify = async (tree: Tree): Promise<string | undefined> => {
        const job = new Job("a", tree, { kind: "verify", dataId: "import" });
        return job.result.then(() => job.dataId);
      };
      await stage(source, target);
      assert.equal(await verify(target), undefined);
      await new Job("a", target, { kind: "commit", id: "import", marks: true }).result;
      assert.deepEqual([await verify(target), await verify(source)], ["import", undefined]);
      await identify(target, "unused");
      assert.deepEqual(readdirSync(target.root), ["a"]);
    });
});
