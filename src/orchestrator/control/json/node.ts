import type { NodeDescription, NodeRow } from "../../../model/index.ts";
import type { Member, OrchestratorContext } from "../../../server/index.ts";
import { hostnameOf } from "../references.ts";
import { filledIn, metaJson } from "./common.ts";

/** Where managers listen for nodes that join. Swarm's port. */
const MANAGER_PORT = 2377;

interface NodeContext {
  /** The authority that nodes trust. */
  readonly tls: Readonly<Record<string, string>>;
  readonly managers: Managers;
}

/** A node as `GET /nodes/{id}` gives it. */
export function nodeJson(row: NodeRow, { tls, managers }: NodeContext): Readonly<Record<string, unknown>> {
  const { spec, description, status } = row;
  return {
    ...metaJson(row),
    Spec: { ...filledIn({ Name: spec.Name }), Labels: spec.Labels, Role: spec.Role, Availability: spec.Availability },
    Description:
      description === undefined
        ? { Hostname: hostnameOf(row), Platform: {}, Resources: {}, Engine: {}, TLSInfo: {} }
        : { TLSInfo: tls, ...dockerDescription(description) },
    Status: filledIn({ State: status.state, Message: status.message, Addr: status.address }),
    ...managerJson(row, managers),
  };
}

/** Omits the fields that Docker's API does not have. */
function dockerDescription({ MissingCapabilities: _missing, EngineOutage: _outage, ...description }: NodeDescription): NodeDescription {
  return description;
}

/**
 * Agents that take part in raft, be it without a vote yet, by their ids; a lost one without a vote takes no part. Looked up once for all nodes of an answer: there may be
 * thousands.
 */
export interface Managers {
  readonly byAgent: ReadonlyMap<string, Member>;
  readonly leader: string | undefined;
}

export function managersOf(context: OrchestratorContext): Managers {
  const servers = context.members().filter(({ server, voter, status }) => server && (voter || status === "alive"));
  return { byAgent: new Map(servers.map((member) => [member.id, member])), leader: context.leader() };
}

function managerJson({ agentId, spec, status, managerAddress = "" }: NodeRow, managers: Managers): Readonly<Record<string, unknown>> {
  const member = managers.byAgent.get(agentId);
  // one that was made a worker is away while it starts again as such: nobody waits for it as a manager
  if (member === undefined || (spec.Role === "worker" && member.status !== "alive")) return {};
  const manager = {
    ...filledIn({ Leader: managers.leader === agentId }),
    // until it has a vote, the others could not go on with it
    Reachability: member.status !== "alive" ? "unreachable" : member.voter ? "reachable" : "unknown",
    Addr: managerAddress || `${status.address.includes(":") ? `[${status.address}]` : status.address}:${MANAGER_PORT}`,
  };
  return { ManagerStatus: manager };
}
