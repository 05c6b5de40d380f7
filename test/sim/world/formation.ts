import { findDisagreement } from "./agreement.ts";
import type { HttpResult, World, WorldAgent } from "./interfaces.ts";
import { describeResult } from "./requests.ts";

const FORM_WITHIN_MS = 60_000;

/** Starts all agents, and waits until they are one cluster that serves requests. */
export async function formCluster(world: World): Promise<void> {
  const { agents, plan, scheduler } = world;
  for (const agent of agents) agent.start();
  await world.until(() => agents.every(({ running }) => running !== undefined), FORM_WITHIN_MS);
  if (plan.swarm) await formSwarm(world);
  if (!(await world.until(() => findDisagreement(world) === undefined, FORM_WITHIN_MS)))
    scheduler.fail("formation", findDisagreement(world) ?? "");
  for (const agent of agents) await call(agent, "GET", "/v1/catalog/nodes");
}

async function formSwarm({ agents, plan, managementToken }: World): Promise<void> {
  const [first, ...others] = agents;
  if (first === undefined) return;
  const init = { ListenAddr: first.host, AccessToken: managementToken };
  await call(first, "POST", "/v1/engine/swarm/init", init);
  const swarm = await call(first, "GET", "/v1/engine/swarm");
  const { JoinTokens } = swarm.json<{ JoinTokens: { Manager: string; Worker: string } }>();
  for (const agent of others)
    await call(agent, "POST", "/v1/engine/swarm/join", {
      ListenAddr: agent.host,
      RemoteAddrs: [first.host],
      JoinToken: agents.indexOf(agent) < plan.servers ? JoinTokens.Manager : JoinTokens.Worker,
    });
}

async function call(
  agent: WorldAgent,
  method: string,
  path: string,
  body?: object,
): Promise<HttpResult> {
  const result = await agent.http(method, path, { body, timeoutMs: FORM_WITHIN_MS });
  if (result.status !== 200) throw new Error(`${path} on ${agent.name}: ${describeResult(result)}`);
  return result;
}
