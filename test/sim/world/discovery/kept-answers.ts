import assert from "node:assert/strict";
import type { SimRandom } from "../../engine/random.ts";
import { Api, mayBeRestoredSince, select } from "../api.ts";
import type {
  AgentRun,
  Feature,
  FeatureRun,
  HttpResult,
  World,
  WorldAgent,
} from "../interfaces.ts";

const SERVICE = { service: "kept", connect: false, tags: [], nodeMeta: {} };
const PATH = "/v1/health/service/kept";
const NODES = ["kept-1", "kept-hidden"];
const READER_RULES = `service "kept" { policy = "read" } node "kept-1" { policy = "read" }`;
/** The lease of a second, and a margin for clock rates. */
const MAX_LAG_MS = 1_200;
const SAMPLE_MS = 20;

/**
 * An answer that an agent keeps is as right as one that it could have fetched a second earlier. It
 * never goes back in time, includes the agent's own changes, and follows its token's permissions.
 */
export const keptAnswersFeature: Feature = {
  name: "kept-answers",
  share: 0.4,
  excludes: ["quota"],
  create: (world, random) => new KeptAnswersRun(world, random),
};

class KeptAnswersRun implements FeatureRun {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #api: Api;
  /** The service's index on each server that knew a leader, over time. */
  readonly #samples: { readonly ms: number; readonly name: string; readonly index: number }[] = [];
  /** The service's index on each server that knew no leader at the last sample. */
  readonly #leaderless = new Map<string, number>();
  /** The highest index that each run of an agent has shown. */
  readonly #shown = new WeakMap<AgentRun, number>();
  #readerToken: string | undefined;
  #version = 0;
  #startMs = 0;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
    this.#api = new Api(world, random);
  }

  async setUp(): Promise<void> {
    if (this.#world.plan.acls)
      this.#readerToken = (await this.#api.withRules("kept", READER_RULES)).token;
    for (const node of NODES) await this.#api.put("catalog/register", this.#buildChange(node));
    const isReplicated = ({ server }: WorldAgent): boolean =>
      !server || server.state.health.serviceNodes(SERVICE).value.length === NODES.length;
    assert.ok(await this.#world.until(() => this.#world.agents.every(isReplicated), 60_000));
  }

  async run(signal: AbortSignal): Promise<void> {
    const { agents, scheduler } = this.#world;
    this.#startMs = scheduler.now;
    const repeat = async (pauseMs: () => number, action: () => unknown): Promise<void> => {
      for (; !signal.aborted; await scheduler.sleep(pauseMs())) action();
    };
    const write = (): Promise<HttpResult> => this.#write(this.#random.pick(agents));
    await Promise.all([
      repeat(
        () => SAMPLE_MS,
        () => this.#sample(),
      ),
      repeat(() => this.#random.int(3_000), write),
      ...agents.map((agent) =>
        repeat(
          () => this.#random.int(agent.server ? 2_000 : 400),
          () => this.#read(agent),
        ),
      ),
    ]);
  }

  async check(): Promise<void> {
    const { agents, plan } = this.#world;
    for (const agent of agents) await this.#checkOwnChanges(agent);
    if (plan.acls) await this.#checkPermissions(agents.at(-1) ?? assert.fail());
    for (const Node of NODES) await this.#api.put("catalog/deregister", { Node });
  }

  #buildChange(Node: string): object {
    const Service = { Service: SERVICE.service, Port: ++this.#version };
    return { Node, Address: "10.9.8.1", Service };
  }

  #write(agent: WorldAgent): Promise<HttpResult> {
    return agent.http("PUT", "/v1/catalog/register", { body: this.#buildChange("kept-1") });
  }

  #sample(): void {
    const { agents, scheduler } = this.#world;
    for (const { server, name } of agents) {
      const previous = this.#leaderless.get(name);
      this.#leaderless.delete(name);
      if (server === undefined) continue;
      const { index } = server.state.health.serviceNodes(SERVICE);
      if (server.raft.status().leader === undefined) this.#leaderless.set(name, index);
      // A new leader can answer waiting reads, and then commit writes, between two samples.
      else this.#samples.push({ ms: scheduler.now, name, index: previous ?? index });
    }
  }

  /** Returns the lowest index that a server with a leader could have returned since a time. */
  #findOldestIndex(sinceMs: number): number {
    const { faults, scheduler } = this.#world;
    const frozen = faults
      .filter(
        ({ kind, fromMs, toMs }) => kind === "pause" && fromMs < sinceMs && toMs > scheduler.now,
      )
      .flatMap(({ agents }) => agents);
    const first = this.#samples.findLastIndex(({ ms }) => ms < sinceMs) + 1;
    const recent = this.#samples.slice(first).filter(({ name }) => !frozen.includes(name));
    return Math.min(...recent.map(({ index }) => index));
  }

  async #read(agent: WorldAgent): Promise<void> {
    const { scheduler } = this.#world;
    const { run } = agent;
    if (run === undefined) return;
    const startMs = scheduler.now;
    const shown = this.#shown.get(run) ?? 0;
    const token = this.#random.int(2) === 0 ? this.#readerToken : undefined;
    const query = this.#random.int(8) === 0 ? "" : "?stale";
    const result = await agent.http("GET", PATH + query, token === undefined ? {} : { token });
    if (result.status !== 200 || agent.run !== run) return;
    if (mayBeRestoredSince(this.#world, this.#startMs)) return;
    const index = Number(result.headers["x-consul-index"]);
    const fail = (rule: string, problem: string): void =>
      scheduler.fail(`kept-answers/${rule}`, `${agent.name} shows index ${index}, ${problem}`);
    if (index < shown) fail("order", `after it has shown ${shown}`);
    this.#shown.set(run, Math.max(index, this.#shown.get(run) ?? 0));
    const nodes = String(select(result.json(), "*.Node.Node"));
    const visible = token === undefined ? NODES.join() : NODES[0];
    // A restarted server without a leader can be as old as its last snapshot.
    const hasLeader = result.headers["x-consul-knownleader"] === "true";
    const isLeak = token !== undefined && nodes.includes("hidden");
    if (isLeak || (hasLeader && nodes !== visible))
      fail("tokens", `with [${nodes}] instead of [${visible}]`);
    const isCovered = startMs - MAX_LAG_MS > this.#startMs;
    if (!hasLeader || !isCovered) return;
    const oldest = this.#findOldestIndex(startMs - MAX_LAG_MS);
    if (index < oldest && Number.isFinite(oldest))
      fail("age", `but every server with a leader has had ${oldest} for over a second`);
  }

  async #checkOwnChanges(agent: WorldAgent): Promise<void> {
    // A server's stale reads of its own state are not kept.
    if (agent.server) return;
    for (let round = 0; round < 6; round++) {
      assert.equal((await this.#write(agent)).status, 200);
      for (let repeat = 0; repeat < 3; repeat++) {
        const port = select((await agent.http("GET", `${PATH}?stale`)).json(), "0.Service.Port");
        assert.equal(port, this.#version, `${agent.name} does not show its own change`);
      }
    }
  }

  async #checkPermissions(agent: WorldAgent): Promise<void> {
    const { scheduler, agents } = this.#world;
    const token = this.#readerToken ?? assert.fail();
    const administrator = agents[0] ?? assert.fail();
    const expectNodes = async (expected: string): Promise<void> => {
      for (let repeat = 0; repeat < 4; repeat++, await scheduler.sleep(50)) {
        const result = await agent.http("GET", `${PATH}?stale`, { token });
        const nodes = result.status === 200 ? select(result.json(), "*.Node.Node") : result.status;
        assert.equal(String(nodes), expected, "a kept answer has outlasted its permissions");
      }
    };
    const change = async (method: string, path: string, body?: object): Promise<void> => {
      assert.equal((await administrator.http(method, `/v1/acl/${path}`, { body })).status, 200);
      await scheduler.sleep(MAX_LAG_MS);
    };
    await expectNodes("kept-1");
    const policy = await this.#api.get("acl/policy/name/kept", "ID");
    await change("PUT", `policy/${policy}`, { Name: "kept", Rules: "" });
    await expectNodes("");
    await change(
      "DELETE",
      `token/${await this.#api.withToken(token).get("acl/token/self", "AccessorID")}`,
    );
    await expectNodes("403");
  }
}
