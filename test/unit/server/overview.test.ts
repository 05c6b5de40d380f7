import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { realClock } from "../../../src/lib/platform/index.ts";
import type { ClusterOverview } from "../../../src/model/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { readClusterOverview } from "../../../src/server/overview.ts";
import { ProblemStartTracker } from "../../../src/server/problem-starts.ts";
import { StateStore } from "../../../src/server/state/index.ts";
import { until } from "../../support/until.ts";
import { TestCluster, WRITE } from "./cluster.ts";

async function readOverview({ backend }: RunningServer): Promise<ClusterOverview> {
  return backend.call("Internal.Overview", { service: "", workloads: true, options: WRITE });
}

describe("the overview of a cluster without the orchestrator", () => {
  it("shows the quorum, and still responds when the leader is lost", async () => {
    await using cluster = await TestCluster.start(2);
    const { leader, followers } = cluster;
    await until(
      "both servers are nodes",
      async () => (await readOverview(leader)).Totals.Nodes === 2,
    );
    const { Quorum, Orchestrated, Problems, Nodes } = await readOverview(leader);
    assert.deepEqual([Quorum.Leader, Quorum.Voters, Quorum.FailureTolerance], ["s1", 2, 0]);
    assert.deepEqual([Orchestrated, Problems], [false, []]);
    assert.deepEqual(
      Nodes.map(({ Name, Server }) => [Name, Server]),
      [
        ["s1", true],
        ["s2", true],
      ],
    );

    await cluster.stop(followers[0] ?? assert.fail("no follower"));
    await until("the leader has stepped down", () => leader.raft.status().leader === undefined);
    const noticedAt = realClock.wall() + 5;
    await until("time has passed", () => realClock.wall() > noticedAt + 5);
    const lost = await readOverview(leader);
    assert.equal(lost.Problems[0]?.Code, "no-leader");
    assert.ok(lost.Problems[0].Since <= noticedAt, "the problem dates from the loss");
    assert.equal(lost.Nodes.length, 2);
  });

  it("reports a server that is in the Raft configuration but not alive, and a low disk", async () => {
    await using cluster = await TestCluster.start(1);
    const { leader } = cluster;
    const status = leader.raft.status();
    const [self = assert.fail("no server")] = status.configuration.servers;
    const servers = [self, { ...self, id: "lost", name: "s2" }];
    const context = {
      access: { settings: { enabled: false } },
      platform: { clock: realClock },
      problemStarts: new ProblemStartTracker(),
      quota: { getStatus: () => ({ level: "ok" }) },
      raft: {
        status: () => ({ ...status, configuration: { servers } }),
        listLowDisks: () => ["lost"],
      },
      members: { servers: () => [{ id: self.id, status: "alive" }] },
      state: new StateStore({ pause: async () => undefined }),
    } as unknown as ServerContext;
    const request = { service: "", workloads: false, options: WRITE };
    const { Problems } = await readClusterOverview(context, request, undefined);
    assert.deepEqual(
      Problems.map(({ Code, Node, Severity }) => [Code, Node, Severity]),
      [
        ["server-unhealthy", "s2", "critical"],
        ["disk-low", "s2", "critical"],
      ],
    );
  });
});
