import type { SwarmMembership } from "../../../daemon/lifecycle/membership.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import type { ManagerAddresses } from "../addresses.ts";
import { getLiveServerAddresses } from "../servers.ts";

export interface CurrentMemberInfo {
  readonly nodeId: string;
  readonly addresses: ManagerAddresses;
  /** The currently persisted membership, if any. */
  readonly membership: SwarmMembership | undefined;
}

/** Builds the membership to persist for a running agent, with its current list of servers. */
export function buildMembership(
  agent: RunningServer | RunningClient,
  { nodeId, addresses, membership }: CurrentMemberInfo,
): SwarmMembership {
  const { lan } = agent.pools ?? {};
  const others = getLiveServerAddresses(lan?.members() ?? []).filter(
    (address) => address !== lan?.address,
  );
  return {
    role: "raft" in agent ? "manager" : "worker",
    nodeId,
    datacenter: agent.datacenter,
    founds: false,
    gossipKey: lan?.primaryKey ?? "",
    availability: "active",
    ...addresses,
    ...membership,
    servers: others.length === 0 ? (membership?.servers ?? []) : others,
  };
}
