import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import type { World, WorldAgent } from "./interfaces.ts";

/**
 * Describes a disagreement between the agents that run, their member lists, the catalog and the
 * Raft configuration. Returns `undefined` if there is none. `departed` names the agents that must
 * be in neither the catalog nor Raft.
 */
export function findDisagreement(
  world: World,
  departed: ReadonlySet<string> = new Set(),
): string | undefined {
  const { agents } = world;
  const leader = world.leader()?.server;
  if (leader === undefined) return "there is no leader";
  for (const agent of agents) {
    if (agent.running === undefined && agent.run !== undefined)
      return `${agent.name} is starting or stopping`;
    const problem =
      findInMemberLists(agent, agents) ??
      (agent.run === undefined
        ? findForStopped(agent, leader, departed.has(agent.name))
        : findForRunning(agent, leader));
    if (problem !== undefined)
      return `${agent.name} is ${agent.run === undefined ? "down" : "up"}, ${problem}`;
  }
  return undefined;
}

function findInMemberLists(
  agent: WorldAgent,
  observers: readonly WorldAgent[],
): string | undefined {
  // An agent that has restarted does not learn of members that were already gone.
  const expected = agent.run === undefined ? ["failed", "left", "unknown"] : ["alive"];
  for (const { name, running } of observers) {
    if (running === undefined) continue;
    const { status = "unknown", ip } = running.pools?.lan.member(agent.name) ?? {};
    if (!expected.includes(status)) return `but ${status} to ${name}`;
    if (status === "alive" && ip !== agent.host) return `but at ${ip} to ${name}`;
  }
  return undefined;
}

function findForRunning(agent: WorldAgent, leader: RunningServer): string | undefined {
  const health = getSerfHealth(agent, leader);
  if (health !== "passing") return `but its serfHealth is ${health ?? "missing"}`;
  const local = (agent.running?.local?.services() ?? []).map(({ id }) => id);
  const wanted = [...local, ...(agent.server ? ["consul"] : [])].toSorted().join();
  const services = leader.state.catalog.nodeServices(agent.name).value?.services ?? [];
  const actual = services.map(({ id }) => id).toSorted();
  if (actual.join() !== wanted) return `but the catalog has [${actual}] instead of [${wanted}]`;
  if (agent.server && getSuffrage(agent, leader) !== "voter") return "but not a voter";
  return undefined;
}

function findForStopped(
  agent: WorldAgent,
  leader: RunningServer,
  hasDeparted: boolean,
): string | undefined {
  const status = leader.pools?.lan.member(agent.name)?.status ?? "unknown";
  const isInCatalog = leader.state.catalog.node(agent.name).value !== undefined;
  const isPeer = getSuffrage(agent, leader) !== undefined;
  const isFailed = status === "failed" || (status === "unknown" && isPeer);
  if (isInCatalog && (hasDeparted || !isFailed)) return `${status}, but in the catalog`;
  if (isInCatalog && getSerfHealth(agent, leader) !== "critical") return "failed, but not critical";
  if (isPeer && (hasDeparted || status === "left")) return `${status}, but a Raft peer`;
  return undefined;
}

function getSerfHealth({ name }: WorldAgent, leader: RunningServer): string | undefined {
  return leader.state.health.node(name).value.find(({ checkId }) => checkId === "serfHealth")
    ?.status;
}

function getSuffrage({ id }: WorldAgent, leader: RunningServer): string | undefined {
  return leader.raft.status().configuration.servers.find((server) => server.id === id)?.suffrage;
}
