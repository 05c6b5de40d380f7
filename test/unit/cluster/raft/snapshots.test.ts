import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { hasErrorCode, startSingleServer, voter, worlds } from "./groups.ts";
import { World } from "./world.ts";

/** Starts three servers, kills one, and advances the log far past it. */
async function createLaggingCluster() {
  const world = new World();
  worlds.push(world);
  const settings = { snapshotEntries: 20, tailEntries: 5 };
  for (const name of ["a", "b", "c"]) await world.start(name, settings);
  for (const name of ["a", "b", "c"])
    await world.finish(world.node(name).bootstrap(["a", "b", "c"].map(voter)));
  const leader = await world.leader();
  const lagging = leader === "a" ? "b" : "a";
  world.kill(lagging);
  for (let n = 0; n < 60; n++) await world.finish(world.propose(leader, `${n}`));
  return { world, leader, away: lagging, settings };
}

describe("startRaft, snapshots", () => {
  it("takes a snapshot at the entry threshold and compacts the stored log", async () => {
    const world = await startSingleServer({ snapshotEntries: 20, tailEntries: 5 });
    for (let n = 0; n < 30; n++) await world.finish(world.propose("a", `${n}`));
    await world.clock.run(20);
    const { disk } = world.at("a");
    assert.ok(disk.snapshots.length >= 1);
    assert.ok((disk.entries[0]?.index ?? 0) > 10);
    assert.equal(world.node("a").status().snapshotIndex, disk.snapshots.at(-1)?.meta.index);
  });

  it("appends a proposal that arrived during a compaction without waiting for a tick", async () => {
    const world = await startSingleServer({ tailEntries: 1 });
    const { disk } = world.at("a");
    for (let n = 0; n < 5; n++) await world.finish(world.propose("a", `${n}`));
    let endCompaction = (): void => {};
    disk.compactionGate = () =>
      new Promise((resolve) => {
        endCompaction = resolve;
      });
    await world.finish(world.node("a").snapshotNow());
    assert.equal(disk.compactions.length, 1);

    const writes = disk.writes.length;
    const proposal = world.propose("a", "late");
    await world.clock.settle();
    endCompaction();
    await world.clock.settle();
    const writesWithoutTick = disk.writes.length - writes;
    await world.finish(proposal);
    assert.equal(writesWithoutTick, 1);
  });

  it("defers the next snapshot until the log grows by half the snapshot size (thesis §5.1.2)", async () => {
    const world = await startSingleServer({ snapshotEntries: 20, tailEntries: 5 });
    await world.finish(world.propose("a", "x".repeat(100_000)));
    const { index } = await world.finish(world.node("a").snapshotNow());

    for (let n = 0; n < 100; n++) await world.finish(world.propose("a", `${n}`));
    await world.clock.run(20);
    assert.equal(world.node("a").status().snapshotIndex, index);

    await world.finish(world.propose("a", "x".repeat(30_000)));
    await world.until(() => world.node("a").status().snapshotIndex > index);
  });

  it("takes one snapshot for concurrent requests, and reuses it if the state has not changed", async () => {
    const world = await startSingleServer();
    await world.finish(world.propose("a", "x"));
    const [first, second] = await world.finish(
      Promise.all([world.node("a").snapshotNow(), world.node("a").snapshotNow()]),
    );
    assert.equal(first, second);
    assert.equal((await world.finish(world.node("a").snapshotNow())).index, first.index);
    assert.equal(world.at("a").disk.snapshots.length, 1);
  });

  it("rejects a snapshot when nothing has been applied", async () => {
    const world = new World();
    worlds.push(world);
    const node = await world.start("a");
    await assert.rejects(node.snapshotNow(), hasErrorCode("conflict"));
  });

  it("keeps running and backs off after a snapshot write fails", async () => {
    const world = await startSingleServer({ snapshotEntries: 5 });
    let attempts = 0;
    world.at("a").disk.snapshotGate = () => {
      attempts++;
      return Promise.reject(new KvorumError("disk", "no space left on device"));
    };
    for (let n = 0; n < 30; n++) await world.finish(world.propose("a", `${n}`));
    assert.equal(attempts, 1);
    await world.clock.run(31_000, 1000);
    await world.finish(world.propose("a", "again"));
    assert.equal(attempts, 2);
  });

  it("restores from its snapshot and log after a restart", async () => {
    const world = await startSingleServer({ snapshotEntries: 20, tailEntries: 5 });
    for (let n = 0; n < 30; n++) await world.finish(world.propose("a", `${n}`));
    const { list } = world.at("a").machine;
    world.kill("a");
    await world.start("a");
    await world.until(() => world.at("a").machine.list.length === 30);
    assert.deepEqual([world.at("a").machine.list, world.at("a").machine.restores], [list, 1]);
    assert.equal(await world.finish(world.propose("a", "next")), 31);
  });

  it("catches up a lagging server with a snapshot", async () => {
    const { world, leader, away: lagging, settings } = await createLaggingCluster();
    await world.start(lagging, settings);
    await world.until(() => world.at(lagging).machine.list.length === 60);
    assert.equal(world.at(lagging).machine.restores, 1);
    assert.equal(world.at(lagging).disk.snapshots.length, 1);
    await world.finish(world.propose(leader, "after"));
    await world.until(() => world.at(lagging).machine.list.length === 61);
  });

  it("a server that fails to install a snapshot keeps its state, and the leader retries", async () => {
    const { world, away: lagging, settings } = await createLaggingCluster();
    let broken = true;
    world.at(lagging).disk.snapshotGate = () =>
      broken
        ? Promise.reject(new KvorumError("disk", "no space left on device"))
        : Promise.resolve();
    await world.start(lagging, settings);
    await world.clock.run(1500);
    assert.deepEqual(world.at(lagging).machine.list, []);
    broken = false;
    await world.until(() => world.at(lagging).machine.list.length === 60);
  });
});
