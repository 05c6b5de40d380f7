import type { WorldAgent } from "../../interfaces.ts";
import type { OperatedCluster } from "../site/cluster.ts";
import type { Delivery, Token } from "../site/tokens.ts";
import { restartAgent } from "./machines.ts";

const DELIVERIES: readonly Delivery[] = ["set-agent-token", "reload"];
const SHORT_LIFETIME = "8h";
const LATE_DELIVERY_MS = [5_000, 20_000] as const;

/** Replaces the tokens of the applications, of DNS and of the agents at the same time. */
export async function rotateTokens(cluster: OperatedCluster): Promise<boolean> {
  const rotations = [rotateApplicationToken, rotateDnsToken];
  // The nodes of a swarm get new tokens when a join token is rotated.
  if (!cluster.site.kind.isSwarm) rotations.push(rotateAgentToken);
  await Promise.all(rotations.map((rotate) => rotate(cluster)));
  return true;
}

export async function rotateApplicationToken({
  site,
  applications,
  tokens,
}: OperatedCluster): Promise<boolean> {
  const previous = applications.token;
  await applications.useToken(await tokens.clone(previous));
  // The guide asks for this. A year omits it, and then waits for `status` to ask.
  if (site.world.plan.chain !== undefined)
    for (const [agent, instance] of applications.instances)
      if (instance.kind === "http") await applications.register(agent, instance);
  await tokens.revoke(previous);
  return true;
}

/** Deploys with a token that expires. The programs get its successor in time. */
export async function expireApplicationToken(cluster: OperatedCluster): Promise<boolean> {
  const { site, applications, tokens } = cluster;
  const lasting = applications.token;
  const expiring = await tokens.clone(lasting, SHORT_LIFETIME);
  await applications.useToken(expiring);
  await applications.deploy(site.random.pick(site.running));
  await cluster.discovery.expectRight("a deployment with a token that expires");
  await applications.useToken(lasting);
  site.skipDays(1);
  await tokens.retire(expiring);
  return true;
}

export async function rotateAgentToken({ site, tokens }: OperatedCluster): Promise<boolean> {
  const rotations = site.pickTargets().map(async (agent) => {
    const previous = tokens.getAgentToken(agent);
    const next = await tokens.clone(previous);
    tokens.ofAgents.set(agent, next);
    await tokens.deliver(agent, "agent", next, site.random.pick(DELIVERIES));
    await tokens.revoke(previous);
  });
  await Promise.all(rotations);
  return true;
}

/** Revokes the tokens of agents, which get their successors only some seconds later. */
export async function revokeAgentsEarly({ site, tokens }: OperatedCluster): Promise<boolean> {
  const rotations = site.pickTargets().map(async (agent) => {
    const previous = tokens.getAgentToken(agent);
    const next = await tokens.clone(previous);
    tokens.ofAgents.set(agent, next);
    await tokens.revoke(previous);
    await site.world.scheduler.sleep(site.random.between(...LATE_DELIVERY_MS));
    await tokens.deliver(agent, "agent", next, site.random.pick(DELIVERIES));
  });
  await Promise.all(rotations);
  return true;
}

export async function rotateDnsToken({ site, tokens }: OperatedCluster): Promise<boolean> {
  const previous = tokens.dns;
  tokens.dns = await tokens.clone(previous);
  const how = site.random.pick(DELIVERIES);
  for (const agent of site.world.agents) await tokens.deliver(agent, "dns", tokens.dns, how);
  await tokens.revoke(previous);
  return true;
}

export function expireAgentToken(cluster: OperatedCluster): Promise<boolean> {
  const agent = cluster.site.random.pick(cluster.site.running);
  return overlookExpiry(cluster, agent, "agent", cluster.tokens.getAgentToken(agent));
}

export function expireDnsToken(cluster: OperatedCluster): Promise<boolean> {
  return overlookExpiry(
    cluster,
    cluster.site.random.pick(cluster.site.running),
    "dns",
    cluster.tokens.dns,
  );
}

/** Lets one of an agent's tokens expire in use. The operator replaces it once `status` tells. */
async function overlookExpiry(
  { site, tokens, applications, discovery }: OperatedCluster,
  agent: WorldAgent,
  kind: string,
  lasting: Token,
): Promise<boolean> {
  const how = site.random.pick(DELIVERIES);
  const expiring = await tokens.clone(lasting, SHORT_LIFETIME);
  await tokens.deliver(agent, kind, expiring, how);
  site.skipDays(1);
  await tokens.retire(expiring);
  applications.changeHealth();
  await discovery.expectRightOrReported(`the expiry of the ${kind} token of ${agent.name}`);
  await tokens.deliver(agent, kind, lasting, how);
  return true;
}

/** Replaces the operator's token. One in `acl.tokens.master` needs a restart of the servers. */
export async function rotateManagementToken(cluster: OperatedCluster): Promise<boolean> {
  const { site, tokens } = cluster;
  const { world } = site;
  const previous = tokens.management;
  if (site.kind.acls !== "master") tokens.management = await tokens.clone(previous);
  else {
    if (site.runningServers.length < world.plan.servers) return false;
    tokens.management = tokens.choose(previous.purpose, previous.rules);
    for (const server of site.runningServers) {
      site.getMachine(server).tokens["master"] = tokens.management.secret;
      await restartAgent(site, server);
      await cluster.expectDiscovery(`a restart of ${server.name} with a new master token`);
    }
  }
  world.managementToken = tokens.management.secret;
  await tokens.revoke(previous);
  return true;
}
