import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import { until } from "../../support/until.ts";
import { createServerConfig, TestCluster, WRITE } from "./cluster.ts";

const DEFAULTS = createServerConfig(1);
const http = { ...DEFAULTS.http, listen: ["127.0.0.1:0"] };

async function probe(server: RunningServer, path: string): Promise<string> {
  const response = await fetch(`http://${server.httpAddresses[0]}${path}`);
  return `${response.status} ${await response.text()}`;
}

async function waitForResponse(server: RunningServer, pattern: RegExp): Promise<void> {
  await until(`/readyz matches ${pattern}`, async () =>
    pattern.test(await probe(server, "/readyz")),
  );
}

describe("the probes [slow]", () => {
  it("report a new server as live, but not as ready before it is a voter", async () => {
    const autopilot = { ...DEFAULTS.autopilot, serverStabilizationTimeMs: 3_600_000 };
    await using cluster = await TestCluster.start(1, { autopilot });
    const server = await cluster.add(2, { http });
    assert.equal(await probe(server, "/livez?verbose"), "200 [+]ping ok\nok\n");
    assert.equal(
      await probe(server, "/readyz"),
      "503 [+]data ok\n[-]leader failed\n[-]voter failed\n[-]caught_up failed\n",
    );
    await cluster.leader.backend.call("Operator.RaftAddPeer", {
      address: server.rpcAddress,
      options: WRITE,
    });
    await waitForResponse(server, /^503 .*leader ok.*voter failed.*caught_up ok/s);
    assert.equal(await probe(server, "/readyz?exclude=voter"), "200 ok\n");
    assert.match(await probe(server, "/readyz?exclude=votes"), /^400 .*Unknown check/);
  });

  it("report a server that has lost its quorum as live, but not as ready", async () => {
    await using cluster = await TestCluster.start(2, { http });
    const { leader, followers } = cluster;
    for (const server of cluster.nodes) await waitForResponse(server, /^200 ok\n$/);
    for (const server of followers) await cluster.stop(server);
    await waitForResponse(leader, /^503 .*leader failed/s);
    assert.equal(await probe(leader, "/livez"), "200 ok\n");
  });

  it("report a follower as not ready while it has not applied the leader's writes", async (t) => {
    await using cluster = await TestCluster.start(2, { http });
    const follower = cluster.followers[0] ?? assert.fail();
    const status = follower.raft.status();
    t.mock.method(follower.raft, "status", () => ({ ...status, appliedIndex: 1 }));
    await waitForResponse(follower, /^503 .*leader ok.*caught_up failed/s);
  });
});
