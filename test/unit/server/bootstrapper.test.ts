import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { ClusterBootstrapper } from "../../../src/server/bootstrapper.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { createWarningLog } from "../../support/warning-log.ts";

/** Polls once beside two new servers. `late` joins while they promise, and `old` has a log. */
async function startsCluster({
  awaitsFirstJoin = false,
  late = "",
  lastLogIndex = 0,
}): Promise<boolean> {
  const clock = new ManualClock();
  const ids = ["b", "c"];
  let hasStarted = false;
  const call = async ({ id }: { id: string }, method: string) => {
    if (method === "Status.Server") return { name: id, empty: id !== "old", servers: [] };
    if (late !== "" && !ids.includes(late)) ids.push(late);
    return "";
  };
  const context = {
    settings: { id: "a", awaitsFirstJoin: () => awaitsFirstJoin },
    platform: { clock, random: { int: () => 0, bytes: Buffer.alloc } },
    logger: createWarningLog(),
    members: {
      servers: () => ids.map((id) => ({ id, status: "alive", expect: 2 })),
      onChange: () => ({ [Symbol.dispose]: () => undefined }),
    },
    raft: {
      status: () => ({ lastLogIndex, snapshotIndex: 0 }),
      bootstrap: async () => {
        hasStarted = true;
      },
    },
    rpc: { call },
    promises: { requestPromise: () => "" },
  };
  await using _bootstrapper = new ClusterBootstrapper(context as unknown as ServerContext, 2);
  clock.advanceTo(clock.now() + 1);
  await setImmediate();
  return hasStarted;
}

describe("ClusterBootstrapper", () => {
  it("waits for the server's first attempt to join", async () => {
    assert.equal(await startsCluster({ awaitsFirstJoin: true }), false);
    assert.equal(await startsCluster({ awaitsFirstJoin: false }), true);
  });

  it("starts no cluster if the server has a log but no snapshot", async () => {
    assert.equal(await startsCluster({ lastLogIndex: 1 }), false);
  });

  it("starts no cluster if a server with a log joins during the promises", async () => {
    assert.equal(await startsCluster({ late: "old" }), false);
    assert.equal(await startsCluster({ late: "new" }), true);
  });
});
