import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftStorage } from "../../../../src/cluster/raft/index.ts";
import { asNodeId } from "../../../../src/lib/util/ids.ts";
import { FakeDisk } from "./fakes.ts";
import { voter, World } from "./world.ts";

const NAMES = ["a", "b", "c"];

/** Returns three servers of which `a` leads, and which all have the command "first". */
async function form(): Promise<World> {
  const world = await World.of(...NAMES);
  await world.finish(world.propose(await world.leader(), "first"));
  await world.finish(world.node(await world.leader()).transferLeadership(asNodeId("a")));
  await world.clock.run(500);
  return world;
}

function isolate(world: World, name: string): void {
  for (const other of NAMES) world.cut.add(`${name}>${other}`).add(`${other}>${name}`);
}

function listLeaders(world: World): string[] {
  return NAMES.filter((name) => world.at(name).node?.status().role === "leader");
}

function untilAllHave(world: World, commands: readonly string[]): Promise<void> {
  return world.until(() =>
    NAMES.every((name) => world.at(name).machine.list.join() === commands.join()),
  );
}

function damage(
  world: World,
  name: string,
  epoch?: string,
  replacedBy?: "recovery",
): { storage: RaftStorage } {
  world.setDisk(name, new FakeDisk());
  const storage = world.at(name).disk.open();
  const load = async () => ({
    ...(await storage.log.load()),
    damage: { description: "bad", epoch, replacedBy },
  });
  return { storage: { ...storage, log: { ...storage.log, load } } };
}

