import type { RunningClient, RunningNode } from "../roles/index.ts";
import type { ManagerAddresses } from "./addresses.ts";
import type { Membership } from "./membership.ts";
import { serversIn } from "./servers.ts";

export interface MemberNow {
  readonly nodeId: string;
  readonly addresses: ManagerAddresses;
  /** What is kept already. */
  readonly membership: Membership | undefined;
}

/** What an agent is, in a form that can be kept; its servers as they are now. */
export function membershipOf(agent: RunningNode | RunningClient, { nodeId, addresses, membership }: MemberNow): Membership {
  const { lan } = agent.pools ?? {};
  const others = serversIn(lan?.members() ?? []).filter((address) => address !== lan?.address);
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
