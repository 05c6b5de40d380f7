// Premises of the READMEs' safety arguments that a cluster rarely depends on. Each test forces the
// order of events in which it does.
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { WireMessage } from "../../../../src/cluster/raft/core/index.ts";
import { getRaftTiming } from "../../../../src/cluster/raft/timing.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { voteRequest } from "./core/messages.ts";
import { ScriptedCore } from "./core/scripted-core.ts";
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

describe("a follower that a recovery pauses", () => {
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
          rewriteLog: async ({ entries }) => {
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
});
