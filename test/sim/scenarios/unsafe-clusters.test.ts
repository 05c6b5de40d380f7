import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type ClusterOverview,
  describeProblem,
  type ProblemCode,
  type ReportedProblem,
} from "../../../src/model/index.ts";
import type { SimAgent } from "../world/agent.ts";
import { type Api, select } from "../world/api.ts";
import type { Settings } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";

const MINUTE_MS = 60_000;
const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const RULES = 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }';

/** A cluster whose agents' settings a test changes, and its `status`. */
class Site {
  readonly settings = new Map<string, Settings>();
  common: Settings = {};
  #world: AgentWorld | undefined;

  get world(): AgentWorld {
    assert.ok(this.#world);
    return this.#world;
  }

  run(featureNames: readonly string[], script: (api: Api) => Promise<void>): Promise<void> {
    const settings = ({ host }: { host: string }) => ({
      ...this.common,
      ...this.settings.get(host),
    });
    const options = { seed: 1, clients: 1, featureNames, settings, withinMs: 120 * MINUTE_MS };
    return runScenario(options, (world, api) => {
      this.#world = world;
      return script(api);
    });
  }

  get client(): SimAgent {
    return this.world.getAgent(3);
  }

  get follower(): SimAgent {
    const follower = this.world.servers.find((server) => server !== this.world.leader());
    assert.ok(follower);
    return follower;
  }

  sleep(ms: number): Promise<void> {
    return this.world.scheduler.sleep(ms);
  }

  async restart(agent: SimAgent, settings: Settings, whileOff = () => {}): Promise<void> {
    agent.stop(false);
    await expectWithin(this.world, MINUTE_MS, () => agent.run === undefined);
    this.settings.set(agent.host, settings);
    whileOff();
    agent.start();
    await expectWithin(this.world, MINUTE_MS, () => agent.running !== undefined);
    await this.sleep(10_000);
  }

  async list(token = this.world.managementToken): Promise<readonly ReportedProblem[]> {
    const result = await this.follower.http("GET", "/v1/internal/ui/overview", { token });
    return result.json<ClusterOverview>().Problems;
  }

  /** Waits for a problem whose text matches. */
  async expect(code: ProblemCode, text: RegExp, withinMs = MINUTE_MS): Promise<ReportedProblem> {
    for (const deadline = this.world.scheduler.now + withinMs; ; await this.sleep(2_000)) {
      const problems = await this.list();
      const found = problems.find((each) => each.Code === code && text.test(format(each)));
      if (found !== undefined) return found;
      assert.ok(this.world.scheduler.now < deadline, problems.map(format).join("\n") || "OK");
    }
  }

  async expectNone(withinMs = 30_000): Promise<void> {
    for (const deadline = this.world.scheduler.now + withinMs; ; await this.sleep(2_000)) {
      const problems = await this.list();
      if (problems.length === 0) return;
      assert.ok(this.world.scheduler.now < deadline, problems.map(format).join("\n"));
    }
  }

  /** Adds a receiver, and returns a function that lists the problems for which a message is due. */
  async watchNotices(api: Api): Promise<() => readonly string[]> {
    await api.put("notify/receiver/ops", { Type: "webhook", URL: "http://receiver.test/" });
    return () =>
      (this.world.leader()?.server?.state.notifications.listNotices("ops") ?? [])
        .map(({ problem }) => problem.code)
        .filter((code) => code !== "receiver-failing");
  }
}

function format(problem: ReportedProblem): string {
  const { headline, details } = describeProblem(problem);
  return [headline, ...details].join("\n");
}

async function put(agent: SimAgent, path: string, body?: unknown, token?: string): Promise<void> {
  const result = await agent.http("PUT", `/v1/${path}`, { body, ...(token && { token }) });
  assert.equal(result.status, 200, result.text);
}

async function createToken(api: Api, Description: string, ExpirationTTL?: string) {
  const Name = Description.replaceAll(" ", "-");
  await api.put("acl/policy", { Name, Rules: RULES });
  const token = await api.put("acl/token", { Description, ExpirationTTL, Policies: [{ Name }] });
  return { id: String(select(token, "AccessorID")), secret: String(select(token, "SecretID")) };
}

describe("servers whose settings differ [slow]", () => {
  const ALLOW = { acl: { default_policy: "allow" } };

  it("are critical, and notified without a grace period, if one opens the store", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const listNotices = await site.watchNotices(api);
      const { follower } = site;
      await site.restart(follower, ALLOW);
      const text = new RegExp(`acl.default_policy is allow on ${follower.name} and deny on s., s.`);
      assert.equal((await site.expect("access-differs", text)).Severity, "critical");
      await expectWithin(site.world, 2 * MINUTE_MS, () => listNotices().includes("access-differs"));
      await site.restart(follower, {});
      assert.ok((await site.list()).every(({ Code }) => Code !== "access-differs"));
    });
  });

  it("notify of a rolling change only when it stops halfway", () => {
    const site = new Site();
    site.common = ALLOW;
    return site.run(["acls"], async (api) => {
      const listNotices = await site.watchNotices(api);
      for (const server of site.world.servers.slice(0, 2)) {
        await site.restart(server, { acl: { default_policy: "deny" } });
        await site.expect("access-differs", /acl.default_policy/);
        await site.sleep(8 * MINUTE_MS);
        assert.deepEqual(listNotices(), []);
      }
      await expectWithin(site.world, 4 * MINUTE_MS, () => listNotices().includes("access-differs"));
    });
  });

  it("are a warning for a quota, which a reload begins and ends", () => {
    const site = new Site();
    return site.run([], async () => {
      const { follower } = site;
      site.settings.set(follower.host, { limits: { kv_prefix_quota_bytes: { "app/": 1e6 } } });
      await put(follower, "agent/reload");
      const text = /kv_prefix_quota_bytes is checksum \w+ on s. and unset on.*kvorum reload/s;
      assert.equal((await site.expect("settings-differ", text)).Severity, "warning");
      site.settings.clear();
      await put(follower, "agent/reload");
      await site.expectNone();
    });
  });
});

