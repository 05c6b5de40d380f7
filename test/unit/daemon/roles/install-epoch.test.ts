import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { restoreRaft } from "../../../../src/cluster/raft/restore.ts";
import { DataEncryption, readEpochFile } from "../../../../src/cluster/storage/index.ts";
import { installEpoch } from "../../../../src/daemon/recovery/install.ts";
import type { InstallPlan } from "../../../../src/daemon/recovery/plan.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { UPGRADE_HOLD_KEY } from "../../../../src/model/index.ts";
import { type ReplacedState, StateStore } from "../../../../src/server/state/index.ts";
import { StorageFixture, voters } from "../../cluster/storage/fixture.ts";
import { listKeys, put, raiseVersion } from "../backup/commands.ts";
import { recover, server } from "../recovery/sources.ts";

const OWN = server("s1", "a1 b1");
const COVERED_PATH = "raft/damaged/1/covered";

async function install(
  { platform, directory }: StorageFixture,
  plan: InstallPlan,
  names = ["s1"],
  replaced?: ReplacedState,
  own = OWN,
): Promise<void> {
  const encryption = await DataEncryption.open({ platform, directory, keyFile: "" });
  await installEpoch(plan, {
    platform,
    directory,
    encryption,
    own,
    servers: voters(names),
    rewind: replaced && { replaced, isComplete: true, restoresAcls: false },
  });
}

async function load(fixture: StorageFixture) {
  await using storage = await fixture.open();
  const machine = new StateStore({ pause: async () => {} });
  const { stored } = await restoreRaft({ storage, machine });
  return { machine, configuration: stored.snapshot?.configuration };
}

describe("installing a recovered epoch on a server", () => {
  it("stores the state under an epoch that replaces the newest known one", async () => {
    await using fixture = await StorageFixture.create();
    await install(fixture, { ...(await recover([OWN])), replaces: "c.4" });
    const { machine } = await load(fixture);
    assert.deepEqual(listKeys(machine), ["a", "b"]);
    assert.ok(machine.lastIndex > OWN.end.index);
    const record = await readEpochFile(fixture.platform.files, fixture.directory);
    assert.match(record?.own ?? "", /^c\.5\./);
    assert.ok(existsSync(join(fixture.directory, COVERED_PATH)));
  });

  it("derives a joint epoch from the shared history, and deletes peers.json", async () => {
    await using fixture = await StorageFixture.create();
    const { platform, directory } = fixture;
    await platform.files.makeDirectory(join(directory, "raft"));
    const peersPath = join(directory, "raft/peers.json");
    writeFileSync(peersPath, "[]");
    await install(fixture, { ...(await recover([OWN])), replaces: "c.4" }, ["s1", "s2"]);
    assert.match((await readEpochFile(platform.files, directory))?.own ?? "", /^c\.1\./);
    assert.equal(existsSync(peersPath), false);
  });

  const incompletePlans: Record<string, (complete: InstallPlan) => Promise<InstallPlan>> = {
    "drops one of their entries": () => recover([OWN, server("s2", "a1 x2")]),
    "has a gap": async (complete) => {
      const { trace } = await recover([server("s1", "a1 b1 c1", 3)]);
      return { ...complete, trace };
    },
    "goes back in time": async (complete) => ({
      ...complete,
      trace: { ...complete.trace, hasPassedPoint: true },
    }),
  };
  for (const [name, createPlan] of Object.entries(incompletePlans))
    it(`does not let the replaced files be deleted if the recovery ${name}`, async () => {
      await using fixture = await StorageFixture.create();
      await install(fixture, await createPlan(await recover([OWN])));
      assert.equal(existsSync(join(fixture.directory, COVERED_PATH)), false);
    });

  it("does not let the replaced files be deleted if the end of their log is unreadable", async () => {
    await using fixture = await StorageFixture.create();
    const own = { ...OWN, log: OWN.log && { ...OWN.log, isEndKnown: false } };
    await install(fixture, await recover([OWN]), ["s1"], undefined, own);
    assert.equal(existsSync(join(fixture.directory, COVERED_PATH)), false);
  });

  it("sets no files aside if the disk has no room for the snapshot", async (t) => {
    await using fixture = await StorageFixture.create();
    const space = await fixture.platform.files.space(fixture.directory);
    t.mock.method(fixture.platform.files, "space", async () => ({ ...space, freeBytes: 1 }));
    await assert.rejects(install(fixture, await recover([OWN])), /space/);
    assert.equal(existsSync(join(fixture.directory, "raft/damaged")), false);
  });

  it("keeps the upgrade hold of the state that it replaces", async () => {
    await using fixture = await StorageFixture.create();
    const state = new StateStore({ pause: async () => {} });
    state.apply(1, raiseVersion());
    state.apply(2, put(UPGRADE_HOLD_KEY));
    await install(fixture, await recover([OWN]), ["s1"], { state, timeMs: 0, tokenId: "" });
    assert.ok(listKeys((await load(fixture)).machine).includes(UPGRADE_HOLD_KEY));
  });

  for (const [names, isRepeated] of [
    [["s1", "s2"], true],
    [["s1"], false],
  ] as const)
    it(`${isRepeated ? "repeats" : "replaces"} the last recovery of ${names}`, async () => {
      await using fixture = await StorageFixture.create();
      const plan = await recover([OWN]);
      const lineage = { ancestors: [], released: [] };
      const interrupted = { servers: [], recoveredAt: asLogIndex(plan.trace.index), lineage };
      const trace = { ...plan.trace, configuration: interrupted };
      await install(fixture, { ...plan, trace }, [...names]);
      const { machine, configuration } = await load(fixture);
      assert.deepEqual(configuration?.lineage, isRepeated ? lineage : plan.lineage);
      assert.equal(machine.lastIndex === trace.index, isRepeated);
    });
});
