import type { WorldAgent } from "../../interfaces.ts";
import type { Via } from "../interfaces.ts";
import type { OperatedSite } from "./operator.ts";
import type { Site } from "./site.ts";

export type Role = "Worker" | "Manager";

interface Swarm {
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly CAConfig?: { readonly ForceRotate?: number } };
  readonly JoinTokens: Readonly<Record<Role, string>>;
  readonly RootRotationInProgress: boolean;
}

interface SwarmInfo {
  readonly NodeID: string;
  readonly RemoteManagers: readonly { readonly NodeID: string; readonly Addr: string }[] | null;
}

export async function inspectSwarm(site: Site): Promise<Swarm> {
  return (await site.administer("GET", "engine/swarm")).json<Swarm>();
}

/** Replaces one of the join tokens. */
export async function replaceJoinToken(
  { site, operator }: OperatedSite,
  role: Role,
  via?: Via,
): Promise<void> {
  const { Version, Spec } = await inspectSwarm(site);
  const path = `engine/swarm/update?version=${Version.Index}&rotate${role}Token=true`;
  const cli = `swarm join-token --rotate ${role.toLowerCase()}`;
  await operator.send({ cli, http: ["POST", path, Spec] }, via);
}

export async function removeNode({ operator }: OperatedSite, id: string, via?: Via): Promise<void> {
  const http = ["DELETE", `engine/nodes/${id}?force=true`] as const;
  await operator.send({ cli: `node rm --force ${id}`, http }, via);
}

export async function readSwarmInfo(site: Site, agent: WorldAgent): Promise<SwarmInfo> {
  return (await site.call(agent, "GET", "engine/info")).json<{ Swarm: SwarmInfo }>().Swarm;
}

/** Returns the address in the command that `swarm join-token` prints on a manager. */
export async function readJoinAddress(site: Site, manager: WorldAgent): Promise<string> {
  const { NodeID: self, RemoteManagers: managers } = await readSwarmInfo(site, manager);
  return (managers?.find(({ NodeID }) => NodeID === self) ?? managers?.[0])?.Addr ?? "";
}
