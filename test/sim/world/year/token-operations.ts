import { defineCases } from "../cases.ts";
import type { WorldAgent } from "../interfaces.ts";
import { restartAgent } from "./machine-operations.ts";
import type { Delivery, Token } from "./tokens.ts";
import type { Year } from "./year.ts";

const countKeptRevocations = defineCases("year/revocations before a restore", [
  "snapshot-restores",
  "application-token-rotations",
]);

const DELIVERIES: readonly Delivery[] = ["set-agent-token", "reload"];
const SHORT_LIFETIME = "8h";

export async function rotateApplicationToken({ applications, tokens }: Year): Promise<boolean> {
  const previous = applications.token;
  await applications.useToken(await tokens.clone(previous));
  await tokens.revoke(previous);
  return true;
}

/** Deploys with a token that expires. The programs get its successor in time. */
export async function expireApplicationToken(year: Year): Promise<boolean> {
  const { site, applications, tokens } = year;
  const lasting = applications.token;
  const expiring = await tokens.clone(lasting, SHORT_LIFETIME);
  await applications.useToken(expiring);
  await applications.deploy(site.random.pick(site.running));
  await year.discovery.expectRight("a deployment with a token that expires");
  await applications.useToken(lasting);
  site.skipDays(1);
  await tokens.retire(expiring);
  return true;
}

export async function rotateAgentToken({ site, tokens }: Year): Promise<boolean> {
  const agent = site.random.pick(site.running);
  const previous = tokens.getAgentToken(agent);
  const next = await tokens.clone(previous);
  tokens.ofAgents.set(agent, next);
  await tokens.deliver(agent, "agent", next, site.random.pick(DELIVERIES));
  await tokens.revoke(previous);
  return true;
}

export async function rotateDnsToken({ site, tokens }: Year): Promise<boolean> {
  const previous = tokens.dns;
  tokens.dns = await tokens.clone(previous);
  const how = site.random.pick(DELIVERIES);
  for (const agent of site.world.agents) await tokens.deliver(agent, "dns", tokens.dns, how);
  await tokens.revoke(previous);
  return true;
}

export function expireAgentToken(year: Year): Promise<boolean> {
  const agent = year.site.random.pick(year.site.running);
  return overlookExpiry(year, agent, "agent", year.tokens.getAgentToken(agent));
}

export function expireDnsToken(year: Year): Promise<boolean> {
  return overlookExpiry(year, year.site.random.pick(year.site.running), "dns", year.tokens.dns);
}

/** Lets one of an agent's tokens expire in use. The operator replaces it once `status` tells. */
async function overlookExpiry(
  { site, tokens, applications, discovery }: Year,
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

/** In configuration files, the token is `acl.tokens.master`, which needs a restart. */
export async function rotateManagementToken(year: Year): Promise<boolean> {
  const { site, tokens } = year;
  const { world } = site;
  const previous = tokens.management;
  if (world.plan.swarm) tokens.management = await tokens.clone(previous);
  else {
    if (site.runningServers.length < world.plan.servers) return false;
    tokens.management = tokens.choose(previous.purpose, previous.rules);
    for (const server of site.runningServers) {
      site.getMachine(server).tokens["master"] = tokens.management.secret;
      await restartAgent(site, server);
      await year.expectDiscovery(`a restart of ${server.name} with a new master token`);
    }
  }
  world.managementToken = tokens.management.secret;
  await tokens.revoke(previous);
  return true;
}

/** Restores a snapshot. A token that it revives or removes fails the seed later. */
export async function restoreSnapshot(year: Year): Promise<boolean> {
  const { site, revocations, backups } = year;
  const { random } = site;
  const snapshot = random.pick(backups);
  site.trace(`the snapshot of index ${snapshot.index} is restored`);
  await site.call(random.pick(site.running), "PUT", "snapshot", { body: snapshot.archive });
  year.syncedRuns.clear();
  countKeptRevocations(revocations.tokens.size);
  return true;
}
