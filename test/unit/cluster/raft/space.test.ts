import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftOptions, StateMachine } from "../../../../src/cluster/raft/index.ts";
import {
  MAX_WRITE_BATCH_BYTES,
  SPACE_CHECK_INTERVAL_MS,
  TRIMMED_LOG_BYTES,
} from "../../../../src/cluster/raft/limits.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { hasErrorCode, startSingleServer, voter, worlds } from "./groups.ts";
import { World } from "./world.ts";

const MIB = 1024 * 1024;
const VALUE = Buffer.alloc(MIB / 4, 1);
const CLEAR = Buffer.of(0);
const RESERVE_BYTES = 8 * MIB;
const NAMES = ["a", "b", "c"];

/** Holds up to `maxValues` values, overwriting older ones. A one-byte command deletes them all. */
class ValueMachine implements StateMachine {
  sizeBytes = 0;
  readonly #maxBytes: number;

  constructor(maxValues: number) {
    this.#maxBytes = maxValues * VALUE.length;
  }
  apply(_index: number, data: Uint8Array): void {
    this.sizeBytes = data.length === 1 ? 0 : Math.min(this.#maxBytes, this.sizeBytes + data.length);
  }
  applied(): void {}
  snapshot(): { chunks(): Iterable<Uint8Array>; release(): void } {
    const chunks = new Array<Uint8Array>(this.sizeBytes / VALUE.length).fill(VALUE);
    return { chunks: () => chunks, release: () => {} };
  }
  async restore(read: () => Promise<Uint8Array>): Promise<void> {
    this.sizeBytes = 0;
    for (let part = await read(); part.length > 0; part = await read())
      this.sizeBytes += part.length;
  }
}

async function startCluster(maxValues: number, options: Partial<RaftOptions> = {}) {
  const world = new World();
  worlds.push(world);
  for (const name of NAMES)
    await world.start(name, { machine: new ValueMachine(maxValues), ...options });
  for (const name of NAMES) await world.finish(world.node(name).bootstrap(NAMES.map(voter)));
  const leader = await world.leader();
  const [first = "", second = ""] = NAMES.filter((name) => name !== leader);
  return {
    world,
    leader,
    followers: [first, second] as const,
    write: async (count: number): Promise<void> => {
      for (let n = 0; n < count; n++) await world.finish(world.node(leader).propose(VALUE));
    },
    setFree: (name: string, freeBytes: number): void => {
      world.at(name).disk.space = {
        freeBytes,
        availableBytes: freeBytes,
        reserveBytes: RESERVE_BYTES,
      };
    },
    passChecks: (count: number) => world.clock.run(count * SPACE_CHECK_INTERVAL_MS + 500, 20),
  };
}

function getLogBytes(world: World, name: string): number {
  const sizes = world.at(name).disk.entries.map((each) => ("data" in each ? each.data.length : 0));
  return sizes.reduce((sum, size) => sum + size, 0);
}

describe("the size of the log", () => {
  it("stays in proportion to the heap limit while a few values are rewritten", async () => {
    const heapLimitBytes = 16 * MIB;
    const { world, write } = await startCluster(2, { heapLimitBytes });
    for (let n = 0; n < 60; n++) {
      await write(1);
      for (const name of NAMES) assert.ok(getLogBytes(world, name) < heapLimitBytes / 4, name);
    }
  });

  for (const slow of ["leader", "follower"] as const)
    it(`stops growing on a ${slow} until its slow snapshot is stored`, async () => {
      const heapLimitBytes = 8 * MIB;
      const { world, leader, followers, write } = await startCluster(2, { heapLimitBytes });
      const name = slow === "leader" ? leader : followers[0];
      let finishSnapshot = (): void => {};
      const gate = new Promise<void>((resolve) => {
        finishSnapshot = resolve;
      });
      world.at(name).disk.snapshotGate = () => gate;

      await write(16);
      const last = world.node(leader).propose(VALUE);
      await world.clock.run(300);
      assert.equal(getLogBytes(world, name), heapLimitBytes / 2);

      finishSnapshot();
      await world.finish(last);
      const { lastLogIndex } = world.node(leader).status();
      await world.until(() => world.node(name).status().appliedIndex === lastLogIndex);
    });

  it("shrinks on every server after a deletion, as does the snapshot, without further writes", async () => {
    const { world, leader, write, passChecks } = await startCluster(100);
    await write(20);
    for (const name of NAMES) await world.finish(world.node(name).snapshotNow());
    await write(4);
    await world.finish(world.node(leader).propose(CLEAR));

    await passChecks(2);

    for (const name of NAMES) {
      assert.ok(getLogBytes(world, name) <= TRIMMED_LOG_BYTES, name);
      assert.equal(world.at(name).disk.snapshots.at(-1)?.content.length, 0, name);
    }
  });
});

describe("the work of one event-loop tick", () => {
  it("includes a bounded number of bytes of a burst of large proposals", async () => {
    const world = await startSingleServer({ machine: new ValueMachine(1) });
    await world.finish(
      Promise.all(Array.from({ length: 64 }, () => world.node("a").propose(VALUE))),
    );
    for (const { entries } of world.at("a").disk.writes)
      assert.ok(entries.length * VALUE.length <= 2 * MAX_WRITE_BATCH_BYTES);
  });

  it("includes only one of several entries that are slow to apply", async () => {
    const world = await startSingleServer();
    const { machine } = world.at("a");
    machine.onApply = () => world.clock.freeze(6);
    const before = machine.turns.length;
    await world.finish(Promise.all(Array.from({ length: 5 }, () => world.propose("a", "x"))));
    assert.equal(machine.turns.length - before, 5);
  });
});

describe("a shortage of disk space", () => {
  it("is reported if a majority has it, and ends when space is freed", async () => {
    const { world, leader, followers, setFree, passChecks } = await startCluster(1);
    setFree(followers[0], RESERVE_BYTES / 2);
    await passChecks(1);
    assert.equal(world.node(leader).getDiskShortage(), undefined);
    const bystander = world.node(followers[1]);
    await world.until(() => bystander.listLowDisks().length > 0);
    assert.deepEqual(bystander.listLowDisks(), [followers[0]]);
    assert.equal(bystander.getDiskShortage(), undefined);

    setFree(followers[1], RESERVE_BYTES / 2);
    await passChecks(1);
    assert.match(world.node(leader).getDiskShortage() ?? "", /the disks of \w, \w have no room/);

    setFree(followers[1], 10 * RESERVE_BYTES);
    await world.until(() => world.node(leader).getDiskShortage() === undefined);
  });

  it("makes a leader hand over if a quorum of the others has room", async () => {
    const { world, leader, setFree, passChecks } = await startCluster(1);
    setFree(leader, RESERVE_BYTES / 2);
    await passChecks(1);
    assert.match(world.node(leader).getDiskShortage() ?? "", /4\.0 MiB available.* 8\.0 MiB for/);
    await passChecks(2);
    assert.notEqual(await world.leader(), leader);
  });

  it("stops appends before the disk is full, and the server then catches up", async () => {
    const { world, leader, followers, write, setFree, passChecks } = await startCluster(1);
    const [full] = followers;
    setFree(full, 1000);
    await passChecks(1);
    await write(2);
    assert.equal(getLogBytes(world, full), 0);

    setFree(leader, 1000);
    await passChecks(1);
    await assert.rejects(world.node(leader).propose(VALUE), hasErrorCode("disk"));

    for (const name of NAMES) setFree(name, 10 * RESERVE_BYTES);
    await world.until(() => getLogBytes(world, full) === 2 * VALUE.length);
    await write(1);
  });

  it("does not delay a snapshot once data has been deleted", async () => {
    const { world, leader, write, setFree } = await startCluster(100);
    const { disk } = world.at(leader);
    disk.snapshotGate = () => Promise.reject(new KvorumError("disk", "no room"));
    for (const name of NAMES) setFree(name, RESERVE_BYTES);
    await write(8);
    assert.equal(disk.snapshots.length, 0);

    disk.snapshotGate = () => Promise.resolve();
    await world.finish(world.node(leader).propose(CLEAR));
    await world.until(() => disk.snapshots.length > 0, 1000);
  });
});
