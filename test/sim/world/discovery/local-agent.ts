import assert from "node:assert/strict";
import { Api, select } from "../api.ts";
import type { Feature, WorldAgent } from "../interfaces.ts";
import { describeResult } from "../requests.ts";

const WITHIN_MS = 20_000;

/** Uses an agent's own features: aliases, sidecars, maintenance, reloads, events and exec. */
export const localAgentFeature: Feature = {
  name: "local-agent",
  share: 0.15,
  excludes: ["quota", "swarm"],
  create(world, random) {
    let rack = "r1";
    return {
      settings: () => ({
        disable_remote_exec: false,
        check_reap_interval: "2s",
        check_deregister_interval_min: "1s",
        node_meta: { rack },
        services: [{ name: `in-${rack}`, token: world.managementToken, check: { ttl: "1h" } }],
      }),
      extendPlatform: ({ agent }, { processes }) => ({
        processes: {
          ...processes,
          async run(request) {
            if (request.command.at(-1) !== "hostname") return processes.run(request);
            const retained = Buffer.from(agent.name);
            await request.onOutput?.(retained);
            return {
              exitCode: 3,
              output: { retained, totalBytes: retained.length },
              timedOut: false,
            };
          },
        },
      }),
      async check() {
        const api = new Api(world, random);
        const agent = random.pick(world.agents);
        rack = "r2";
        await put(agent, "reload");
        await api.expect("catalog/service/in-r2", "*.NodeMeta.rack", ["r2"], WITHIN_MS);
        await checkAliases(api, agent);
        await checkNodeMaintenance(api, agent);
        await checkEvents(api);
      },
    };
  },
};

async function put(agent: WorldAgent, path: string, body?: object): Promise<void> {
  const result = await agent.http("PUT", `/v1/agent/${path}`, { body });
  assert.equal(result.status, 200, `${path} on ${agent.name}: ${describeResult(result)}`);
}

/** Aliases follow a service until its TTL expires, and the agent then reaps it with its sidecar. */
async function checkAliases(api: Api, agent: WorldAgent): Promise<void> {
  const observer = api.random.pick(api.world.agents);
  await put(agent, "service/register", {
    Name: "brief",
    Port: 80,
    Check: { TTL: "5s", Status: "passing", DeregisterCriticalServiceAfter: "2s" },
    Connect: {
      SidecarService: { Proxy: { Upstreams: [{ DestinationName: "db", LocalBindPort: 1 }] } },
    },
  });
  await api.expect("health/connect/brief", "*.Service.Port", [21_000], WITHIN_MS);
  await put(observer, "check/register", {
    Name: "alias",
    AliasNode: agent.name,
    AliasService: "brief",
  });
  const alias = `health/node/${observer.name}?filter=CheckID==alias`;
  await api.expect(alias, "*.Status", ["passing"], WITHIN_MS);
  assert.equal((await agent.http("GET", "/v1/agent/health/service/name/brief")).status, 200);
  await api.expect(alias, "*.Status", ["critical"], WITHIN_MS);
  await api.expect("catalog/service/brief", "", [], WITHIN_MS);
  await api.expect("catalog/connect/brief", "", [], WITHIN_MS);
  await put(observer, "check/deregister/alias");
  await api.expect(alias, "", [], WITHIN_MS);
}

async function checkNodeMaintenance(api: Api, agent: WorldAgent): Promise<void> {
  await put(agent, "check/update/service:in-r2", { Status: "passing", Output: "ready" });
  for (const enable of [false, true, false]) {
    await put(agent, `maintenance?enable=${enable}`);
    await api.expect("health/service/in-r2?passing", "length", enable ? 0 : 1, WITHIN_MS);
  }
}

/** Gossip delivers events on a best-effort basis, so this expects only that one agent gets them. */
async function checkEvents(api: Api): Promise<void> {
  const event = await api.put("event/fire/deploy?service=in-r.", "v2");
  await api.expect("event/list?name=deploy", "*.ID", [select(event, "ID")], WITHIN_MS);
  const Session = select(await api.put("session/create", { Behavior: "delete" }), "ID");
  const prefix = `kv/_rexec/${Session}`;
  await api.put(`${prefix}/job?acquire=${Session}`, { Command: "hostname", Wait: 2e9 });
  await api.put("event/fire/_rexec", { Prefix: "_rexec", Session });
  await api.world.scheduler.sleep(2_000);
  const keys = (await api.get(`${prefix}/?keys`)) as string[];
  const node = keys.find((key) => key.endsWith("/ack"))?.split("/")[2] ?? "no agent";
  await api.expect(
    `${prefix}/${node}/?recurse`,
    "*.Value",
    [null, btoa("3"), btoa(node)],
    WITHIN_MS,
  );
  await api.put(`session/destroy/${Session}`);
  await api.expectStatus(404, "GET", `${prefix}/?keys`);
}
