import assert from "node:assert/strict";
import type { ClusterOverview } from "../../../src/model/index.ts";
import type { WorldModules } from "../sandbox/sandbox.ts";
import { runScenario } from "../scenarios/scenario.ts";
import type { SimAgent } from "../world/agent.ts";
import type { FeatureRun, WorldAgent } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";

const WITHIN_MS = 180_000;

/** Three servers and a client agent, and the writes that they have acknowledged. */
export class Site {
  readonly world: AgentWorld;
  readonly modules: WorldModules;
  readonly servers: readonly [SimAgent, SimAgent, SimAgent];
  readonly client: SimAgent;
  keys: string[] = [];
  #written = 0;

  constructor(world: AgentWorld, modules: WorldModules) {
    this.world = world;
    this.modules = modules;
    this.servers = [world.getAgent(0), world.getAgent(1), world.getAgent(2)];
    this.client = world.getAgent(3);
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    assert.ok(await this.world.until(condition, WITHIN_MS), `not in time: ${what}`);
  }

  async write(count: number, via: WorldAgent = this.client): Promise<string[]> {
    const keys = Array.from({ length: count }, () => `site/${this.#written++}`);
    for (const key of keys) {
      const put = () => via.http("PUT", `/v1/kv/${key}`, { body: key.padEnd(1_000) });
      await this.until(`a write through ${via.name}`, async () => (await put()).status === 200);
      this.keys.push(key);
    }
    return keys;
  }

  /** Writes keys, and waits until all running servers have stored them. */
  async writeEverywhere(count: number): Promise<void> {
    await this.write(count);
    await this.world.scheduler.sleep(3_000);
  }

  giveUp(keys: readonly string[]): void {
    this.keys = this.keys.filter((key) => !keys.includes(key));
  }

  /** Starts servers, and waits until they see each other. */
  async start(...servers: readonly WorldAgent[]): Promise<void> {
    for (const agent of servers) agent.start();
    await this.until("the servers see each other", () =>
      servers.every(({ server }) =>
        servers.every(({ name }) => server?.pools?.lan.member(name)?.status === "alive"),
      ),
    );
  }

  kill(...agents: readonly WorldAgent[]): void {
    for (const agent of agents) agent.crash(false);
  }

  async remove(agent: WorldAgent, name: string): Promise<void> {
    await this.world.createOperatorPlatform([agent]).files.remove(`${agent.disk.dataDir}/${name}`);
  }

  /** Runs `kvorum recover` as its output advises, and checks the outcome. */
  async recover(
    agent: WorldAgent,
    expected: string,
    flags: Parameters<WorldModules["followAdvice"]>[2] = {},
  ): Promise<string> {
    const { outcome, output } = await this.modules.followAdvice(this.world, agent, flags);
    assert.equal(outcome, expected, output);
    return output;
  }

  /** Runs `kvorum recover -force -yes` on a server whose agent is stopped. Returns the output. */
  async recoverStopped(agent: WorldAgent, atMs?: number, restoresAcls = false): Promise<string> {
    const lines: unknown[] = [];
    const platform = this.world.createOperatorPlatform([agent]);
    const access = { ...platform, masters: [], env: {} };
    this.world.allowNewEpochs();
    const outcome = await this.modules.recoverStoppedServer(
      { platform, access, directory: agent.disk.dataDir, keyFile: "", address: "" },
      { from: [], keep: "", isConfirmed: true, isForced: true, atMs, restoresAcls },
      { print: (...items) => lines.push(...items), onProgress: async () => {} },
    );
    assert.equal(outcome, "done", lines.join("\n"));
    return lines.join("\n");
  }

  async listProblems(via: WorldAgent): Promise<ClusterOverview["Problems"]> {
    const result = await via.http("GET", "/v1/internal/ui/overview");
    return result.status === 200 ? result.json<ClusterOverview>().Problems : [];
  }

  untilReported(via: WorldAgent, pattern: RegExp): Promise<void> {
    return this.until(`${via.name} reports ${pattern}`, async () =>
      (await this.listProblems(via)).some(({ Severity, Code, Message }) =>
        pattern.test(`${Severity} ${Code} ${Message}`),
      ),
    );
  }

  get isWhole(): boolean {
    return this.servers.every(({ server }) => {
      const { configuration, leader } = server?.raft.status() ?? {};
      const voters = configuration?.servers.filter(
        ({ id, suffrage }) => suffrage === "voter" && this.servers.some((each) => each.id === id),
      );
      return leader !== undefined && server?.raft.fault === undefined && voters?.length === 3;
    });
  }

  async checkKeys(via: WorldAgent = this.client): Promise<void> {
    await this.write(1, via);
    const listed = await via.http("GET", "/v1/kv/site/?keys&consistent");
    assert.deepEqual(listed.json<string[]>().toSorted(), this.keys.toSorted());
  }

  /** Checks that all servers vote again, and that the client reads exactly the kept writes. */
  async checkRecovered(): Promise<void> {
    await this.until("all servers vote", () => this.isWhole);
    await this.checkKeys();
  }
}

interface SiteOptions extends Pick<FeatureRun, "prepare" | "settings"> {
  readonly seed?: number;
  readonly featureNames?: readonly string[];
}

export function runSite(
  { seed = 1, featureNames = [], ...hooks }: SiteOptions,
  script: (site: Site) => Promise<void>,
): Promise<void> {
  const onLine = process.env["TRACE"] ? console.log : undefined;
  const options = {
    seed,
    featureNames,
    clients: 1,
    withinMs: 3_600_000,
    onLine,
    ...hooks,
  };
  return runScenario(options, async (world, _api, modules) => {
    const site = new Site(world, modules);
    await site.until("all servers vote", () => site.isWhole);
    await site.writeEverywhere(20);
    await script(site);
  });
}
