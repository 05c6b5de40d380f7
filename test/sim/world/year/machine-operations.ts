import type { WorldAgent } from "../interfaces.ts";
import { readCertificate } from "./revocations.ts";
import { PATIENCE_MS, type Site } from "./site.ts";
import { inspectSwarm, readJoinAddress, readSwarmInfo } from "./swarm.ts";
import type { Year } from "./year.ts";

export async function restartAgent(site: Site, agent: WorldAgent): Promise<void> {
  await site.stop(agent);
  await site.start(agent);
}

/** Restarts an agent. A client may get another `leave_on_terminate` for the next time. */
export async function restart({ site }: Year): Promise<boolean> {
  const agent = site.random.pick(site.restartable);
  if (!site.isServer(agent)) site.getMachine(agent).leavesOnTerminate = site.random.chance(0.5);
  await restartAgent(site, agent);
  return true;
}

export async function reload({ site }: Year): Promise<boolean> {
  for (const agent of site.running) await site.reload(agent);
  return true;
}

export async function redeploy({ site, applications }: Year): Promise<boolean> {
  for (const agent of site.running) if (site.random.chance(0.6)) await applications.deploy(agent);
  return true;
}

export async function changeAddress({ site }: Year): Promise<boolean> {
  const agent = site.random.pick(site.restartable);
  await site.stop(agent);
  site.world.internet.links.powerOff(agent.host);
  agent.host = `10.0.3.${site.nextSerial()}`;
  site.trace(`${agent.name} moves to ${agent.host}`);
  await site.start(agent);
  return true;
}

export function changeName(year: Year): Promise<boolean> {
  return year.site.world.plan.swarm ? rejoinWithNewName(year) : restartWithNewName(year);
}

async function restartWithNewName(year: Year): Promise<boolean> {
  const { site, tokens } = year;
  const agent = site.random.pick(site.restartable);
  const name = chooseName(site, agent);
  const previous = tokens.getAgentToken(agent);
  const next = tokens.chooseForAgent(name);
  await tokens.createMissing();
  await site.stop(agent);
  agent.name = name;
  tokens.ofAgents.set(agent, next);
  await tokens.deliver(agent, "agent", next, "reload");
  await site.start(agent);
  await year.expectDiscovery(`a restart as ${name}`);
  await tokens.revoke(previous);
  return true;
}

/** Lets a worker leave, which discards its certificate, and joins it again. */
async function rejoinWithNewName(year: Year): Promise<boolean> {
  const { site, applications } = year;
  const agent = site.random.pick(site.runningClients);
  const name = chooseName(site, agent);
  const { NodeID } = await readSwarmInfo(site, agent);
  await applications.remove(agent);
  await site.call(agent, "POST", "engine/swarm/leave", { timeoutMs: PATIENCE_MS });
  await site.administer("DELETE", `engine/nodes/${NodeID}`);
  await site.stop(agent);
  agent.name = name;
  await site.start(agent);
  await joinAsWorker(year, agent);
  return true;
}

/** Removes the node of a worker whose machine has died, and joins a new machine in its place. */
export async function replaceWorker(year: Year): Promise<boolean> {
  const { site, applications, revocations } = year;
  const agent = site.random.pick(site.runningClients);
  const certificate = readCertificate(agent);
  const { NodeID } = await readSwarmInfo(site, agent);
  agent.wipe();
  applications.instances.delete(agent);
  await site.administer("DELETE", `engine/nodes/${NodeID}?force=true`);
  revocations.certificates.set(certificate, "the removal of its node");
  await year.discovery.expectRight(`the removal of ${agent.name}`);
  await site.start(agent);
  await joinAsWorker(year, agent);
  return true;
}

/** Runs the join command that a manager prints, and sets the machine up. */
async function joinAsWorker(
  { site, tokens, applications }: Year,
  agent: WorldAgent,
): Promise<void> {
  const body = {
    ListenAddr: agent.host,
    RemoteAddrs: [await readJoinAddress(site, site.random.pick(site.runningServers))],
    JoinToken: (await inspectSwarm(site)).JoinTokens.Worker,
  };
  await site.call(agent, "POST", "engine/swarm/join", { body, timeoutMs: PATIENCE_MS });
  await tokens.deliver(agent, "dns", tokens.dns, "set-agent-token");
  await applications.deploy(agent);
}

function chooseName(site: Site, agent: WorldAgent): string {
  const name = `${site.isServer(agent) ? "server" : "client"}-${site.nextSerial()}`;
  site.trace(`${agent.name} becomes ${name}`);
  return name;
}

/** Shuts a machine down or cuts its power. It stays off during the next operations. */
export async function switchOff({ site }: Year): Promise<boolean> {
  const agent = chooseAbsentee(site);
  if (agent === undefined) return false;
  if (site.random.chance(0.5)) await site.stop(agent);
  cutPower(site, agent);
  return true;
}

/** Like `switchOff`, but the machine's route is withdrawn, so no datagram can be sent to it. */
export async function loseMachineAndRoute({ site }: Year): Promise<boolean> {
  const agent = chooseAbsentee(site);
  if (agent === undefined) return false;
  site.trace(`there is no route to ${agent.name}`);
  site.world.internet.links.unroutable.add(agent.host);
  cutPower(site, agent);
  return true;
}

function chooseAbsentee(site: Site): WorldAgent | undefined {
  if (site.absent !== undefined) return undefined;
  const hasSpareServer = site.world.plan.servers >= 3;
  return site.random.pick(site.running.filter((agent) => hasSpareServer || !site.isServer(agent)));
}

function cutPower(site: Site, agent: WorldAgent): void {
  // Days lie between two operations, in which the kernel has written everything.
  agent.disk.tree.syncAll();
  agent.crash(true);
  site.world.internet.links.powerOff(agent.host);
}

/** Starts the machine that was off, and runs the commands that it has missed. */
export async function switchOn(site: Site, agent: WorldAgent): Promise<void> {
  site.world.internet.links.unroutable.delete(agent.host);
  await site.start(agent);
  const { missedCommands } = site.getMachine(agent);
  for (const run of missedCommands.values()) await run();
  missedCommands.clear();
}
