import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, Daemon, missingForDocker } from "./daemon.ts";

const missing = missingForDocker();

/**
 * Three hosts, each with a server and a Docker daemon that uses it as its cluster store. Election
 * timeouts are the defaults.
 */
describe("Docker daemons on three servers", { timeout: 400_000 }, () => {
  let network: Network;
  let cluster: Cluster;
  let daemons: Daemon[] = [];
  let directory = "";

  before(async () => {
    if (missing !== undefined) return;
    directory = createTempDirectory("d");
    network = new Network(3);
    mkdirSync(join(directory, "store"));
    cluster = await Cluster.form({
      servers: 3,
      directory: join(directory, "store"),
      places: network.hosts,
      config: { performance: { raft_multiplier: 5 } },
    });
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    daemons = network.hosts.map(
      (host, at) =>
        new Daemon({
          ...host,
          name: `h${at + 1}`,
          directory: join(directory, `h${at + 1}`),
          store: `${host.address}:8500`,
        }),
    );
    for (const daemon of daemons) {
      await daemon.start();
      await daemon.docker("import", "-c", 'CMD ["sh"]', image, "busybox:latest");
      await until(`${daemon.name} is registered`, async () =>
        (await listRegisteredDaemons(cluster)).includes(daemon.address),
      );
    }
  });

  after(async () => {
    if (missing !== undefined) return;
    for (const daemon of daemons) await daemon[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  it("can create networks after the leader is killed, and only the leader's daemon is deregistered", async (t) => {
    if (missing !== undefined) return cannotRun(t, `${missing} (Docker on three servers)`);
    const leader = await cluster.leader();
    const lost = cluster.servers.indexOf(leader);
    const survivors = daemons.filter((_, at) => at !== lost);
    const [one, two] = survivors;
    assert(one !== undefined && two !== undefined);
    await one.createOverlay("before", "10.92.0.0/24");
    const addresses = [await one.startContainer("c1", "before")];

    const killedAt = performance.now();
    await leader.kill();
    await two.createOverlay("after", "10.93.0.0/24");
    t.diagnostic(
      `time from leader kill to network creation: ${Math.round(performance.now() - killedAt)} ms`,
    );

    await until("the other daemon lists the network", async () =>
      (await one.networks()).includes("after"),
    );
    addresses.push(await two.startContainer("c2", "before"));
    assert.equal(new Set(addresses).size, 2, "addresses are unique");
    const gone = daemons[lost]?.address ?? "";
    await until(
      "the dead server's daemon is deregistered",
      async () => !(await listRegisteredDaemons(cluster)).includes(gone),
      60_000,
    );
    t.diagnostic(
      `time from leader kill to deregistration: ${Math.round(performance.now() - killedAt)} ms`,
    );
    const left = await listRegisteredDaemons(cluster);
    for (const daemon of survivors)
      assert.ok(left.includes(daemon.address), `${daemon.name} is still registered`);
  });
});

/** Returns the daemon addresses registered under docker/nodes. */
async function listRegisteredDaemons(cluster: Cluster): Promise<readonly string[]> {
  const server: ServerProcess = await cluster.leader();
  const response = await server.api.request("GET", "/v1/kv/docker/nodes/?keys");
  if (response.status !== 200) return [];
  const keys = JSON.parse(response.body.toString()) as readonly string[];
  return keys.map((key) => key.slice("docker/nodes/".length).replace(/:\d+$/, ""));
}
