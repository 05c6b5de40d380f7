import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { renameSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { markBackupDirectory } from "../../support/backup-marker.ts";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

// Each cluster has loopback addresses of its own, so these ports are free.
const INGRESS_PORT = 18_080;
const PUBLISHED_PORT = 18_081;

it("every server reports a node's ports while another program holds them", async (t) => {
  const config = { engine: "none", ingress_http_port: INGRESS_PORT, ingress_https_port: -1 };
  await using cluster = await Cluster.form({ servers: 2, config });
  const leader = await cluster.leader();
  const [follower = assert.fail("no follower")] = await cluster.followers();
  const holders = [INGRESS_PORT, PUBLISHED_PORT].map((port) =>
    createServer().listen(port, follower.address),
  );
  t.after(() => holders.map((holder) => holder.close()));
  await Promise.all(holders.map((holder) => once(holder, "listening")));
  const waitForClosedPorts = async (expected: readonly (readonly unknown[])[]) => {
    for (const { address } of [leader, follower])
      await until(`${address} lists the closed ports`, async () => {
        const closed = await listProblems(address, "port-closed");
        assert.deepEqual(
          closed.map(({ Node, Count, Message }) => [Node, Count, Message.split(" ")[1]]),
          expected,
        );
        return true;
      });
  };

  const flags = `--detach --name=web --label=kvorum.route=/:80 --publish=${PUBLISHED_PORT}:80`;
  const env = { ...process.env, KVORUM_HTTP_ADDR: `${leader.address}:8500` };
  const create = `service create ${flags} --replicas=0 nginx`;
  await promisify(execFile)(PROGRAM, create.split(" "), { env });
  await waitForClosedPorts([[follower.name, 2, `${INGRESS_PORT}/tcp`]]);
  holders[0]?.close();
  await waitForClosedPorts([[follower.name, 1, `${PUBLISHED_PORT}/tcp`]]);
  holders[1]?.close();
  await waitForClosedPorts([]);
});

it("a follower reports the leader's failing backups until one succeeds", async (t) => {
  const parent = createTempDirectory("backups");
  t.after(() => removeDirectory(parent));
  const directory = markBackupDirectory(join(parent, "snapshots"));
  const config = { engine: "none", backup: { directory, interval: "1s" } };
  await using cluster = await Cluster.form({ servers: 2, config });
  const [follower = assert.fail("no follower")] = await cluster.followers();
  const isReported = async () =>
    (await listProblems(follower.address, "backup-failing")).length === 1;
  renameSync(directory, `${directory}.away`);
  await until("the failure is reported", isReported);
  renameSync(`${directory}.away`, directory);
  await until("the problem has ended", async () => !(await isReported()));
});

async function listProblems(address: string, code: string) {
  const response = await fetch(`http://${address}:8500/v1/internal/ui/overview`);
  const { Problems } = (await response.json()) as ClusterOverview;
  return Problems.filter(({ Code }) => Code === code);
}
