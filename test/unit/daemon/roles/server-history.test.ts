import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ServerHistory } from "../../../../src/daemon/roles/history/server-history.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { Server } from "../../../../src/server/index.ts";
import { FakeClock, SILENT } from "../../cluster/raft/fakes.ts";

const CAPACITY_BYTES = 1e12;
const SETS_PATH = "data/raft/damaged";

/** Runs one check of a data directory that has three covered sets of replaced files. */
async function checkDirectory({
  isInContact = true,
  isRefilling = false,
  hasLog = true,
  freeBytes = CAPACITY_BYTES,
} = {}) {
  await using scope = new Scope();
  const clock = new FakeClock();
  const sets = new Set(["1", "2", "3"]);
  let hasCheckedStorage = false;
  const written: string[] = [];
  const files = {
    replace: async (path: string) => written.push(path),
    list: async (path: string) => {
      if (path === "data/raft") return hasLog ? ["damaged", "log"] : ["damaged"];
      return path === SETS_PATH ? [...sets] : ["covered"];
    },
    remove: async (path: string) => sets.delete(path.replace(`${SETS_PATH}/`, "")),
    space: async () => ({ capacityBytes: CAPACITY_BYTES, freeBytes }),
  };
  const subscribe = (): Disposable => ({ [Symbol.dispose]: () => {} });
  const raft = {
    fault: isRefilling ? { kind: "refilling" } : undefined,
    status: () => ({ term: 1, lastLogIndex: 1, configuration: { servers: [] } }),
    isInContact: () => isInContact,
    estimateSnapshotBytes: () => 1_000,
    checkStorage: async () => {
      hasCheckedStorage = true;
    },
    onLeadership: subscribe,
    onConfiguration: subscribe,
  };
  const platform = { clock, files, jobs: { add: () => undefined }, log: { logger: SILENT } };
  const args = [
    { config: { dataDir: "data" }, platform, encryption: {} },
    { raft, scope, storage: {}, rpc: {}, listJoinAddresses: () => [] },
  ] as unknown as ConstructorParameters<typeof ServerHistory>;
  new ServerHistory(...args).start({ members: () => [] } as unknown as Server);
  await clock.run(2_000, 1_000);
  return { kept: [...sets], hasCheckedStorage, written };
}

describe("a server's periodic check of its data directory", () => {
  it("keeps the two newest covered sets while the disk has room", async () => {
    assert.deepEqual((await checkDirectory()).kept, ["2", "3"]);
  });

  it("deletes nothing without contact with a leader, even if the disk is full", async () => {
    const { kept } = await checkDirectory({ isInContact: false, freeBytes: 0 });
    assert.deepEqual(kept, ["1", "2", "3"]);
  });

  it("deletes covered sets during a refill only if it needs their space", async () => {
    assert.deepEqual((await checkDirectory({ isRefilling: true })).kept, ["1", "2", "3"]);
    assert.deepEqual((await checkDirectory({ isRefilling: true, freeBytes: 0 })).kept, []);
  });

  it("checks the storage if the log's directory has disappeared", async () => {
    assert.equal((await checkDirectory()).hasCheckedStorage, false);
    assert.equal((await checkDirectory({ hasLog: false })).hasCheckedStorage, true);
  });

  it("also records the server's epoch", async () => {
    assert.deepEqual((await checkDirectory()).written, ["data/epoch.json"]);
  });
});
