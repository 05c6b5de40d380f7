import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { RuntimeConfig } from "../../../../src/daemon/config/index.ts";
import { planFromOwnFiles, StoppedServer } from "../../../../src/daemon/recovery/index.ts";
import { type RunningServer, startServerAgent } from "../../../../src/daemon/roles/index.ts";
import {
  createRealPlatform,
  type OsSignalSource,
  type StopSignal,
} from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, READ, TestCluster, WRITE } from "../../server/cluster.ts";

const HTTP = { ...createServerConfig(1).http, listen: ["127.0.0.1:0"] };

/** Starts a node on the real platform, with signals supplied by the test. */
async function start(
  scope: Scope,
  config: RuntimeConfig,
  signals?: OsSignalSource,
): Promise<RunningServer> {
  const { signals: _own, ...platform } = createRealPlatform(scope, {
    log: { level: "error", write: (text) => process.stderr.write(text) },
  });
  return scope.use(
    await startServerAgent({
      config,
      platform: signals === undefined ? platform : { ...platform, signals },
    }),
  );
}

async function waitForLeadership(node: RunningServer): Promise<void> {
  await until(
    "the node is the leader",
    () => node.raft.status().role === "leader" && node.raft.holdsLease(),
    60_000,
    5,
  );
}

async function withTempDir(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "kvorum-node-"));
  try {
    await run(directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

describe("startServerAgent", () => {
  it("accepts an HTTP write immediately after starting in dev mode", async () => {
    await using scope = new Scope();
    const node = await start(scope, createServerConfig(1, { devMode: true, http: HTTP }));
    const url = `http://${node.httpAddresses[0]}/v1/kv/greeting`;

    const put = await fetch(url, { method: "PUT", body: "hello" });

    assert.equal((await put.text()).trim(), "true");
    assert.equal(await (await fetch(`${url}?raw`)).text(), "hello");
    const self = (await (await fetch(url.replace("kv/greeting", "agent/self"))).json()) as {
      readonly Config: { readonly NodeName: string };
    };
    assert.equal(self.Config.NodeName, "s1");
  });

  it("preserves its ID and data across a restart", () =>
    withTempDir(async (directory) => {
      const config = createServerConfig(1, { nodeId: "", dataDir: directory, bootstrap: true });
      const ids: string[] = [];
      for (const round of [1, 2]) {
        await using scope = new Scope();
        const node = await start(scope, config);
        await waitForLeadership(node);
        ids.push(node.id);
        const { value } = await node.backend.call("KV.Get", { key: "k" as never, options: READ });
        assert.equal(value?.value, round === 1 ? undefined : "1");
        await node.backend.call("KV.Apply", {
          write: { verb: "set", key: "k" as never, value: Buffer.from("1"), flags: 0n },
          options: WRITE,
        });
      }
      assert.equal(ids[0], ids[1]);
    }));

  it("rejects a data directory that is already in use", () =>
    withTempDir(async (directory) => {
      await using scope = new Scope();
      await start(scope, createServerConfig(1, { dataDir: directory, bootstrap: true }));

      await assert.rejects(
        start(
          scope,
          createServerConfig(2, { nodeId: "", dataDir: directory, rpcBind: "127.0.0.1:0" }),
        ),
        { code: "disk" },
      );
    }));

  it("stops on SIGTERM, and leaves the cluster only if leave_on_terminate is set [slow]", async () => {
    for (const leaveOnTerminate of [false, true]) {
      await using cluster = await TestCluster.start(2);
      await using scope = new Scope();
      let send: (signal: StopSignal) => void = () => undefined;
      const signals: OsSignalSource = {
        onSignal: (listener) => {
          send = listener;
          return { [Symbol.dispose]: () => undefined };
        },
      };
      const node = await start(scope, createServerConfig(3, { leaveOnTerminate }), signals);
      await cluster.leader.backend.call("Operator.RaftAddPeer", {
        address: node.rpcAddress,
        options: WRITE,
      });
      await cluster.waitForVoters(3);

      send("SIGTERM");

      assert.equal(await node.stopped, "terminate");
      await until(
        "the Raft configuration has the expected size",
        () =>
          cluster.leader.raft.status().configuration.servers.length === (leaveOnTerminate ? 2 : 3),
      );
    }
  });

  it("plans and performs a single-server recovery after quorum loss [slow]", () =>
    withTempDir(async (directory) => {
      await using cluster = await TestCluster.start(2);
      const config = createServerConfig(3, { dataDir: directory });
      const node = await cluster.add(3, config);
      await cluster.leader.backend.call("Operator.RaftAddPeer", {
        address: node.rpcAddress,
        options: WRITE,
      });
      await cluster.waitForVoters(3);
      await cluster.leader.backend.call("KV.Apply", {
        write: { verb: "set", key: "k" as never, value: Buffer.from("1"), flags: 0n },
        options: WRITE,
      });
      await until(
        "the write is replicated",
        () => node.state.kv.get("k" as never).value !== undefined,
      );
      await cluster.stop(node);
      await using scope = new Scope();
      const platform = createRealPlatform(scope, {
        log: { level: "error", write: () => undefined },
      });

      const access = { ...platform, masters: [], env: {} };
      // A second recovery of the same files must give the same state.
      for (const voters of [3, 1]) {
        const server = await StoppedServer.open({
          platform,
          access,
          directory,
          keyFile: "",
          address: "127.0.0.1:8300",
        });
        const plan = await planFromOwnFiles(server.survey);
        assert.equal(plan.trace.configuration.servers.length, voters);
        assert.equal(server.describeSelf(plan).id, node.id);
        assert.equal(await server.install(plan), 1);
      }

      const alone = await start(scope, config);
      await waitForLeadership(alone);
      assert.equal(
        (await alone.backend.call("KV.Get", { key: "k" as never, options: READ })).value?.value,
        "1",
      );
    }));

  it("applies peers.json at startup and deletes it", () =>
    withTempDir(async (directory) => {
      const config = createServerConfig(1, { dataDir: directory, bootstrap: true });
      {
        await using scope = new Scope();
        await waitForLeadership(await start(scope, config));
      }
      const other = "00000000-0000-4000-8000-000000000009";
      const peers = [
        { id: config.nodeId, address: "127.0.0.1:8300" },
        { id: other, address: "127.0.0.1:8301", non_voter: true },
      ];
      await writeFile(join(directory, "raft", "peers.json"), JSON.stringify(peers));
      await using scope = new Scope();

      const node = await start(scope, config);

      await waitForLeadership(node);
      assert.deepEqual(
        node.raft.status().configuration.servers.map((server) => [server.id, server.suffrage]),
        [
          [config.nodeId, "voter"],
          [other, "learner"],
        ],
      );
      await assert.rejects(
        import("node:fs/promises").then(({ stat }) => stat(join(directory, "raft", "peers.json"))),
        { code: "ENOENT" },
      );
    }));
});

describe("servers whose addresses have all changed", () => {
  it("reconnect through announced addresses and update the Raft configuration [slow]", async () => {
    const directories = await Promise.all(
      [1, 2, 3].map(() => mkdtemp(join(tmpdir(), "kvorum-move-"))),
    );
    try {
      const configs = [1, 2, 3].map((number, at) =>
        createServerConfig(number, { dataDir: directories[at] ?? "", bootstrap: number === 1 }),
      );
      {
        await using cluster = new TestCluster();
        for (const [at, config] of configs.entries()) await cluster.add(at + 1, config);
        const [first, second, third] = cluster.nodes;
        assert.ok(first !== undefined && second !== undefined && third !== undefined);
        await waitForLeadership(first);
        for (const node of [second, third])
          await first.backend.call("Operator.RaftAddPeer", {
            address: node.rpcAddress,
            options: WRITE,
          });
        await cluster.waitForVoters(3);
        await first.backend.call("KV.Apply", {
          write: { verb: "set", key: "k" as never, value: Buffer.from("1"), flags: 0n },
          options: WRITE,
        });
      }
      await using moved = new TestCluster();
      const seed = await moved.add(1, {
        ...configs[0],
        rpcBind: "127.0.0.2:0",
        rpcAdvertise: "127.0.0.2:0",
      });
      const join_ = { ...createServerConfig(1).join, retryJoin: [seed.rpcAddress] };
      for (const number of [2, 3])
        await moved.add(number, {
          ...configs[number - 1],
          rpcBind: `127.0.0.${number + 1}:0`,
          rpcAdvertise: `127.0.0.${number + 1}:0`,
          join: join_,
        });

      await until("a leader is elected", () =>
        moved.nodes.some((node) => node.raft.status().role === "leader"),
      );
      assert.equal(
        (await seed.backend.call("KV.Get", { key: "k" as never, options: READ })).value?.value,
        "1",
      );
      const wanted = moved.nodes.map((node) => node.rpcAddress).sort();
      await until("the Raft configuration has the new addresses", () => {
        const noted = seed.raft
          .status()
          .configuration.servers.map((server) => server.address)
          .sort();
        return wanted.join() === noted.join();
      });
    } finally {
      await Promise.all(
        directories.map((directory) => rm(directory, { recursive: true, force: true })),
      );
    }
  });
});
