// Premises of the READMEs' safety arguments that a cluster rarely depends on. Each test forces the
// order of events in which it does.
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { WireMessage } from "../../../../src/cluster/raft/core/index.ts";
import { getRaftTiming } from "../../../../src/cluster/raft/timing.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { voteRequest } from "./core/messages.ts";
import { ScriptedCore } from "./core/scripted-core.ts";
import { voters } from "./core/server.ts";
import { FakeDisk } from "./fakes.ts";
import { voter, World } from "./world.ts";

const NAMES = ["a", "b", "c"];
const HEARTBEAT = { kind: "heartbeat", term: 2, commit: 0, sent: 0, read: 0, silentMs: 0 };
const PRE_VOTE = { ...voteRequest(9, [100, 8]), pre: true };

/** Starts three servers, of which `a` leads. */
async function form(t: TestContext): Promise<World> {
  const world = await World.of(...NAMES);
  t.after(() => world.close());
  await transferTo(world, "a");
  return world;
}

async function transferTo(world: World, name: string): Promise<void> {
  await world.finish(world.node(await world.leader()).transferLeadership(asNodeId(name)));
  await world.clock.run(100);
}

function isolate(world: World, name: string): void {
  for (const other of NAMES) world.cut.add(`${name}>${other}`).add(`${other}>${name}`);
}

function findLastSent<K extends WireMessage["kind"]>(world: World, kind: K) {
  return world.sent
    .map(({ message }) => message as WireMessage)
    .findLast((message): message is WireMessage & { kind: K } => message.kind === kind);
}

/** Holds a disk's writes until the returned function is called. */
function holdWrites(disk: FakeDisk): () => void {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  disk.gate = () => released;
  return release;
}

describe("the lease that a follower grants", () => {
  it("ends before its withholding, despite two ticks of rounding and a 10% faster clock", () => {
    const timing = getRaftTiming(20);
    const follower = new ScriptedCore({ timing });
    follower.tick(timing.maxWithholdTicks);
    follower.receive("b", "heartbeat", HEARTBEAT);
    const response = follower.effects.find((effect) => effect.kind === "send")?.message;
    assert.ok(response?.kind === "heartbeat-ok");
    follower.tick(Math.ceil((response.leaseMs * 11) / 10 / timing.tickMs) + 2);
    assert.match(follower.receive("c", "vote-request", PRE_VOTE), /denial/);
  });
});

describe("a server without state", () => {
  /** Starts the server `a`, and returns the admission that its request deserves. */
  async function startEmpty(t: TestContext) {
    const world = new World();
    t.after(() => world.close());
    await world.start("a");
    world.inject("a", "b", HEARTBEAT);
    const { nonce } = findLastSent(world, "admission-request") ?? assert.fail();
    return { world, admission: { kind: "admission", term: 2, index: 5, nonce } };
  }

  it("ignores an admission that answers a request from before its loss", async (t) => {
    const { world, admission } = await startEmpty(t);
    world.inject("a", "b", { ...admission, nonce: "earlier" });
    assert.equal(world.node("a").status().term, 0);
    world.inject("a", "b", admission);
    assert.equal(world.node("a").status().term, 2);
  });

  it("withholds its vote for 2.5 s after its admission, even if it was idle before", async (t) => {
    const { world, admission } = await startEmpty(t);
    await world.clock.run(200);
    world.inject("a", "b", admission);
    for (const [waitMs, isGranted] of [
      [2_450, false],
      [100, true],
    ] as const) {
      await world.clock.run(waitMs);
      world.inject("a", "c", PRE_VOTE);
      assert.equal(findLastSent(world, "vote-response")?.granted, isGranted);
    }
  });

  it("does not accept the same admission again after a later loss", async (t) => {
    const { world, admission } = await startEmpty(t);
    world.inject("a", "b", admission);
    const configuration = voters("a", "b", "c");
    const entries = [1, 2, 3, 4, 5].map((index) =>
      index === 1
        ? { kind: "config", term: 2, index, configuration }
        : { kind: "noop", term: 2, index },
    );
    world.inject("a", "b", {
      kind: "append",
      term: 2,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
      entries,
    });
    assert.equal(world.node("a").status().lastLogIndex, 5);
    world.inject("a", "b", { ...HEARTBEAT, commit: 9 });
    assert.notEqual(findLastSent(world, "admission-request")?.nonce, admission.nonce);
    world.inject("a", "b", admission);
    assert.equal(world.node("a").fault?.kind, "damaged");
  });

  it("votes only in the first election of an epoch", async (t) => {
    const { world } = await startEmpty(t);
    world.inject("a", "c", PRE_VOTE);
    assert.equal(findLastSent(world, "vote-response"), undefined);
    world.inject("a", "c", { ...PRE_VOTE, isFirstElection: true });
    assert.equal(findLastSent(world, "vote-response")?.granted, true);
  });

  it("does not take a handoff to a voter with only the first entry for that election", async (t) => {
    const { world } = await startEmpty(t);
    world.inject("a", "c", { ...voteRequest(9, [1, 1], { force: true }), isFirstElection: true });
    await world.clock.run(50);
    assert.equal(world.node("a").status().term, 0);
  });
});

