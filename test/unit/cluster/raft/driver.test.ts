import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_ENTRY_BYTES } from "../../../../src/cluster/raft/limits.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { hasErrorCode, startSingleServer, startThreeServers } from "./groups.ts";

describe("startRaft, proposals", () => {
  it("applies proposals in the same order on all three servers", async () => {
    const { world, leader } = await startThreeServers();
    const results = await world.finish(
      Promise.all(["x", "y", "z"].map((text) => world.propose(leader, text))),
    );
    await world.clock.run(20);
    assert.deepEqual(results, [1, 2, 3]);
    for (const name of ["a", "b", "c"])
      assert.deepEqual(world.at(name).machine.list, ["x", "y", "z"]);
  });

  it("batches one tick's proposals into one write and one message per peer", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.clock.run(20);
    const writes = world.at(leader).disk.writes.length;
    world.sent.length = 0;
    await world.finish(
      Promise.all(Array.from({ length: 50 }, (_, at) => world.propose(leader, `${at}`))),
    );
    assert.equal(world.at(leader).disk.writes.length, writes + 1);
    const appends = world.sent.filter(
      ({ message }) => (message as { kind: string }).kind === "append",
    );
    assert.deepEqual(appends.map(({ to }) => to).sort(), others);
  });

  it("batches the proposals that arrive during a disk write, and notifies the state machine once per batch", async () => {
    const world = await startSingleServer();
    const { disk, machine } = world.at("a");
    let open = (): void => {};
    disk.gate = () =>
      new Promise((resolve) => {
        open = resolve;
      });
    const first = world.propose("a", "first");
    await world.clock.settle();
    const rest = Promise.all(["b", "c", "d"].map((text) => world.propose("a", text)));
    await world.clock.settle();
    const writes = disk.writes.length;
    const turns = machine.turns.length;
    disk.gate = () => Promise.resolve();
    open();
    await world.finish(Promise.all([first, rest]));
    assert.equal(disk.writes.length, writes + 2);
    assert.equal(machine.turns.length, turns + 2);
  });

  it("persists applied entries before closing, even with a slow disk", async () => {
    const { world, leader, others } = await startThreeServers();
    const [slow = ""] = others;
    const { disk, machine } = world.at(slow);
    let open = (): void => {};
    disk.gate = () =>
      new Promise((resolve) => {
        open = resolve;
      });
    for (const text of ["x", "y"]) await world.finish(world.propose(leader, text));
    await world.clock.run(200);
    assert.deepEqual(machine.list, ["x", "y"]);
    const closing = Promise.resolve(world.node(slow)[Symbol.asyncDispose]());
    disk.gate = () => Promise.resolve();
    open();
    await world.finish(closing);
    assert.equal(
      disk.writes.flatMap(({ entries }) => entries).at(-1)?.index,
      world.node(leader).status().lastLogIndex,
    );
  });

  it("closes while it writes a snapshot that is ahead of its stored log", async (t) => {
    const { world, leader, others } = await startThreeServers();
    const [slow = ""] = others;
    const { disk, machine } = world.at(slow);
    let open = (): void => {};
    disk.gate = () =>
      new Promise((resolve) => {
        open = resolve;
      });
    await world.finish(world.propose(leader, "x"));
    await world.until(() => machine.list.length === 1);
    const node = world.node(slow);
    const view = machine.snapshot();
    function* chunks() {
      yield* view.chunks();
      void node[Symbol.asyncDispose]();
      disk.gate = () => Promise.resolve();
      open();
    }
    t.mock.method(machine, "snapshot", () => ({ ...view, chunks }));
    await assert.rejects(world.finish(node.snapshotNow()), hasErrorCode("unavailable"));
    await world.finish(Promise.resolve(node[Symbol.asyncDispose]()));
  });

  it("does not resolve a proposal before a quorum has persisted it", async () => {
    const { world, leader, others } = await startThreeServers();
    for (const name of others) world.at(name).disk.hold();
    let resolved = false;
    world.propose(leader, "x").then(
      () => {
        resolved = true;
      },
      () => {},
    );
    await world.clock.run(200);
    assert.equal(resolved, false);
    assert.deepEqual(world.at(leader).machine.list, []);
  });

  it("rejects proposals and reads on a follower with not-leader", async () => {
    const { world, others } = await startThreeServers();
    await assert.rejects(world.propose(others[0] ?? "", "x"), hasErrorCode("not-leader"));
    await assert.rejects(world.node(others[0] ?? "").readBarrier(), hasErrorCode("not-leader"));
  });

  it("rejects in-flight proposals with leadership-lost after stepping down", async () => {
    const { world, leader, others } = await startThreeServers();
    for (const name of others) world.cut.add(`${leader}>${name}`).add(`${name}>${leader}`);
    const lost = world.propose(leader, "x");
    const read = world.node(leader).readBarrier();
    lost.catch(() => {});
    read.catch(() => {});
    await world.clock.run(1500);
    await assert.rejects(lost, hasErrorCode("leadership-lost"));
    await assert.rejects(read, hasErrorCode("not-leader"));
    world.cut.clear();
    const next = await world.leader();
    assert.deepEqual(world.at(next).machine.list, []);
  });

  it("rejects with unavailable when the proposal queue is full", async () => {
    const world = await startSingleServer();
    world.at("a").disk.hold();
    const waiting = Array.from({ length: 16_384 }, () => world.propose("a", "x"));
    for (const each of waiting) each.catch(() => {});
    await assert.rejects(world.propose("a", "one too many"), hasErrorCode("unavailable"));
  });

  it("rejects an oversized entry with too-large and accepts the next one", async () => {
    const world = await startSingleServer();
    const raft = world.node("a");
    await assert.rejects(
      raft.propose(new Uint8Array(MAX_ENTRY_BYTES + 1)),
      hasErrorCode("too-large"),
    );
    assert.equal(await world.finish(world.propose("a", "next")), 1);
  });

  it("applies entries in time slices", async () => {
    const world = await startSingleServer();
    const { machine } = world.at("a");
    machine.onApply = () => world.clock.freeze(0.5);
    const turns = machine.turns.length;
    await world.finish(
      Promise.all(Array.from({ length: 200 }, (_, at) => world.propose("a", `${at}`))),
    );
    assert.ok(machine.turns.length - turns >= 6, `${machine.turns.length - turns} slices`);
  });
});