describe("a gossip key that is not enforced [slow]", () => {
  const buildStep = (step: number): Settings => ({
    encrypt: KEY,
    encrypt_verify_outgoing: step > 1,
    encrypt_verify_incoming: step > 2,
  });

  it("is a problem with the next step as its remedy, until the last agent enforces it", () => {
    const site = new Site();
    site.common = { ...buildStep(1), serf_lan_allowed_cidrs: null };
    return site.run(["acls"], async (api) => {
      const listNotices = await site.watchNotices(api);
      await site.expect("gossip-key-unenforced", /step 2 of 3.* on c4, s1, s2, s3,/);
      for (const agent of site.world.agents) {
        await site.restart(agent, buildStep(2));
        await site.sleep(4 * MINUTE_MS);
        assert.deepEqual(listNotices(), []);
      }
      for (const server of site.world.servers) await site.restart(server, buildStep(3));
      await site.expect("gossip-key-unenforced", /step 3 of 3.* on c4, and/);
      const isNotified = () => listNotices().includes("gossip-key-unenforced");
      await expectWithin(site.world, 12 * MINUTE_MS, isNotified);
      await site.restart(site.client, buildStep(3));
      assert.ok((await site.list()).every(({ Code }) => Code === "receiver-failing"));
    });
  });

  it("is no problem if the trusted networks are named", () => {
    const site = new Site();
    site.common = buildStep(1);
    return site.run(["acls"], async () => {
      await site.sleep(MINUTE_MS);
      assert.deepEqual(await site.list(), []);
    });
  });
});

