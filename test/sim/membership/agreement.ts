import type { RunningServer } from "../../../src/daemon/roles/index.ts";
import type { SimAgent } from "./sim-agent.ts";

/** Returns the leader with the highest term among the running servers. */
export function findLeader(agents: readonly SimAgent[]): RunningServer | undefined {
  return agents
    .flatMap(({ server }) => (server?.raft.status().role === "leader" ? [server] : []))
    .toSorted((a, b) => b.raft.status().term - a.raft.status().term)[0];
}

/**
 * Describes a disagreement between the agents that run, their member lists, the catalog and the
 * Raft configuration. Returns `undefined` if there is none. `departed` names the agents that must
 * be in neither the catalog nor Raft.
 */
export function findDisagreement(
  agents: readonly SimAgent[],
  departed: ReadonlySet<string>,
): string | undefined {
  const leader = findLeader(agents);
  if (leader === undefined) return "there is no leader";
  for (const agent of agents) {
    if (agent.running === undefined && !agent.isDown)
      return `${agent.name} is starting or stopping`;
    const problem =
      findInMemberLists(agent, agents) ??
      (agent.isDown
        ? findForStopped(agent, leader, departed.has(agent.name))
        : findForRunning(agent, leader));
    if (problem !== undefined)
      return `${agent.name} is ${agent.isDown ? "down" : "up"}, ${problem}`;
  }
  return undefined;
}

function findInMemberLists(agent: SimAgent, observers: readonly SimAgent[]): string | undefined {
  // An agent that has restarted does not learn of members that were already gone.
  const expected = agent.isDown ? ["failed", "left", "unknown"] : ["alive"];
  for (const { name, running } of observers) {
    if (running === undefined) continue;
    const status = running.pools?.lan.member(agent.name)?.status ?? "unknown";
    if (!expected.includes(status)) return `but ${status} to ${name}`;
  }
  return undefined;
}

function findForRunning(agent: SimAgent, leader: RunningServer): string | undefined {
  const health = getSerfHealth(agent, leader);
  if (health !== "passing") return `but its serfHealth is ${health ?? "missing"}`;
  const local = (agent.running?.local?.services() ?? []).map(({ id }) => id);
  const wanted = [...local, ...(agent.isServer ? ["consul"] : [])].toSorted().join();
  const services = leader.state.catalog.nodeServices(agent.name).value?.services ?? [];
  const actual = services.map(({ id }) => id).toSorted();
  if (actual.join() !== wanted) return `but the catalog has [${actual}] instead of [${wanted}]`;
  if (agent.isServer && getSuffrage(agent, leader) !== "voter") return "but not a voter";
  return undefined;
}

function findForStopped(
  agent: SimAgent,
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

function getSerfHealth({ name }: SimAgent, leader: RunningServer): string | undefined {
  return leader.state.health.node(name).value.find(({ checkId }) => checkId === "serfHealth")
    ?.status;
}

function getSuffrage({ id }: SimAgent, leader: RunningServer): string | undefined {
  return leader.raft.status().configuration.servers.find((server) => server.id === id)?.suffrage;
}