describe("Raft's epochs", () => {
  it("lets no leader refill a server whose files may have writes that the cluster lacks", async () => {
    const world = await form();
    world.kill("c");
    await world.start("c", damage(world, "c", undefined, "recovery"));
    await world.clock.run(1_000);
    assert.deepEqual([world.node("c").fault?.kind, world.at("c").disk.writes], ["replaced", []]);
  });

  it("stops the old majority when it meets the server that was recovered without it", async () => {
    const world = await form();
    for (const name of NAMES) world.kill(name);
    isolate(world, "a");
    await world.recover("a", ["a"]);
    for (const name of ["b", "c"]) await world.start(name);
    await world.until(() => listLeaders(world).length === 2);
    for (const name of listLeaders(world)) await world.finish(world.propose(name, name));
    world.cut.clear();
    await world.until(() =>
      ["b", "c"].every((name) => world.node(name).fault?.kind === "replaced"),
    );
    await assert.rejects(world.propose("b", "late"), /recovered without this server/);
    assert.deepEqual([listLeaders(world), world.at("a").machine.list], [["a"], ["first", "a"]]);
  });

  it("continues from the best log after a joint recovery, even if another is longer", async () => {
    const world = await form();
    isolate(world, "a");
    for (let n = 0; n < 9; n++) world.propose("a", "uncommitted").catch(() => {});
    await world.until(() => listLeaders(world).some((name) => name !== "a"));
    await world.finish(world.propose(listLeaders(world).at(-1) ?? "", "second"));
    for (const name of NAMES) world.kill(name);
    world.cut.clear();
    for (const name of NAMES) await world.recover(name, NAMES);
    await world.finish(world.propose(await world.leader(), "third"));
    await untilAllHave(world, ["first", "second", "third"]);
  });

  it("elects no leader until every recovered server is up, also if one was recovered twice", async () => {
    const world = await form();
    for (const name of NAMES) world.kill(name);
    for (const name of ["b", "c"]) await world.recover(name, NAMES);
    await world.clock.run(3_000);
    assert.deepEqual(listLeaders(world), []);
    world.kill("b");
    for (const name of ["a", "b"]) await world.recover(name, NAMES);
    await world.finish(world.propose(await world.leader(), "second"));
    await untilAllHave(world, ["first", "second"]);
  });

  it("rejects a recovery without voters", async () => {
    const world = await form();
    world.kill("a");
    await assert.rejects(world.recover("a", []), { code: "bad-request" });
  });

  for (const state of ["damaged", "replaced"])
    it(`refills a ${state} server from a later epoch only after followEpoch`, async () => {
      const world = await form();
      const { epoch: previous = "" } = world.node("a").status().configuration;
      for (const name of NAMES) world.kill(name);
      await world.recover("a", ["a"]);
      await world.start(
        "b",
        damage(world, "b", previous, state === "replaced" ? "recovery" : undefined),
      );
      const leader = world.node("a");
      await world.until(() => leader.holdsLease());
      await world.finish(leader.changeMembership({ kind: "add-learner", ...voter("b") }));
      await world.clock.run(3_000);
      assert.equal(world.at("b").disk.hardState.term, 0);
      world.node("b").followEpoch(leader.status().configuration.epoch ?? "");
      await world.until(() => world.at("b").machine.list.join() === "first");
    });

  for (const payload of ["entries", "a snapshot"])
    it(`keeps committed entries that a leader with an old disk contradicts with ${payload}`, async () => {
      const world = await form();
      const { hardState, entries } = world.at("b").disk;
      const oldDisk = Object.assign(new FakeDisk(), { hardState, entries: [...entries] });
      world.kill("c");
      await world.finish(world.propose("a", "acknowledged"));
      isolate(world, "a");
      world.kill("b");
      world.setDisk("b", oldDisk);
      for (const name of ["b", "c"]) await world.start(name, { tailEntries: 0 });
      await world.until(() => listLeaders(world).some((name) => name !== "a"));
      const leader = listLeaders(world).at(-1) ?? "";
      for (const text of ["x", "y", "z"]) await world.finish(world.propose(leader, text));
      if (payload === "a snapshot") await world.finish(world.node(leader).snapshotNow());
      const kept = [...world.at("a").disk.entries];
      world.cut.clear();
      await world.until(() => world.node("a").fault !== undefined);
      assert.deepEqual(world.node("a").fault, { kind: "replaced", cause: "divergence" });
      assert.deepEqual([world.at("a").disk.entries, world.at("a").disk.snapshots], [kept, []]);
    });

  it("neither accepts nor stores writes on a paused server", async () => {
    const world = await form();
    await world.finish(world.node("b").pause());
    await world.finish(world.propose("a", "second"));
    await world.finish(world.node("a").pause());
    await assert.rejects(world.propose("a", "refused"), /paused/);
    await world.clock.run(200);
    assert.deepEqual(world.at("b").machine.list, ["first"]);
    for (const name of NAMES) world.node(name).resume();
    await untilAllHave(world, ["first", "second"]);
  });

  it("sends no snapshot while snapshots are suspended, and marks the later copy", async () => {
    const world = await form();
    for (const name of NAMES) world.kill(name);
    for (const name of ["a", "b"]) await world.start(name, { tailEntries: 0 });
    const name = await world.leader();
    await world.finish(world.propose(name, "second"));
    const { index } = await world.finish(world.node(name).snapshotNow());
    world.node(name).suspendSnapshots(true);
    await world.start("c");
    await world.clock.run(3_000);
    assert.deepEqual(world.at("c").disk.snapshots, []);
    world.node(name).suspendSnapshots(false);
    await untilAllHave(world, ["first", "second"]);
    assert.deepEqual([world.node(name).copiedAt, world.node("c").copiedAt], [0, index]);
  });

  it("does not let a replaced history refill a damaged server", async () => {
    const world = await form();
    world.kill("c");
    await world.start("c", damage(world, "c", ".1.abc"));
    await world.until(() => world.node("a").fault?.kind === "replaced");
    assert.deepEqual(
      [world.node("c").fault?.kind, world.at("c").disk.hardState.term],
      ["damaged", 0],
    );
  });
});