describe("a refused agent [slow]", () => {
  /** Starts an agent that is no part of the cluster, and that tries to join its servers. */
  function startStray(site: Site, settings: Settings): SimAgent {
    const stray = site.world.addAgent("x1");
    site.settings.set(stray.host, settings);
    stray.start();
    return stray;
  }

  it("is named with its datacenter, until it has joined with the right one", () => {
    const site = new Site();
    return site.run([], async () => {
      const stray = startStray(site, { datacenter: "dcl" });
      await site.expect("datacenter-wrong", /^x1: .*10.0.0.5:8301.*"dcl".*"dc1"/s);
      await site.restart(stray, { datacenter: "dc1" });
      await site.expectNone();
      stray.stop(true);
      await site.sleep(15_000);
      assert.deepEqual(await site.list(), []);
    });
  });

  it("is named if it has tried to join through a client, until it gives up", () => {
    const site = new Site();
    return site.run([], async () => {
      const stray = startStray(site, { datacenter: "dcl", retry_join: null });
      await site.sleep(30_000);
      assert.deepEqual(await site.list(), []);
      await stray.http("PUT", `/v1/agent/join/${site.client.host}`);
      await site.expect("datacenter-wrong", /^x1/);
      stray.stop(false);
      await site.expectNone(3 * MINUTE_MS);
    });
  });

  for (const name of ["x1", "c4"])
    it(`is named as a clone of c4 under the name ${name}, until it has its own ID`, () => {
      const site = new Site();
      return site.run([], async () => {
        const stray = startStray(site, { node_name: name, node_id: site.client.id });
        const text = /10.0.0.5:8301 is refused.* c4 at 10.0.0.4 has the same node ID/;
        await site.expect("node-id-cloned", text);
        await site.sleep(5 * MINUTE_MS);
        await site.expect("node-id-cloned", text, 0);
        await site.restart(stray, { node_name: "x1", node_id: stray.id }, () => stray.disk.wipe());
        await site.expectNone();
      });
    });

  for (const name of ["c4", "c9"])
    it(`is no clone if c4 returns at once with a new address, as ${name}`, () => {
      const site = new Site();
      return site.run([], async () => {
        const { client } = site;
        client.crash(false);
        client.host = "10.0.0.77";
        site.settings.set(client.host, { node_name: name });
        client.start();
        await site.sleep(30_000);
        for (let poll = 0; poll < 20; poll++) {
          await site.sleep(5_000);
          const codes = (await site.list()).map(({ Code }) => Code);
          assert.ok(!codes.includes("node-id-cloned"), codes.join());
        }
      });
    });
});

describe("a flapping check [slow]", () => {
  it("is one problem in both of its states, until it has been steady for two minutes", () => {
    const site = new Site();
    return site.run([], async () => {
      const { client } = site;
      await put(client, "agent/service/register", { Name: "web", Check: { TTL: "1h" } });
      const report = async (status: string): Promise<readonly ReportedProblem[]> => {
        await put(client, `agent/check/${status}/service:web?note=oops`);
        await site.sleep(5_000);
        return site.list();
      };
      await site.sleep(5_000);
      await report("pass");
      const [failing] = await report("fail");
      assert.equal(failing?.Code, "check-failing");
      for (const status of ["pass", "fail", "pass"]) await report(status);
      for (const [status, Severity] of [
        ["fail", "critical"],
        ["pass", "warning"],
      ] as const) {
        const problems = await report(status);
        const summaries = problems.map((each) => [each.ID, each.Code, each.Severity]);
        assert.deepEqual(summaries, [[failing.ID, "check-flapping", Severity]]);
      }
      await site.expect("check-flapping", /changed 7 times since .*; last failure: oops/, 0);
      await site.expectNone(2 * MINUTE_MS);
    });
  });
});

describe("the maintenance of a node that has left [slow]", () => {
  it("stays a problem, is orphaned after three days, and ends with its remedies", () => {
    const site = new Site();
    return site.run([], async () => {
      const { client, follower, world } = site;
      await put(client, "agent/service/register", { Name: "web" });
      await put(client, "agent/service/maintenance/web?enable=true");
      await site.sleep(5_000);
      await put(client, "agent/service/deregister/web");
      await site.expectNone();
      await put(client, "agent/service/register", { Name: "db" });
      await put(client, "agent/service/maintenance/db?enable=true");
      await put(client, "agent/maintenance?enable=true&reason=disk");
      await site.sleep(5_000);
      client.stop(true);
      await site.sleep(MINUTE_MS);
      world.scheduler.skippedMs += 71 * 60 * MINUTE_MS;
      assert.ok((await site.expect("maintenance", /^c4: .*\ndisk\n/, 0)).Deleted);
      world.scheduler.skippedMs += 60 * MINUTE_MS;
      const { Remedies = [] } = await site.expect("maintenance-orphaned", /^c4: /, 0);
      const commands = Remedies.map(({ Params }) => String(Params?.["command"]));
      const prefix = "kvorum maint -disable -node=c4";
      assert.deepEqual(commands.slice(0, 2), [prefix, `${prefix} -service=db`]);
      for (const command of commands) {
        const [, service] = command.split("-service=");
        await put(
          follower,
          `catalog/maintenance/c4?enable=false${service ? `&service-id=${service}` : ""}`,
        );
      }
      await site.expectNone();
    });
  });
});

