import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { getMemberStatuses, getSerfHealth, QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { CONSUL, ConsulAgent } from "../../unit/cluster/gossip/support/consul-agent.ts";
import { SERF, SerfAgent } from "../../unit/cluster/gossip/support/serf-agent.ts";

const FAILURE_TIMEOUT_MS = 90_000;
const TAGS = ["role=node", "dc=dc1", "segment=", "vsn=2", "vsn_min=2", "vsn_max=3", "build=1.8.7:"];

describe("Kvorum servers in a gossip pool with Serf and Consul agents", {
  timeout: 400_000,
}, () => {
  let cluster: Cluster;
  let server: ServerProcess;
  let directory: string;
  let net: string;

  before(async () => {
    if (SERF === undefined && CONSUL === undefined) return;
    cluster = await Cluster.form({ servers: 3, config: QUICK_GOSSIP });
    const [first] = cluster.servers;
    assert(first !== undefined);
    server = first;
    directory = createTempDirectory("peers");
    net = await freeLoopback();
  });
  after(async () => {
    await cluster?.[Symbol.asyncDispose]();
    if (directory !== undefined) removeDirectory(directory);
  });

  const waitForPassing = (name: string): Promise<unknown> =>
    until(`${name} is passing`, async () => (await getSerfHealth(server)).get(name) === "passing");
  const waitForCritical = (name: string): Promise<unknown> =>
    until(
      `${name} is critical`,
      async () => (await getSerfHealth(server)).get(name) === "critical",
      FAILURE_TIMEOUT_MS,
    );
  const waitForRemoval = (name: string): Promise<unknown> =>
    until(
      `${name} is deregistered`,
      async () => !(await getSerfHealth(server)).has(name),
      FAILURE_TIMEOUT_MS,
    );

  it("track a Serf agent in the catalog as passing, critical when killed, and removed on leave", async (t: TestContext) => {
    if (SERF === undefined) return cannotRun(t, "serf (a serf agent in Kvorum's pool)");
    const id = "4e2e6f5c-8f0a-4b9c-9d3e-0c1b2a3d4e5f";
    const args = [...TAGS, `id=${id}`].flatMap((tag) => ["-tag", tag]);
    await using agent = await SerfAgent.start({
      name: "outsider",
      host: `${net}.1`,
      directory,
      args,
    });
    await agent.command("join", `${server.address}:8301`);
    await waitForPassing("outsider");
    const [node] = (
      (await server.api.json("GET", "/v1/catalog/nodes")) as readonly {
        readonly Node: string;
        readonly ID: string;
      }[]
    ).filter(({ Node }) => Node === "outsider");
    assert.equal(node?.ID, id);
    for (const one of cluster.servers)
      await until(
        "the Serf agent sees the server as alive",
        async () => (await agent.statuses()).get(one.name) === "alive",
      );

    await agent.kill();
    await waitForCritical("outsider");
    await agent.restart();
    await agent.command("join", `${server.address}:8301`);
    await waitForPassing("outsider");
    await agent.command("leave");
    await waitForRemoval("outsider");
  });

  it("register a Consul client agent, which treats them as Consul servers", async (t: TestContext) => {
    if (CONSUL === undefined)
      return cannotRun(t, "consul (a Consul client agent in Kvorum's pool)");
    const agent = await ConsulAgent.start({
      name: "client",
      host: `${net}.2`,
      directory,
      args: [`-retry-join=${server.address}`],
    });
    await waitForPassing("client");
    await until(
      "the Consul agent sees all members",
      async () => (await agent.statuses()).size >= 4,
    );
    await until("consul members lists the Kvorum servers", async () => {
      const members = await agent.command("members");
      return cluster.servers.every(({ name }) =>
        new RegExp(`^${name} .*alive +server +1\\.8\\.7 +2 +dc1`, "m").test(members),
      );
    });
    await until("the Consul agent knows three servers", async () => {
      const self = (await agent.get("/v1/agent/self")) as {
        readonly Stats: { readonly consul: { readonly known_servers: string } };
      };
      return self.Stats.consul.known_servers === "3";
    });

    const victim = (await cluster.followers()).find((one) => one !== server);
    assert(victim !== undefined);
    await victim.kill();
    await until(
      "the Consul agent detects the killed server",
      async () => (await agent.statuses()).get(victim.name) !== 1,
      FAILURE_TIMEOUT_MS,
    );
    victim.start();
    await until(
      "the Consul agent sees the server alive again",
      async () => (await agent.statuses()).get(victim.name) === 1,
      FAILURE_TIMEOUT_MS,
    );

    await agent.kill();
    await waitForCritical("client");
    await using back = await ConsulAgent.start({
      name: "client",
      host: `${net}.2`,
      directory,
      args: [],
    });
    await waitForPassing("client");
    await back.command("leave");
    await waitForRemoval("client");
    await until(
      "the Consul agent has left",
      async () => (await getMemberStatuses(server)).get("client") === 3,
    );
  });
});
