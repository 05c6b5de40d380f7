import type { WorldAgent } from "../interfaces.ts";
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

export async function readSwarmInfo(site: Site, agent: WorldAgent): Promise<SwarmInfo> {
  return (await site.call(agent, "GET", "engine/info")).json<{ Swarm: SwarmInfo }>().Swarm;
}

/** Returns the address in the command that `swarm join-token` prints on a manager. */
export async function readJoinAddress(site: Site, manager: WorldAgent): Promise<string> {
  const { NodeID: self, RemoteManagers: managers } = await readSwarmInfo(site, manager);
  return (managers?.find(({ NodeID }) => NodeID === self) ?? managers?.[0])?.Addr ?? "";
}
