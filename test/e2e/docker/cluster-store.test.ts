import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, Daemon, missingForDocker } from "./daemon.ts";

const missing = missingForDocker();

interface Entry {
  readonly Key: string;
  readonly Session?: string;
  readonly Value: string | null;
}

describe("a Docker daemon with --cluster-store=consul://…", { timeout: 400_000 }, () => {
  let network: Network;
  let cluster: Cluster;
  let store: ServerProcess;
  let daemons: Daemon[] = [];
  let directory = "";
  const assignedAddresses: string[] = [];

  const daemonTest = (name: string, run: (one: Daemon, two: Daemon) => Promise<void>): void => {
    it(name, async (t: TestContext) => {
      if (missing !== undefined) return cannotRun(t, `${missing} (Docker cluster store)`);
      const [one, two] = daemons;
      assert(one !== undefined && two !== undefined, "both daemons run");
      try {
        await run(one, two);
      } catch (error) {
        console.error(
          [
            ...daemons.map(
              (daemon) => `--- ${daemon.name}\n${daemon.log().split("\n").slice(-15).join("\n")}`,
            ),
            `--- store\n${store.logTail()}`,
          ].join("\n"),
        );
        throw error;
      }
    });
  };

  before(async () => {
    if (missing !== undefined) return;
    directory = createTempDirectory("d");
    network = new Network(2);
    mkdirSync(join(directory, "store"));
    cluster = await Cluster.form({
      servers: 1,
      directory: join(directory, "store"),
      places: [{ address: network.outside, namespace: undefined }],
    });
    store = await cluster.leader();
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    daemons = network.hosts.map(
      (host, at) =>
        new Daemon({
          ...host,
          name: `h${at + 1}`,
          directory: join(directory, `h${at + 1}`),
          store: `${network.outside}:8500`,
        }),
    );
    // Start the daemons sequentially. Daemons that start at the same time find each other's gossip
    // port closed and never retry.
    for (const daemon of daemons) {
      await daemon.start();
      await daemon.docker("import", "-c", 'CMD ["sh"]', image, "busybox:latest");
      await until(
        `${daemon.name} is registered`,
        async () => (await nodeEntry(store, daemon))?.Session,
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

  daemonTest(
    "registers its address under docker/nodes, locked by its session",
    async (one, two) => {
      for (const daemon of [one, two]) {
        const entry = await until("the daemon's address is stored", async () => {
          const found = await nodeEntry(store, daemon);
          return found?.Value === null ? undefined : found;
        });
        assert.equal(Buffer.from(entry.Value ?? "", "base64").toString(), `${daemon.address}:2376`);
        assert.match(entry.Session ?? "", /^[0-9a-f-]{36}$/);
      }
    },
  );

  daemonTest("sees an overlay network created by another daemon", async (one, two) => {
    await one.createOverlay("ov1", "10.90.0.0/24");
    const id = await one.docker(
      "network",
      "ls",
      "--no-trunc",
      "--filter",
      "name=ov1",
      "--format",
      "{{.ID}}",
    );
    const seen = await until(
      "the other daemon lists the network",
      async () =>
        (await two.docker(
          "network",
          "ls",
          "--no-trunc",
          "--filter",
          "name=ov1",
          "--format",
          "{{.ID}}",
        )) || undefined,
    );
    assert.equal(seen, id);
  });

  daemonTest(
    "assigns unique addresses to containers on two hosts, which reach each other by name",
    async (one, two) => {
      assignedAddresses.push(
        await one.startContainer("c1", "ov1"),
        await two.startContainer("c2", "ov1"),
      );
      assert.equal(new Set(assignedAddresses).size, 2);
      assert.match(
        await until(
          "c2 reaches c1",
          () => two.docker("exec", "c2", "ping", "-c1", "-W2", "c1"),
          60_000,
          500,
        ),
        / 0% packet loss/,
      );
      assert.match(
        await until(
          "c1 reaches c2",
          () => one.docker("exec", "c1", "ping", "-c1", "-W2", "c2"),
          60_000,
          500,
        ),
        / 0% packet loss/,
      );
    },
  );

  daemonTest(
    "assigns unique addresses when ten containers start concurrently on two hosts",
    async (one, two) => {
      const started = Array.from({ length: 10 }, (_, at) =>
        (at % 2 === 0 ? one : two).startContainer(`many${at}`, "ov1"),
      );
      assignedAddresses.push(...(await Promise.all(started)));
      assert.equal(
        new Set(assignedAddresses).size,
        assignedAddresses.length,
        assignedAddresses.join(" "),
      );
    },
  );

  daemonTest("keeps its state after the store is killed and restarted", async (one, two) => {
    await store.kill();
    store.start();
    await cluster.leader();
    for (const daemon of [one, two])
      await until(
        `${daemon.name} is registered again`,
        async () => (await nodeEntry(store, daemon))?.Session,
      );
    assert.ok((await one.networks()).includes("ov1"));
    assignedAddresses.push(await two.startContainer("c3", "ov1"));
    assert.equal(
      new Set(assignedAddresses).size,
      assignedAddresses.length,
      assignedAddresses.join(" "),
    );
    await one.createOverlay("ov2", "10.91.0.0/24");
    await until("the other daemon lists the new network", async () =>
      (await two.networks()).includes("ov2"),
    );
  });

  daemonTest("cleans up when the containers and the network are removed", async (one, two) => {
    await two.docker("rm", "-f", "c2", "c3", ...[1, 3, 5, 7, 9].map((at) => `many${at}`));
    await one.docker("rm", "-f", "c1", ...[0, 2, 4, 6, 8].map((at) => `many${at}`));
    await until(
      "the network can be removed",
      async () => (await one.docker("network", "rm", "ov1")) === "ov1",
      60_000,
      500,
    );
    await until(
      "the other daemon no longer lists the network",
      async () => !(await two.networks()).includes("ov1"),
    );
  });
});

async function nodeEntry(store: ServerProcess, daemon: Daemon): Promise<Entry | undefined> {
  const response = await store.api.request("GET", `/v1/kv/docker/nodes/${daemon.address}:2376`);
  return response.status === 200
    ? (JSON.parse(response.body.toString()) as readonly Entry[])[0]
    : undefined;
}
