import type {
  EngineNode,
  EngineTlsInfo,
  NodeDescription,
  NodeRow,
} from "../../../../model/workload/index.ts";
import { getNodeHostname, type ManagerMembership } from "../../../../orchestrator/index.ts";
import { omitZeroValues, serializeObjectMeta } from "./common.ts";

/** The port on which managers accept join requests, as in Docker Swarm. */
const MANAGER_PORT = 2377;

interface NodeContext {
  /** The CA that nodes trust. */
  readonly tls: EngineTlsInfo;
  readonly managers: ManagerMembership;
}

/** Serializes a node for `GET /nodes/{id}`. */
export function serializeNode(row: NodeRow, { tls, managers }: NodeContext): EngineNode {
  const { spec, description, status } = row;
  return {
    ...serializeObjectMeta(row),
    Spec: {
      ...omitZeroValues({ Name: spec.Name }),
      Labels: spec.Labels,
      Role: spec.Role,
      Availability: spec.Availability,
    },
    Description:
      description === undefined
        ? { Hostname: getNodeHostname(row), Platform: {}, Resources: {}, Engine: {}, TLSInfo: {} }
        : { TLSInfo: tls, ...dockerDescription(description) },
    Status: omitZeroValues({ State: status.state, Message: status.message, Addr: status.address }),
    ...managerJson(row, managers),
  };
}

/** Omits the fields that Docker's API does not have. */
function dockerDescription({
  MissingCapabilities: _missing,
  EngineOutage: _outage,
  DiskPressure: _pressure,
  FeatureLevel: _featureLevel,
  ReportsVolumes: _reportsVolumes,
  HasBackupRepository: _hasRepository,
  KubeletPort: _kubeletPort,
  ...description
}: NodeDescription): NodeDescription {
  return description;
}

function managerJson(
  { agentId, spec, status, managerAddress = "" }: NodeRow,
  managers: ManagerMembership,
): Pick<EngineNode, "ManagerStatus"> {
  const member = managers.byAgent.get(agentId);
  // A demoted node is offline while it restarts as a worker. Do not report it as an unreachable
  // manager.
  if (member === undefined || (spec.Role === "worker" && member.status !== "alive")) return {};
  const manager = {
    ...omitZeroValues({ Leader: managers.leader === agentId }),
    // A non-voter does not count toward the quorum yet.
    Reachability:
      member.status !== "alive" ? "unreachable" : member.voter ? "reachable" : "unknown",
    Addr:
      managerAddress ||
      `${status.address.includes(":") ? `[${status.address}]` : status.address}:${MANAGER_PORT}`,
  };
  return { ManagerStatus: manager };
}
