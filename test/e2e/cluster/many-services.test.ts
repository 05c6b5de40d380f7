import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: 1, leave_drain_time: "100ms" },
};
const SERVICES = 100;
const CHECKS = 5;
const CONCURRENCY = 16;
const TIMEOUT_MS = 40_000;

describe(`an agent with ${SERVICES} services and ${SERVICES * CHECKS} checks`, {
  timeout: 120_000,
}, () => {
  let cluster: Cluster;
  let agent: ServerProcess;
  let directory: string;

  before(async () => {
    cluster = await Cluster.form({ servers: 1, config: SETTINGS });
    directory = createTempDirectory("many");
    const address = `${await freeLoopback()}.1`;
    agent = new ServerProcess({
      program: PROGRAM,
      name: "many",
      address,
      directory: join(directory, "many"),
      config: { ...SETTINGS, server: false },
    });
    start();
    await agent.waitForHttp();
  });
  after(async () => {
    await agent.kill();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  const start = (): void =>
    agent.start([`-retry-join=${cluster.servers[0]?.address ?? ""}`, "-retry-interval=1s"]);
  const server = (): ServerProcess["api"] => {
    const api = cluster.servers[0]?.api;
    assert(api !== undefined);
    return api;
  };
  /** Summarizes the agent's services and check states in the catalog. */
  const summarizeCatalog = async (): Promise<string> => {
    const { Services } = (await server().json("GET", "/v1/catalog/node/many")) as {
      readonly Services: Readonly<Record<string, unknown>>;
    };
    const checks = (await server().json("GET", "/v1/health/node/many")) as readonly {
      readonly ServiceID: string;
      readonly Status: string;
    }[];
    const own = checks.filter(({ ServiceID }) => ServiceID !== "");
    const of = (status: string): number => own.filter(({ Status }) => Status === status).length;
    return `${Object.keys(Services).length} services, ${of("passing")} passing, ${of("warning")} warning, ${of("critical")} critical`;
  };
  const waitForCatalog = (expected: string): Promise<unknown> =>
    until(
      expected,
      async () => assert.equal(await summarizeCatalog(), expected) === undefined,
      TIMEOUT_MS,
      100,
    );
  const runConcurrently = async (
    count: number,
    work: (at: number) => Promise<void>,
  ): Promise<void> => {
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < count) await work(next++);
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  };
  const put = async (path: string, body?: object): Promise<void> => {
    const response = await agent.api.request("PUT", path, {
      timeoutMs: 30_000,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    assert.equal(response.status, 200, `${path}: ${response.body.toString()}`);
  };

  it("syncs all of them to the catalog, including changes and removals made during the sync", async () => {
    await runConcurrently(SERVICES, async (at) => {
      const checks = Array.from({ length: CHECKS }, (_, which) => ({
        CheckID: `c-${at}-${which}`,
        Name: `check ${which}`,
        TTL: "30m",
        Status: "passing",
      }));
      await put("/v1/agent/service/register", {
        ID: `s-${at}`,
        Name: `service-${at % 20}`,
        Port: 1_000 + at,
        Checks: checks,
      });
      if (at % 4 === 1) await put(`/v1/agent/check/warn/c-${at}-0`);
      if (at % 4 === 2) await put(`/v1/agent/check/fail/c-${at}-1`);
      if (at % 4 === 3) await put(`/v1/agent/service/deregister/s-${at}`);
    });

    await waitForCatalog("75 services, 325 passing, 25 warning, 25 critical");
  });

  it("restores all of them after kill -9, with their last reported status", async () => {
    await agent.kill();
    start();
    await agent.waitForHttp();

    const checks = await until("the agent lists all checks", async () => {
      const found = Object.values(
        (await agent.api.json("GET", "/v1/agent/checks")) as Readonly<
          Record<string, { readonly Status: string }>
        >,
      );
      return found.length === 375 ? found : undefined;
    });
    // Checks that were never updated have no saved status.
    assert.deepEqual(new Set(checks.map(({ Status }) => Status)), new Set(["warning", "critical"]));
    await waitForCatalog("75 services, 0 passing, 25 warning, 350 critical");
  });

  it("re-registers services that the catalog lost while the agent was down, unless they were deregistered", async () => {
    await agent.kill();
    assert.equal(
      (
        await server().request("PUT", "/v1/catalog/deregister", {
          body: JSON.stringify({ Node: "many" }),
        })
      ).status,
      200,
    );
    start();

    await waitForCatalog("75 services, 0 passing, 25 warning, 350 critical");
    await runConcurrently(SERVICES, (at) => put(`/v1/agent/service/deregister/s-${at}`));
    await waitForCatalog("0 services, 0 passing, 0 warning, 0 critical");
  });

  it("does not wait for its checks on shutdown", async () => {
    const check = { TCP: "127.0.0.1:1", Interval: "10s", Status: "passing" };
    await runConcurrently(SERVICES, (at) =>
      put("/v1/agent/service/register", { ID: `s-${at}`, Name: "s", Check: check }),
    );

    assert.equal(await agent.stop(), 0, "the agent exits gracefully");
  });
});