describe("a server that has found its disk to be an old copy", () => {
  async function startOutdated(t: TestContext) {
    const world = await form(t);
    isolate(world, "c");
    const { term, lastLogIndex, configuration } = world.node("c").status();
    const inject = (message: object): void =>
      world.inject("c", "a", { term, epoch: configuration.epoch, ...message });
    inject({ ...HEARTBEAT, term, commit: lastLogIndex + 1 });
    const { nonce } = findLastSent(world, "admission-request") ?? assert.fail();
    world.sent.length = 0;
    const listSent = () =>
      world.sent
        .filter(({ from }) => from === "c")
        .map(({ message }) => (message as WireMessage).kind);
    return { world, term, nonce, inject, listSent };
  }

  it("confirms no leadership, and answers no request of an earlier term", async (t) => {
    const { term, inject, listSent } = await startOutdated(t);
    inject({ ...HEARTBEAT, term, read: 1 });
    inject({ ...PRE_VOTE, term: term - 1 });
    assert.deepEqual(listSent(), ["admission-request"]);
  });

  it("keeps its request if a leader of an earlier term admits it", async (t) => {
    const { world, term, nonce, inject } = await startOutdated(t);
    inject({ kind: "admission", term: term - 1, index: 1, nonce });
    assert.equal(world.node("c").fault?.kind, "damaged");
    inject({ kind: "admission", index: 1, nonce });
    assert.equal(world.node("c").fault, undefined);
  });
});

describe("a new leader", () => {
  it("holds no lease until it has applied the entries of earlier terms", async (t) => {
    const world = await World.of("a");
    t.after(() => world.close());
    await world.finish(Promise.all(["x", "y", "z"].map((text) => world.propose("a", text))));
    world.kill("a");
    const node = await world.start("a");
    const leases: boolean[] = [];
    world.at("a").machine.onApply = () => {
      // The first command ends a time slice, so the leader renews its lease before the others.
      world.clock.freeze(10);
      leases.push(node.holdsLease());
      assert.ok(node.hasUnappliedEntries);
    };
    await world.until(() => node.holdsLease() && leases.length === 3);
    assert.deepEqual([leases, node.hasUnappliedEntries], [[false, false, false], false]);
  });
});

describe("a leader that is cut off", () => {
  it("reports no success for a membership change that its successor replaces", async (t) => {
    const world = await form(t);
    isolate(world, "a");
    const change = world.node("a").changeMembership({ kind: "remove", id: asNodeId("c") });
    const outcome = change.catch(({ code }) => code);
    await world.until(() => ["b", "c"].some((name) => world.node(name).status().role === "leader"));
    world.cut.clear();
    assert.equal(await world.finish(outcome), "leadership-lost");
  });

  it("fails its waiting reads and writes when it closes", async (t) => {
    const world = await form(t);
    isolate(world, "a");
    const requests = [world.node("a").readBarrier(), world.propose("a", "appended")];
    await world.clock.run(20);
    requests.push(world.propose("a", "queued"));
    const codes = Promise.all(requests.map((request) => request.catch(({ code }) => code)));
    await world.finish(Promise.resolve(world.node("a")[Symbol.asyncDispose]()));
    assert.deepEqual((await world.finish(codes)).slice(1), ["leadership-lost", "unavailable"]);
  });
});

describe("a server's own snapshot", () => {
  it("is stored only after its entries", async (t) => {
    const world = await form(t);
    const { disk, machine } = world.at("b");
    const release = holdWrites(disk);
    await world.finish(world.propose("a", "held"));
    await world.finish(world.node("a").transferLeadership(asNodeId("c")));
    await world.until(() => machine.list.includes("held"));
    const snapshot = world.node("b").snapshotNow();
    await world.clock.run(20);
    assert.equal(disk.snapshots.length, 0);
    release();
    await world.finish(snapshot);
  });

  it("keeps the ends of earlier terms, and the index of a copied snapshot", async (t) => {
    const world = await form(t);
    for (const name of NAMES) world.kill(name);
    for (const name of ["a", "b"]) await world.start(name, { tailEntries: 0 });
    const leader = await world.leader();
    const save = async (name: string) => {
      await world.finish(world.propose(leader, "entry"));
      await world.clock.run(200);
      return world.finish(world.node(name).snapshotNow());
    };
    const copied = await save(leader);
    await world.start("c");
    await world.until(() => world.at("c").machine.restores === 1);
    const own = await save("c");
    assert.equal(own.copiedAt, copied.index);
    assert.deepEqual(own.termEnds?.slice(0, -1), copied.termEnds?.slice(0, -1));
    assert.ok((own.termEnds?.length ?? 0) > 1);
  });

  it("leaves the backup exactly the applied entries that follow it", async (t) => {
    const world = new World();
    t.after(() => world.close());
    const node = await world.start("a", { tailEntries: 0 });
    await world.finish(node.bootstrap([voter("a")]));
    await world.leader();
    const { index } = await world.finish(node.snapshotNow());
    await world.finish(world.propose("a", "later"));
    const listAfter = (after: number) => node.listAppliedAfter(after)?.map((entry) => entry.index);
    assert.deepEqual([index - 1, index, index + 1].map(listAfter), [undefined, [index + 1], []]);
  });
});

