import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { getSerfHealth, QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster, RAFT_MULTIPLIER } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: RAFT_MULTIPLIER, leave_drain_time: "100ms" },
};
const missing = findMissingNetworkRequirement();

/** A client agent with its own services and checks. */
class OwnerAgent {
  readonly agent: ServerProcess;
  readonly #cluster: Cluster;

  constructor(
    cluster: Cluster,
    at: {
      readonly address: string;
      readonly namespace?: string | undefined;
      readonly directory: string;
    },
  ) {
    this.#cluster = cluster;
    this.agent = new ServerProcess({
      program: PROGRAM,
      name: "owner",
      ...at,
      config: { ...SETTINGS, server: false, ae_interval: "1s" },
    });
  }

  async start(): Promise<void> {
    this.agent.start([
      ...this.#cluster.servers.map(({ address }) => `-retry-join=${address}`),
      "-retry-interval=1s",
    ]);
    await this.agent.waitForHttp();
  }

  async register(id: string): Promise<void> {
    const body = JSON.stringify({
      ID: id,
      Name: id,
      Check: { CheckID: `${id}-beat`, TTL: "30m", Status: "passing" },
    });
    assert.equal(
      (await this.agent.api.request("PUT", "/v1/agent/service/register", { body })).status,
      200,
    );
  }

  async registerCheck(id: string): Promise<void> {
    const body = JSON.stringify({ ID: id, Name: id, TTL: "30m", Status: "passing" });
    assert.equal(
      (await this.agent.api.request("PUT", "/v1/agent/check/register", { body })).status,
      200,
    );
  }

  /** Deregisters one of the agent's services or checks through a server's catalog API. */
  async remove(
    at: ServerProcess,
    what: { readonly ServiceID?: string; readonly CheckID?: string },
  ): Promise<void> {
    assert.equal(
      (
        await at.api.request("PUT", "/v1/catalog/deregister", {
          body: JSON.stringify({ Node: "owner", ...what }),
        })
      ).status,
      200,
    );
  }

  /**
   * Waits until the agent, its data directory and the catalog have exactly these services and
   * checks.
   */
  async waitForState(services: string, checks: string): Promise<void> {
    await until(`services ${services}; checks ${checks}`, async () => {
      const leader = await this.#cluster.leader();
      const node = (await leader.api.json("GET", "/v1/catalog/node/owner")) as {
        readonly Services: object;
      } | null;
      const known = (await leader.api.json("GET", "/v1/health/node/owner")) as readonly {
        readonly CheckID: string;
      }[];
      const own = async (what: string): Promise<string> =>
        names(Object.keys((await this.agent.api.json("GET", `/v1/agent/${what}`)) as object));
      assert.equal(await own("services"), services, "the agent's services");
      assert.equal(await own("checks"), checks, "the agent's checks");
      assert.equal(names(Object.keys(node?.Services ?? {})), services, "the catalog's services");
      assert.equal(
        names(known.map(({ CheckID }) => CheckID).filter((id) => id !== "serfHealth")),
        checks,
        "the catalog's checks",
      );
      assert.equal(this.#files("services"), services.split(",").length, "service files");
      assert.equal(
        this.#files("checks"),
        checks.split(",").filter((id) => !id.endsWith("-beat")).length,
        "node check files",
      );
      return true;
    });
  }

  #files(what: string): number {
    return readdirSync(join(this.agent.dataDirectory, what)).filter((name) => name.length === 64)
      .length;
  }
}

function names(of: readonly string[]): string {
  return [...of].sort().join(",");
}

describe("a catalog deregistration while the owning agent is down", { timeout: 200_000 }, () => {
  let cluster: Cluster;
  let owner: OwnerAgent;
  let directory: string;

  before(async () => {
    cluster = await Cluster.form({ servers: 3, config: SETTINGS });
    directory = createTempDirectory("removals");
    owner = new OwnerAgent(cluster, { address: `${await freeLoopback()}.1`, directory });
    await owner.start();
    await owner.register("db");
    await owner.register("web");
    await owner.registerCheck("disk");
    await owner.registerCheck("fan");
    await owner.waitForState("db,web", "db-beat,disk,fan,web-beat");
  });
  after(async () => {
    await owner.agent.kill();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  it("is applied to the agent and its disk after it restarts, even under a new leader", async () => {
    await owner.agent.kill();
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    await owner.remove(follower, { ServiceID: "web" });
    await owner.remove(await cluster.leader(), { CheckID: "disk" });
    await (await cluster.leader()).kill();
    await cluster.leader();
    await owner.start();
    await owner.waitForState("db", "db-beat,fan");
  });

  it("is undone by a new registration, which survives kill -9", async () => {
    await owner.register("web");
    await owner.registerCheck("disk");
    await owner.waitForState("db,web", "db-beat,disk,fan,web-beat");
    await owner.agent.kill();
    await owner.start();
    await owner.waitForState("db,web", "db-beat,disk,fan,web-beat");
  });

  it("is applied immediately if the agent is running again", async () => {
    const [follower] = await cluster.followers();
    assert(follower !== undefined);
    await owner.remove(follower, { ServiceID: "db" });
    await owner.remove(follower, { CheckID: "fan" });
    await owner.waitForState("web", "disk,web-beat");
  });
});

describe("a catalog deregistration while the owning agent is partitioned", {
  timeout: 200_000,
}, () => {
  let network: Network;
  let cluster: Cluster;
  let owner: OwnerAgent;
  let directory: string;

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(2);
    const [place, own] = network.hosts;
    assert(place !== undefined && own !== undefined);
    cluster = await Cluster.form({ servers: 1, config: SETTINGS, places: [place] });
    directory = createTempDirectory("removals");
    owner = new OwnerAgent(cluster, { ...own, directory });
    await owner.start();
    for (const id of ["db", "web"]) await owner.register(id);
    await owner.registerCheck("disk");
    await owner.waitForState("db,web", "db-beat,disk,web-beat");
  });
  after(async () => {
    await owner?.agent.kill();
    await cluster?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    if (directory !== undefined) removeDirectory(directory);
  });

  it("is applied after the partition heals, except to services re-registered meanwhile", async (t: TestContext) => {
    if (missing !== undefined) return cannotRun(t, `${missing} (a partitioned agent)`);
    const server = await cluster.leader();
    network.cut(0, 1);
    await until(
      "the agent has failed",
      async () => (await getSerfHealth(server)).get("owner") === "critical",
    );
    await owner.remove(server, { ServiceID: "web" });
    await owner.remove(server, { ServiceID: "db" });
    await owner.remove(server, { CheckID: "disk" });
    await owner.register("db");
    network.heal();
    // Join explicitly, because failed members are only retried every 30 seconds.
    await until(
      "the agent has rejoined",
      async () =>
        (await owner.agent.api.request("PUT", `/v1/agent/join/${server.address}`)).status === 200,
    );
    await owner.waitForState("db", "db-beat");
  });
});
