import { addMasterKey, readMasterKeys } from "../../../disk/key-file.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { REMOVED_NODE, refuseCertificate, waitForReplication } from "../decisions/revocations.ts";
import type { OperatedCluster } from "../site/cluster.ts";
import { PATIENCE_MS, readCertificate, type Site } from "../site/site.ts";
import { inspectSwarm, readJoinAddress, readSwarmInfo, removeNode } from "../site/swarm.ts";

export async function restartAgent(site: Site, agent: WorldAgent): Promise<void> {
  await site.stop(agent);
  await site.start(agent);
}

async function forEach(
  agents: readonly WorldAgent[],
  act: (agent: WorldAgent) => Promise<unknown>,
): Promise<void> {
  await Promise.all(agents.map(act));
}

/** Lets the operator work while some agents are down, if a server still runs, and starts them. */
async function startAfterWork(
  { site, ledger }: OperatedCluster,
  down: readonly WorldAgent[],
): Promise<void> {
  if (site.runningServers.length > site.kind.servers / 2) await ledger.revise(down);
  await forEach(down, (agent) => site.start(agent));
}

/** In a swarm, a manager must be demoted before it leaves, so only workers do. */
function pickLeavers(site: Site): readonly WorldAgent[] {
  return site.pickTargets((agent) => !site.kind.isSwarm || !site.isServer(agent));
}

/** Restarts agents. A client may get another `leave_on_terminate` for the next time. */
export async function restart(cluster: OperatedCluster): Promise<boolean> {
  const { site } = cluster;
  const targets = site.pickTargets();
  for (const agent of targets)
    if (!site.isServer(agent)) site.getMachine(agent).leavesOnTerminate = site.random.chance(0.5);
  await forEach(targets, (agent) => site.stop(agent));
  await startAfterWork(cluster, targets);
  return true;
}

export async function leaveAndReturn(cluster: OperatedCluster): Promise<boolean> {
  const { site } = cluster;
  const targets = pickLeavers(site);
  for (const agent of targets) agent.stop(true);
  await site.waitFor("the agents exit", () => targets.every(({ run }) => run === undefined));
  await waitUntilRemoved(site, targets);
  await startAfterWork(cluster, targets);
  return true;
}

/** Removes members that have failed. They then return with their disks. */
export async function forceLeave(cluster: OperatedCluster): Promise<boolean> {
  const { site, operator } = cluster;
  const targets = pickLeavers(site);
  for (const agent of targets) agent.crash(false);
  await cluster.ledger.revise(targets);
  const agent = site.pickServer();
  await site.waitUntilMissed(targets);
  for (const { name } of targets) {
    const prunes = site.random.chance(0.5);
    const http = ["PUT", `agent/force-leave/${name}${prunes ? "?prune" : ""}`] as const;
    await operator.send({ cli: `force-leave ${prunes ? "-prune " : ""}${name}`, http, agent });
  }
  await waitUntilRemoved(site, targets);
  await startAfterWork(cluster, targets);
  return true;
}

function waitUntilRemoved(site: Site, agents: readonly WorldAgent[]): Promise<void> {
  return site.waitFor("the nodes leave the catalog", () => {
    const catalog = site.world.leader()?.server?.state.catalog;
    return catalog !== undefined && agents.every(({ name }) => !catalog.node(name).value);
  });
}

export async function reload({ site, operator }: OperatedCluster): Promise<boolean> {
  for (const agent of site.running)
    await operator.send({ cli: "reload", http: ["PUT", "agent/reload"], agent });
  return true;
}

export async function redeploy({ site, applications }: OperatedCluster): Promise<boolean> {
  for (const agent of site.running) if (site.random.chance(0.6)) await applications.deploy(agent);
  return true;
}

export async function changeAddress(cluster: OperatedCluster): Promise<boolean> {
  const { site } = cluster;
  const targets = site.pickTargets();
  await forEach(targets, async (agent) => {
    await site.stop(agent);
    site.world.internet.links.powerOff(agent.host);
    agent.host = site.allocateAddress();
    site.routeConnections(agent);
    site.trace(`${agent.name} moves to ${agent.host}`);
  });
  if (site.world.plan.chain !== undefined) await site.waitUntilMissed(targets);
  await startAfterWork(cluster, targets);
  return true;
}

export async function changeName(cluster: OperatedCluster): Promise<boolean> {
  const targets = pickLeavers(cluster.site);
  await (cluster.site.kind.isSwarm ? rejoinWithNewName : restartWithNewName)(cluster, targets);
  return true;
}