describe("startRaft, reads and waits", () => {
  it("a read barrier resolves with the commit index after quorum confirmation (thesis §6.4)", async () => {
    const { world, leader } = await startThreeServers();
    await world.finish(world.propose(leader, "x"));
    const index = await world.finish(world.node(leader).readBarrier());
    assert.equal(index, world.node(leader).status().commitIndex);
  });

  it("read barriers from one tick share one heartbeat round", async () => {
    const { world, leader } = await startThreeServers();
    await world.clock.run(20);
    world.sent.length = 0;
    const all = Promise.all(Array.from({ length: 20 }, () => world.node(leader).readBarrier()));
    await world.clock.settle();
    assert.equal(world.sent.filter(({ from }) => from === leader).length, 2);
    await world.finish(all);
  });

  it("holds the lease while peers respond and loses it during an event-loop stall", async () => {
    const { world, leader } = await startThreeServers();
    await world.clock.run(100);
    assert.equal(world.node(leader).holdsLease(), true);
    world.clock.freeze(250);
    assert.equal(world.node(leader).holdsLease(), false);
  });

  it("waits for an index to be applied, or times out", async () => {
    const { world, leader, others } = await startThreeServers();
    const follower = world.node(others[0] ?? "");
    const next = asLogIndex(follower.status().lastLogIndex + 1);
    const waiting = follower.waitApplied(next, 5000);
    const late = follower.waitApplied(asLogIndex(next + 100), 50);
    late.catch(() => {});
    await world.finish(world.propose(leader, "x"));
    await world.finish(waiting);
    await world.clock.run(100);
    await assert.rejects(late, hasErrorCode("timeout"));
  });

  it("reports role, leader, indexes, last contact and peers in its status", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.finish(world.propose(leader, "x"));
    await world.clock.run(60);
    const status = world.node(leader).status();
    assert.deepEqual(
      [status.role, status.leader, status.lastContactMs],
      ["leader", { id: leader, address: `${leader}:8300` }, 0],
    );
    assert.equal(status.appliedIndex, status.commitIndex);
    assert.deepEqual(
      status.peers.map((peer) => [peer.id, peer.state, peer.matchIndex]),
      others.map((name) => [name, "replicate", status.lastLogIndex]),
    );
    assert.ok(
      status.peers.every((peer) => peer.lastContactMs !== undefined && peer.lastContactMs <= 60),
    );
    const other = world.node(others[0] ?? "").status();
    assert.ok(other.lastContactMs !== undefined && other.lastContactMs <= 60);
    assert.deepEqual([other.role, other.peers], ["follower", []]);
  });
});

