import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { findServerLoss } from "../../../src/server/leader/server-losses.ts";

function countMissed(clusterVersion: number, voterIds: readonly string[]): number {
  const servers = voterIds.map((id) => ({ id, suffrage: "voter" }));
  const state = {
    clusterVersion,
    serverLoss: () => ({ voters: 4, servers: [{ id: "d", name: "d" }] }),
    workloads: { view: () => ({ nodes: new Map() }) },
  };
  const raft = { status: () => ({ configuration: { servers } }) };
  return findServerLoss({ state, raft } as never).servers.length;
}

describe("a failed fourth voter", () => {
  it("is missed during an upgrade, until it is replaced", () => {
    assert.equal(countMissed(PREVIOUS_RELEASE.logVersion, ["a", "b", "c"]), 1);
    assert.equal(countMissed(PREVIOUS_RELEASE.logVersion, ["a", "b", "c", "e"]), 0);
  });

  it("is not missed otherwise, because it added no redundancy", () =>
    assert.equal(countMissed(LOG_VERSION, ["a", "b", "c"]), 0));
});