describe("a token in use [slow]", () => {
  it("of an agent is named before and after its expiry, until the agent has another", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const { id, secret } = await createToken(api, "agent of c4", "20m");
      await put(site.client, "agent/token/agent", { Token: secret });
      await site.sleep(14 * MINUTE_MS);
      assert.deepEqual(await site.list(), []);
      const text = new RegExp(`^${id}: .*\\(agent of c4\\)\\n.*the agent token of c4`);
      await site.expect("token-expiring", text, 2 * MINUTE_MS);
      await site.sleep(15 * MINUTE_MS);
      assert.equal((await site.expect("token-expired", text, 0)).Severity, "critical");
      assert.ok(!JSON.stringify(await site.list()).includes(secret));

      const operator = await api.withRules("operator", 'operator = "read"');
      const shown = (await site.list(operator.token)).find(({ Token }) => Token === id);
      assert.deepEqual([shown?.Code, shown?.TokenDescription], ["token-expired", undefined]);
      assert.ok(!JSON.stringify(await site.list("anonymous")).includes(id));

      await put(site.client, "agent/token/agent", { Token: (await createToken(api, "b")).secret });
      await site.expectNone(MINUTE_MS);
    });
  });

  it("of an application is named in the last quarter of a long life, until it is deleted", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const { id, secret: token } = await createToken(api, "shop", "96h");
      await site.sleep(15_000);
      const read = () => site.client.http("GET", "/v1/catalog/services", { token });
      await read();
      assert.deepEqual(await site.list(), []);
      site.world.scheduler.skippedMs += 73 * 60 * MINUTE_MS;
      await site.sleep(MINUTE_MS);
      assert.deepEqual(await site.list(), []);
      await read();
      await site.expect("token-expiring", /\(shop\)\n.*requests through c4 present it/);
      await api.delete(`acl/token/${id}`);
      await site.expectNone();
    });
  });

  it("of an idle registration is named, until the service is registered again", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const { follower, world } = site;
      const { secret } = await createToken(api, "web", "96h");
      await put(follower, "agent/service/register", { Name: "web" }, secret);
      await site.sleep(MINUTE_MS);
      const text = /\(web\)\n.*a service or check on s. is registered/;
      world.scheduler.skippedMs += 73 * 60 * MINUTE_MS;
      await site.expect("token-expiring", text);
      world.scheduler.skippedMs += 24 * 60 * MINUTE_MS;
      await site.sleep(3 * MINUTE_MS);
      await site.expect("token-expired", text, 0);
      await put(follower, "agent/service/register", { Name: "web" });
      await site.expectNone();
    });
  });

  it("of a deployment is named only once the agent needs it, if it is short-lived", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const { client } = site;
      const { secret } = await createToken(api, "web", "1m");
      await put(client, "agent/service/register", { Name: "web", Check: { TTL: "1h" } }, secret);
      for (const status of ["pass", "fail", "pass"]) {
        await site.sleep(MINUTE_MS);
        await put(client, `agent/check/${status}/service:web`);
      }
      await site.sleep(10_000);
      assert.deepEqual(await site.list(), []);
      await api.put("catalog/deregister", { Node: client.name, ServiceID: "web" });
      const text = /\(web\)\n.*a service or check on c4 is registered/;
      await site.expect("token-expired", text, 4 * MINUTE_MS);
    });
  });

  it("of an application is named only if it keeps being presented after its expiry", () => {
    const site = new Site();
    return site.run(["acls"], async (api) => {
      const { secret: token } = await createToken(api, "shop", "3m");
      const read = () => site.client.http("GET", "/v1/catalog/services", { token });
      while ((await read()).status === 200) {
        assert.deepEqual(await site.list(), []);
        await site.sleep(10_000);
      }
      await site.sleep(MINUTE_MS);
      assert.deepEqual(await site.list(), []);
      assert.equal((await read()).status, 403);
      await site.expect("token-expired", /\(shop\)\n.*requests through c4 present it/);
      await site.expectNone(2.5 * MINUTE_MS);
    });
  });
});
