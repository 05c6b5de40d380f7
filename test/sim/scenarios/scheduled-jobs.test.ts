import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimContainer } from "../docker/container.ts";
import { SimRandom } from "../engine/random.ts";
import type { WorldModules } from "../sandbox/sandbox.ts";
import type { Api } from "../world/api.ts";
import type { Connection } from "../world/workloads/connection.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";
import { Webhook } from "./webhook.ts";

const WITHIN_MS = 150_000;
const FAILING = "service/shop_report/failing";
const BLOCKED = "service/shop_report/schedule-blocked";
const NAMED_VOLUME = ["state:/data"];

interface Run {
  readonly container: SimContainer;
  readonly agent: AgentWorld["agents"][number];
}

/** A cluster with a Compose job that is due every minute. Its image declares a volume. */
class Site {
  readonly #world: AgentWorld;
  readonly #modules: WorldModules;
  readonly #runs: Run[] = [];

  constructor(world: AgentWorld, modules: WorldModules) {
    this.#world = world;
    this.#modules = modules;
    for (const agent of world.agents)
      modules.getEngine(agent).onEvent((event) => {
        if (event.type === "container" && event.action === "start")
          if (event.container.env.includes("JOB=1"))
            this.#runs.push({ container: event.container, agent });
      });
  }

  /** Runs a command through any agent that is up. */
  async run(operation: (connection: Connection) => Promise<unknown>): Promise<void> {
    const user = new this.#modules.VolumeUser(this.#world, new SimRandom(1));
    assert.equal(await user.run("command", operation), "ok");
  }

  up(more: Readonly<Record<string, string>> = {}, volumes: readonly string[] = []): Promise<void> {
    const labels = { "kvorum.schedule": "* * * * *", ...more };
    const deploy = {
      mode: "replicated-job",
      labels,
      placement: { constraints: ["node.hostname!=s1"] },
    };
    const report = { image: "sim/database:1", environment: ["JOB=1"], volumes, deploy };
    return this.run((connection) =>
      new this.#modules.ComposeClient(connection).up("shop", {
        services: { report },
        volumes: { state: {} },
      }),
    );
  }

  async down(): Promise<void> {
    await this.run((connection) => new this.#modules.ComposeClient(connection).down("shop"));
    await expectWithin(this.#world, WITHIN_MS, () => this.#store.list("tasks").value.length === 0);
  }

  get #store() {
    return this.#world.leader()?.server?.state.workloads ?? assert.fail("no leader");
  }

  #hasState({ container }: Run, state: string): boolean {
    const tasks = this.#store.list("tasks").value;
    return tasks.some(
      ({ status }) => status.containerId === container.id && status.state === state,
    );
  }

  /** Waits until the leader sees the node of an agent in this state. */
  waitForNode({ name }: Run["agent"], state: string): Promise<void> {
    return expectWithin(this.#world, WITHIN_MS, () =>
      this.#store
        .list("nodes")
        .value.some((node) => node.agentName === name && node.status.state === state),
    );
  }

  get hasNewRun(): boolean {
    return this.#runs.length > 0;
  }

  /** Waits for the next run, which continues until the caller ends it. */
  async nextRun(): Promise<Run> {
    await expectWithin(this.#world, WITHIN_MS, () => this.hasNewRun);
    const run = this.#runs.shift() ?? assert.fail();
    await expectWithin(this.#world, WITHIN_MS, () => this.#hasState(run, "running"));
    return run;
  }

  /** Lets the next run append records to its volume and succeed. */
  async completeRun(...records: readonly string[]): Promise<Run> {
    const run = await this.nextRun();
    getContents(run).push(...records);
    run.container.exit(0);
    await expectWithin(this.#world, WITHIN_MS, () => this.#hasState(run, "complete"));
    return run;
  }
}

function getContents({ container }: Run): string[] {
  return (
    container.mounts.find(({ target }) => target === "/data")?.volume?.contents ?? assert.fail()
  );
}

function runSite(
  script: (
    site: Site,
    parts: { world: AgentWorld; api: Api; web: Webhook; modules: WorldModules },
  ) => Promise<void>,
): Promise<void> {
  const web = new Webhook();
  const featureNames = ["workloads", "engine"];
  return runScenario(
    {
      seed: 1,
      servers: 1,
      clients: 2,
      featureNames,
      withinMs: 3_600_000,
      extendPlatform: () => ({ web }),
    },
    (world, api, modules) => script(new Site(world, modules), { world, api, web, modules }),
  );
}

describe("a scheduled Compose job [slow]", () => {
  it("tells the webhook of a failed run and of a hung one, until a run succeeds", () =>
    runSite(async (site, { world, api, web }) => {
      await api.put("notify/receiver/ops", { Type: "webhook", URL: "http://hook/", Delay: "1s" });
      await site.up();
      (await site.nextRun()).container.exit(3);
      await expectWithin(world, WITHIN_MS, () => web.list(FAILING) === "+");
      await site.nextRun();
      await expectWithin(world, 18 * 60_000, () => web.list(BLOCKED) === "+");
      await site.up({ "kvorum.schedule.timeout": "40s" });
      await expectWithin(world, WITHIN_MS, () => web.list(BLOCKED) === "+-");
      assert.equal(web.list(FAILING), "+");
      while (web.list(FAILING) === "+") await site.completeRun();
      assert.equal(web.list(FAILING), "+-");
    }));

  for (const [origin, volumes] of [
    ["image", []],
    ["file", ["/data"]],
  ] as const)
    it(`gets new anonymous volumes on any node, if its ${origin} declares them`, () =>
      runSite(async (site) => {
        await site.up({}, volumes);
        await site.completeRun("state");
        const second = await site.nextRun();
        assert.deepEqual(getContents(second), []);
        second.agent.crash(true);
        assert.notEqual((await site.completeRun()).agent, second.agent);
      }));

  it("waits for the node of its named volume", () =>
    runSite(async (site, { world }) => {
      await site.up({}, NAMED_VOLUME);
      const { agent } = await site.completeRun("state");
      agent.crash(true);
      await world.scheduler.sleep(WITHIN_MS);
      assert.equal(site.hasNewRun, false);
      agent.start();
      assert.deepEqual(getContents(await site.completeRun()), ["state"]);
      await site.down();
      await site.up({}, NAMED_VOLUME);
      assert.deepEqual(getContents(await site.nextRun()), ["state"]);
    }));

  it("keeps data that it wrote after the snapshot that is restored", () =>
    runSite(async (site, { world, api }) => {
      await site.up({}, NAMED_VOLUME);
      await site.completeRun();
      const { body: archive } = await api.send("GET", "snapshot");
      const { agent } = await site.completeRun("state");
      agent.crash(true);
      await site.waitForNode(agent, "down");
      await api.put("snapshot", archive);
      await world.scheduler.sleep(WITHIN_MS);
      assert.equal(site.hasNewRun, false);
      agent.start();
      assert.deepEqual(getContents(await site.nextRun()), ["state"]);
    }));

  it("is not held up by having run on several nodes", () =>
    runSite(async (site, { modules }) => {
      await site.up();
      const first = await site.completeRun();
      first.agent.crash(true);
      await site.completeRun();
      first.agent.start();
      await site.waitForNode(first.agent, "ready");
      await site.down();
      await site.up();
      const { agent } = await site.completeRun();
      await site.run((connection) =>
        new modules.VolumeClient(connection).startTransfer({ kind: "drain", node: agent.name }),
      );
      assert.notEqual((await site.completeRun()).agent, agent);
    }));
});
