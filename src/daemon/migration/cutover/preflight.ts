import { MAX_LISTED_NAMES } from "./limits.ts";
import { AGENT_PREFIX, COPIER_SUFFIX, type StoreUsage } from "./store.ts";

/** A member of the gossip pool that has not left. */
export interface SiteMember {
  readonly name: string;
  readonly role: "consul-server" | "participant" | "other";
  readonly isAlive: boolean;
}

/** Returns the reasons why no cutover can start. */
export function findBlockers(
  members: readonly SiteMember[],
  confirmations: ReadonlyMap<string, number>,
  usage: StoreUsage,
): readonly string[] {
  const agents = members.filter(({ role }) => role !== "consul-server");
  const select = (test: (agent: SiteMember) => boolean): readonly string[] =>
    agents.filter(test).map(({ name }) => name);
  return [
    ...describeNames(
      "These agents are down. Start them, or remove them with force-leave",
      select(({ isAlive }) => !isAlive),
    ),
    ...describeNames(
      "These agents do not run Kvorum with migration.consul_servers",
      select(({ isAlive, role }) => isAlive && role === "other"),
    ),
    ...describeNames(
      "These agents have not registered. Check their logs and migration.token",
      select(({ name, role }) => role === "participant" && !confirmations.has(name)),
    ),
    ...describeNames(
      "A removed agent may still overwrite a store with its copy. " +
        "Start it again, or make sure that its process is dead and then delete its key",
      findDeparted(members, confirmations)
        .filter((name) => name.endsWith(COPIER_SUFFIX))
        .map((name) => AGENT_PREFIX + name),
    ),
    ...describeNames(
      "Programs hold sessions directly on these Consul servers. Point them at a client agent",
      filterOnConsulServers(usage.sessions, members).map(({ node }) => node),
    ),
    ...describeNames(
      "Federated datacenters cannot be cut over",
      usage.datacenters.length > 1 ? usage.datacenters : [],
    ),
  ];
}

/** Returns the registrations whose agents have left, or have become Consul's servers again. */
export function findDeparted(
  members: readonly SiteMember[],
  confirmations: ReadonlyMap<string, number>,
): readonly string[] {
  const agents = new Set(listAgentNames(members));
  return [...confirmations.keys()].filter((name) => !agents.has(getRegisteredAgent(name)));
}

export function listAgentNames(members: readonly SiteMember[]): readonly string[] {
  return members.filter(({ role }) => role !== "consul-server").map(({ name }) => name);
}

export function getRegisteredAgent(registration: string): string {
  return registration.replace(COPIER_SUFFIX, "");
}

/** Describes the services whose agents are Consul servers, and therefore do not move. */
export function findStrandedServices(
  members: readonly SiteMember[],
  { services }: StoreUsage,
): readonly string[] {
  return describeNames(
    "These services are registered on Consul servers, which will no longer update their health",
    filterOnConsulServers(services, members).map(({ node, id }) => `${id} on ${node}`),
  );
}

/** Returns the longest safe pause. Clients renew a session when half of its TTL is left. */
export function getSessionPauseLimitMs({ sessions }: StoreUsage): number {
  return sessions.reduce((least, { ttlMs }) => Math.min(least, ttlMs / 2 || Infinity), Infinity);
}

/** Returns one line that lists the first names, or no line if there are none. */
export function describeNames(text: string, names: readonly string[]): readonly string[] {
  const sorted = [...new Set(names)].sort();
  const more = sorted.length > MAX_LISTED_NAMES ? " and more" : "";
  const listed = sorted.slice(0, MAX_LISTED_NAMES).join(", ");
  return sorted.length === 0 ? [] : [`${text}: ${listed}${more}`];
}

function filterOnConsulServers<Row extends { readonly node: string }>(
  rows: readonly Row[],
  members: readonly SiteMember[],
): readonly Row[] {
  const servers = members.filter(({ role }) => role === "consul-server");
  return rows.filter(({ node }) => servers.some(({ name }) => name === node));
}