describe("a candidate", () => {
  it("announces a first election only while its log has no later entry", async (t) => {
    const world = await form(t);
    for (const name of NAMES) world.kill(name);
    for (const name of NAMES) await world.recover(name, NAMES);
    const first = await world.leader();
    assert.equal(findLastSent(world, "vote-request")?.isFirstElection, true);
    await transferTo(world, first === "a" ? "b" : "a");
    assert.equal(findLastSent(world, "vote-request")?.isFirstElection, false);
  });
});

describe("a leader that has admitted a server", () => {
  /** Asks twice in the name of `c`, which is down, and returns the last admission. */
  async function requestAdmission(world: World, nonce: string) {
    const { epoch } = world.node("a").status().configuration;
    for (let attempt = 0; attempt < 2; attempt++) {
      world.inject("a", "c", { kind: "admission-request", term: 0, epoch, nonce });
      await world.clock.run(50);
    }
    return findLastSent(world, "admission") ?? assert.fail();
  }

  it("appends a new floor after the server's next loss", async (t) => {
    const world = await form(t);
    world.kill("c");
    const { index } = await requestAdmission(world, "first");
    const second = await requestAdmission(world, "second");
    assert.deepEqual([second.nonce, second.index], ["second", index + 1]);
  });

  it("appends a new floor if the request arrives again in a later term", async (t) => {
    const world = await form(t);
    world.kill("c");
    const { term } = await requestAdmission(world, "first");
    for (const name of ["b", "a"]) await transferTo(world, name);
    assert.equal((await requestAdmission(world, "first")).term, term + 2);
  });
});

describe("a server that a recovery pauses", () => {
  it("finishes its running write first, and does not acknowledge it", async (t) => {
    const world = await form(t);
    const { disk } = world.at("b");
    const release = holdWrites(disk);
    await world.finish(world.propose("a", "held"));
    const lastEntryAtPause = world
      .node("b")
      .pause()
      .then(() => disk.entries.at(-1));
    world.sent.length = 0;
    await world.clock.run(20);
    release();
    assert.equal((await world.finish(lastEntryAtPause))?.kind, "command");
    assert.deepEqual(
      world.sent.filter(({ from }) => from === "b"),
      [],
    );
  });

  it("appends no proposal that was still queued, if it leads", async (t) => {
    const world = await form(t);
    const outcome = world.propose("a", "queued").catch(({ code }) => code);
    await world.finish(world.node("a").pause());
    assert.equal(await world.finish(outcome), "unavailable");
    assert.equal(world.at("a").disk.entries.at(-1)?.kind, "noop");
  });

  it("stores no entry that the others commit afterward", async (t) => {
    const world = await form(t);
    await world.finish(world.node("b").pause());
    await world.finish(world.propose("a", "later"));
    assert.equal(world.at("b").disk.entries.at(-1)?.kind, "noop");
  });
});

describe("the rewrite of a damaged log", () => {
  it("waits for the running write, and contains its entries", async (t) => {
    const world = new World();
    t.after(() => world.close());
    const disk = new FakeDisk();
    let rewritten: readonly unknown[] | undefined;
    const node = await world.start("a", {
      storage: {
        ...disk.open(),
        scrubber: {
          checkLog: async () => (rewritten === undefined ? "a bad block" : undefined),
          rewriteLog: async ({ compactedTo, entries }) => {
            assert.equal(compactedTo + 1, entries[0]?.index);
            rewritten = entries;
          },
          repairOtherFiles: async () => [],
          onDamage: () => {},
        },
      },
    });
    await world.finish(node.bootstrap([voter("a")]));
    await world.leader();
    const release = holdWrites(disk);
    const write = world.propose("a", "held");
    await world.clock.run(20);
    const repair = node.checkStorage();
    await world.clock.run(20);
    const hasWaited = rewritten === undefined;
    release();
    await world.finish(Promise.all([write, repair]));
    assert.deepEqual([hasWaited, rewritten], [true, disk.entries]);
  });

  for (const [files, log, others] of [
    ["log", "a bad block", []],
    ["snapshot", undefined, ["a bad snapshot"]],
  ] as const)
    it(`reports no repair if the ${files} is still damaged afterward`, async (t) => {
      const world = new World();
      t.after(() => world.close());
      const scrubber = {
        checkLog: async () => log,
        rewriteLog: async () => {},
        repairOtherFiles: async () => others,
        onDamage: () => {},
      };
      const node = await world.start("a", { storage: { ...new FakeDisk().open(), scrubber } });
      await assert.rejects(world.finish(node.checkStorage()), { code: "corrupt" });
      assert.equal(node.lastRepair, undefined);
    });
});