describe("Raft's admission", () => {
  for (const loss of ["damaged", "empty"])
    it(`keeps a server whose disk is ${loss} from electing one that lacks a write`, async () => {
      const world = await form();
      world.kill("c");
      await world.finish(world.propose("a", "second"));
      for (const name of ["a", "b"]) world.kill(name);
      world.setDisk("b", new FakeDisk());
      await world.start("b", loss === "damaged" ? damage(world, "b") : {});
      await world.start("c");
      await world.clock.run(4_000);
      assert.deepEqual(listLeaders(world), []);
      await world.start("a");
      await untilAllHave(world, ["first", "second"]);
      world.kill("a");
      assert.equal(await world.finish(world.propose(await world.leader(), "third")), 3);
    });

  it("leaves a damaged disk alone while the leader has no majority without it", async () => {
    const world = await form();
    for (const name of ["b", "c"]) world.kill(name);
    await world.start("b", damage(world, "b"));
    await world.clock.run(2_000);
    assert.deepEqual(
      [world.node("b").fault?.kind, world.at("b").disk.hardState.term],
      ["damaged", 0],
    );
  });

  it("votes only for a log that reaches the floor after a restart during the refill", async () => {
    const world = await form();
    world.kill("b");
    await world.start("b", damage(world, "b"));
    while (world.node("b").fault?.kind !== "refilling") await world.clock.run(1);
    isolate(world, "b");
    await world.clock.run(10);
    world.kill("b");
    await world.start("b");
    await world.clock.run(3_000);
    const { term, lastLogIndex } = world.node("a").status();
    const grants = [lastLogIndex - 1, lastLogIndex].map((lastIndex) => {
      const request = { kind: "vote-request", pre: true, force: false, epoch: "" };
      world.inject("b", "c", { ...request, term: term + 1, lastTerm: term, lastIndex });
      return Reflect.get(world.sent.at(-1)?.message ?? {}, "granted");
    });
    assert.deepEqual(grants, [false, true]);
  });

  for (const kind of ["heartbeat", "commit"])
    it(`suspects its disk only if a ${kind} message commits beyond its log`, async () => {
      const world = await form();
      const { term, lastLogIndex, configuration } = world.node("b").status();
      const faults = [lastLogIndex, lastLogIndex + 1].map((commit) => {
        const fields = kind === "heartbeat" ? { sent: 0, read: 0, silentMs: 0 } : {};
        world.inject("b", "a", { kind, term, commit, epoch: configuration.epoch ?? "", ...fields });
        return world.node("b").fault?.kind;
      });
      assert.deepEqual(faults, [undefined, "damaged"]);
    });

  it("remembers across a restart that a heartbeat has exposed an old copy of its disk", async () => {
    const world = await form();
    const { hardState, entries } = world.at("b").disk;
    const copy = Object.assign(new FakeDisk(), { hardState, entries: [...entries] });
    world.kill("c");
    await world.finish(world.propose("a", "second"));
    world.kill("b");
    world.setDisk("b", copy);
    await world.start("b");
    await world.clock.run(300);
    for (const name of ["a", "b"]) world.kill(name);
    for (const name of ["b", "c"]) await world.start(name);
    await world.clock.run(4_000);
    assert.deepEqual(listLeaders(world), []);
    await world.start("a");
    await untilAllHave(world, ["first", "second"]);
    assert.match(world.node("b").lastRepair?.damage ?? "", /old copy/);
  });
});

describe("a majority beside an outdated server", () => {
  for (const holders of [["b"], ["b", "c"]])
    it(`starts no term while elections are held on ${holders.join(" and ")}`, async () => {
      const world = await form();
      const { term } = world.node("a").status();
      for (const name of NAMES) world.kill(name);
      let isHeld = true;
      for (const name of ["b", "c"])
        await world.start(name, { holdsElections: () => isHeld && holders.includes(name) });
      await world.clock.run(20_000);
      assert.deepEqual(
        ["b", "c"].map((name) => world.node(name).status().term),
        [term, term],
      );
      isHeld = false;
      await world.until(() => listLeaders(world).length === 1);
    });
});