async function restartWithNewName(
  cluster: OperatedCluster,
  targets: readonly WorldAgent[],
): Promise<void> {
  const { site, tokens, ledger } = cluster;
  const { agents, plan } = site.world;
  const previous = plan.acls ? targets.map((agent) => tokens.getAgentToken(agent)) : [];
  const names = new Map(targets.map((agent) => [agent, chooseName(site, agent)]));
  for (const [agent, name] of names) tokens.ofAgents.set(agent, tokens.chooseForAgent(name));
  await tokens.createMissing();
  // The sessions of promises belong to the first server.
  if (targets.some((agent) => agent === agents[0])) ledger.end("renamed node");
  await forEach(targets, (agent) => site.stop(agent));
  if (site.runningServers.length > site.kind.servers / 2) await ledger.revise(targets);
  if (plan.chain !== undefined) await site.waitUntilMissed(targets);
  for (const [agent, name] of names) {
    agent.name = name;
    if (plan.acls) await tokens.deliver(agent, "agent", tokens.getAgentToken(agent), "reload");
  }
  await forEach(targets, (agent) => site.start(agent));
  await cluster.expectDiscovery(`a restart as ${[...names.values()]}`);
  await Promise.all(previous.map((token) => tokens.revoke(token)));
}

/** Lets workers leave, which discards their certificates, and joins them again. */
async function rejoinWithNewName(
  cluster: OperatedCluster,
  targets: readonly WorldAgent[],
): Promise<void> {
  const { site, applications } = cluster;
  await forEach(targets, async (agent) => {
    const name = chooseName(site, agent);
    const { NodeID } = await readSwarmInfo(site, agent);
    await applications.remove(agent);
    await site.call(agent, "POST", "engine/swarm/leave", { timeoutMs: PATIENCE_MS });
    await removeNode(cluster, NodeID);
    await site.stop(agent);
    agent.name = name;
    await site.start(agent);
    await joinAsWorker(cluster, agent);
  });
}

/** Replaces machines with ones that have the same names and files, but empty disks. */
export async function rebuild(cluster: OperatedCluster): Promise<boolean> {
  const { site } = cluster;
  const hasSpareServer = site.kind.servers > 1;
  const targets = site.pickTargets(
    (agent) => !site.isServer(agent) || (hasSpareServer && !site.kind.isSwarm),
  );
  await (site.kind.isSwarm ? replaceWorkers : resetAgents)(cluster, targets);
  return true;
}

async function resetAgents(
  cluster: OperatedCluster,
  targets: readonly WorldAgent[],
): Promise<void> {
  const { site, tokens, applications } = cluster;
  await forEach(targets, async (agent) => {
    await site.stop(agent);
    if (site.isServer(agent)) await removePeer(cluster, agent);
    const storageKey = readMasterKeys(agent.disk).trim();
    agent.wipe();
    applications.instances.delete(agent);
    if (storageKey !== "") addMasterKey(agent.disk, storageKey);
    await site.installTlsFiles(agent);
    if (!site.world.plan.acls) return;
    await tokens.deliver(agent, "agent", tokens.getAgentToken(agent), "reload");
    await tokens.deliver(agent, "dns", tokens.dns, "reload");
  });
  await site.waitUntilMissed(targets);
  await startAfterWork(cluster, targets);
  await forEach(targets, (agent) => applications.deploy(agent));
}

async function removePeer({ operator }: OperatedCluster, { id }: WorldAgent): Promise<void> {
  const http = ["DELETE", `operator/raft/peer?id=${id}`] as const;
  await operator.send({ cli: `operator raft remove-peer -id=${id}`, http });
}

/** Removes the nodes of workers whose machines have died, and joins new ones in their place. */
async function replaceWorkers(
  cluster: OperatedCluster,
  targets: readonly WorldAgent[],
): Promise<void> {
  const { site, applications, ledger } = cluster;
  await forEach(targets, async (agent) => {
    const certificate = readCertificate(agent);
    const { NodeID } = await readSwarmInfo(site, agent);
    agent.wipe();
    applications.instances.delete(agent);
    await removeNode(cluster, NodeID);
    await waitForReplication(site);
    ledger.add(REMOVED_NODE, refuseCertificate(site, certificate, "the removal of its node"));
  });
  await cluster.discovery.expectRight(`the removal of ${targets.map(({ name }) => name)}`);
  await startAfterWork(cluster, targets);
  await forEach(targets, (agent) => joinAsWorker(cluster, agent));
}

/** Runs the join command that a manager prints, and sets the machine up. */
async function joinAsWorker(
  { site, tokens, applications }: OperatedCluster,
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
export async function switchOff({ site }: OperatedCluster): Promise<boolean> {
  const agent = chooseAbsentee(site);
  if (agent === undefined) return false;
  if (site.random.chance(0.5)) await site.stop(agent);
  cutPower(site, agent);
  return true;
}

/** Like `switchOff`, but the machine's route is withdrawn, so no datagram can be sent to it. */
export async function loseMachineAndRoute({ site }: OperatedCluster): Promise<boolean> {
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
export async function switchOn({ site }: OperatedCluster): Promise<boolean> {
  const { absent: agent } = site;
  if (agent === undefined) return false;
  site.world.internet.links.unroutable.delete(agent.host);
  await site.start(agent);
  const { missedCommands } = site.getMachine(agent);
  for (const run of missedCommands.values()) await run();
  missedCommands.clear();
  return true;
}