describe("startRaft, failures", () => {
  it("quickly elects a new leader after a crash without losing committed entries", async () => {
    const { world, leader } = await startThreeServers();
    await world.finish(world.propose(leader, "x"));
    const before = world.clock.now();
    world.kill(leader);
    const next = await world.leader();
    assert.ok(world.clock.now() - before <= 450, `${world.clock.now() - before} ms`);
    assert.equal(await world.finish(world.propose(next, "y")), 2);
  });

  it("a killed server restarts from disk and catches up", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.finish(world.propose(leader, "x"));
    const [dead = ""] = others;
    world.kill(dead);
    await world.finish(world.propose(leader, "y"));
    await world.start(dead);
    await world.until(() => world.at(dead).machine.list.length === 2);
    assert.deepEqual(world.at(dead).machine.list, ["x", "y"]);
  });

  it("a leader steps down after a failed write, rejects calls as unavailable and reports the failure once", async () => {
    const { world, leader, others } = await startThreeServers();
    world.at(leader).disk.gate = () =>
      Promise.reject(new KvorumError("disk", "no space left on device"));
    const doomed = world.propose(leader, "x");
    doomed.catch(() => {});
    await world.until(() => world.at(leader).failures.length > 0);
    await assert.rejects(doomed, hasErrorCode("leadership-lost"));
    await assert.rejects(world.propose(leader, "y"), hasErrorCode("unavailable"));
    await assert.rejects(world.node(leader).readBarrier(), hasErrorCode("unavailable"));
    assert.equal(world.node(leader).holdsLease(), false);
    await world.until(
      () => others.some((name) => world.node(name).status().role === "leader"),
      200,
    );
    await world.clock.run(500);
    assert.equal(world.at(leader).failures.length, 1);
  });

  it("a leader with a stalled disk transfers leadership without losing the pending write", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.clock.run(60);
    world.at(leader).disk.hold();
    assert.equal(
      await world.finish(world.propose(leader, "x")),
      1,
      "two other disks are a majority",
    );
    await world.until(
      () => others.some((name) => world.node(name).status().role === "leader"),
      5_000,
    );
    assert.ok(world.at(leader).metrics.values.get("raft.stalls"));
  });

  it("a stalled server processes pending messages before starting an election", async () => {
    const { world, leader, others } = await startThreeServers();
    const { term } = world.node(leader).status();
    await world.clock.run(100);
    world.clock.freeze(5000);
    await world.clock.run(300);
    // All three servers stalled, as on a suspended laptop. Leadership either stayed the same or was
    // transferred once.
    const candidates = others.map(
      (name) => world.at(name).metrics.values.get("raft.state.precandidate") ?? 0,
    );
    assert.ok(
      candidates.every((count) => count <= 1),
      `${candidates}`,
    );
    assert.ok((await world.leader()) !== "" && world.node(leader).status().term <= term + 1);
  });

  it("ignores invalid messages and keeps running", async () => {
    const { world, leader } = await startThreeServers();
    world.inject(leader, "b", { kind: "append", term: -1 });
    world.inject(leader, "b", "rubbish");
    assert.equal(await world.finish(world.propose(leader, "x")), 1);
  });

  it("closing rejects waiting calls and hands off leadership", async () => {
    const { world, leader, others } = await startThreeServers();
    await world.clock.run(60);
    const wait = world.node(leader).waitApplied(asLogIndex(10_000), 60_000);
    wait.catch(() => {});
    await world.node(leader)[Symbol.asyncDispose]();
    await assert.rejects(wait, hasErrorCode("unavailable"));
    await assert.rejects(world.propose(leader, "x"), hasErrorCode("unavailable"));
    await world.until(
      () => others.some((name) => world.node(name).status().role === "leader"),
      100,
    );
  });
});

describe("a server with committed entries that an old disk has made the others lose", () => {
  for (const [end, writes] of [
    ["a crash", ["x", "y"]],
    ["a stop", ["x"]],
  ] as const)
    it(`keeps them after ${end}`, async () => {
      const { world, leader, others } = await startThreeServers();
      const [reverted = "", behind = ""] = others;
      await world.clock.run(200);
      world.kill(behind);
      const { entries, commitIndex } = world.at(reverted).disk;
      const oldDisk = { entries: [...entries], commitIndex };
      for (const text of writes) await world.finish(world.propose(leader, text));
      world.kill(reverted);
      if (end === "a stop") await world.node(leader)[Symbol.asyncDispose]();
      world.kill(leader);
      // A heartbeat that is still in flight would reveal the old disk.
      await world.clock.run(100);
      const onlyCopy = [...world.at(leader).disk.entries];
      Object.assign(world.at(reverted).disk, oldDisk);
      for (const name of others) await world.start(name);
      await world.leader();
      await world.start(leader);
      await world.until(() => world.node(leader).fault?.kind === "replaced");
      assert.deepEqual(world.at(leader).disk.entries, onlyCopy);
    });
});
