import {
  type EngineNode,
  type EngineTlsInfo,
  listMissingCapabilities,
  type NodeDescription,
  type NodeRow,
  type NodeSpec,
} from "../../../../model/workload/index.ts";
import {
  findNode,
  getManagerMembership,
  getNodeHostname,
  listRows,
  type ManagerMembership,
} from "../../../orchestrator/index.ts";
import { createInternalServerError } from "./errors.ts";
import {
  type DockerListFilters,
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "./filters.ts";
import { omitZeroValues, serializeObjectMeta } from "./json/common.ts";
import { respondWithList } from "./list.ts";
import { parseEnum, parseLenientBoolParam, parseVersionParam } from "./query.ts";
import {
  buildResponse,
  buildUpdateResponse,
  decodeBodyWithWarnings,
  EMPTY_OK_RESPONSE,
  type SwarmReadContext,
  type SwarmReadHandler,
  type SwarmWriteHandler,
} from "./request-context.ts";
import { nodeSpecGoSchema } from "./schemas/objects.ts";
import { serializeTlsInfo } from "./swarm.ts";

const FILTERS = ["name", "id", "label", "node.label", "role", "membership"];
const ROLES = ["worker", "manager"] as const;
const AVAILABILITIES = ["active", "pause", "drain"] as const;

/** The port on which managers accept join requests, as in Docker Swarm. */
const MANAGER_PORT = 2377;

/**
 * Handles `GET /nodes`. The Kvorum-specific parameter `capabilities=1` adds `MissingCapabilities`
 * to each node.
 */
export const listNodes: SwarmReadHandler = async (call) => {
  const filters = new Map(parseFilters(call, FILTERS));
  filters.set("role", parseEnumFilter(filters, "role", ROLES));
  filters.set("membership", parseEnumFilter(filters, "membership", ["pending", "accepted"]));
  const nodes = listRows(call.view.nodes).filter(
    (node) =>
      matchesPrefixFilter(filters, "name", getNodeHostname(node)) &&
      matchesPrefixFilter(filters, "id", node.id) &&
      matchesLabelFilter(filters, "label", node.description?.Engine.Labels ?? {}) &&
      matchesLabelFilter(filters, "node.label", node.spec.Labels) &&
      matchesFilter(filters, "role", node.spec.Role) &&
      matchesFilter(filters, "membership", "accepted"),
  );
  const nodeContext = { tls: await getTlsInfo(call), managers: getManagerMembership(call.context) };
  if (!parseLenientBoolParam(call, "capabilities"))
    return respondWithList(call, nodes, (node) => serializeNode(node, nodeContext));
  return respondWithList(call, nodes, (node) => ({
    ...serializeNode(node, nodeContext),
    MissingCapabilities: missingCapabilitiesJson(node),
  }));
};

function missingCapabilitiesJson(node: NodeRow): EngineNode["MissingCapabilities"] {
  return listMissingCapabilities(node).map(([Name, { reason }]) => ({ Name, Reason: reason }));
}

async function getTlsInfo({ view: { cluster } }: SwarmReadContext): Promise<EngineTlsInfo> {
  return cluster === undefined ? {} : serializeTlsInfo(cluster.authority.certificate);
}

/** Returns a filter's values in lower case. Rejects unknown values and ignores empty ones. */
function parseEnumFilter(
  filters: DockerListFilters,
  name: string,
  known: readonly string[],
): readonly string[] {
  return (filters.get(name) ?? []).flatMap((text) => {
    const word = text.toLowerCase();
    if (word !== "" && !known.includes(word))
      throw createInternalServerError(`Invalid ${name} filter: '${text}'`);
    return word === "" ? [] : [word];
  });
}

/** `GET /nodes/{id}` */
export const inspectNode: SwarmReadHandler = async (call) =>
  buildResponse(
    200,
    serializeNode(findNode(call.view, call.id), {
      tls: await getTlsInfo(call),
      managers: getManagerMembership(call.context),
    }),
  );

/** `POST /nodes/{id}/update` */
export const updateNode: SwarmWriteHandler = async (call) => {
  const { value: input, warnings } = decodeBodyWithWarnings(call, nodeSpecGoSchema);
  const version = parseVersionParam(call, "node");
  const spec: NodeSpec = {
    ...input,
    Role: parseEnum(ROLES, input.Role, "Role"),
    Availability: parseEnum(AVAILABILITIES, input.Availability, "Availability"),
  };
  await call.control("Node.Update", { target: call.id, version, spec });
  return buildUpdateResponse(warnings);
};

/** `DELETE /nodes/{id}` */
export const removeNode: SwarmWriteHandler = async (call) => {
  await call.control("Node.Remove", {
    target: call.id,
    force: parseLenientBoolParam(call, "force"),
  });
  return EMPTY_OK_RESPONSE;
};

interface NodeContext {
  /** The CA that nodes trust. */
  readonly tls: EngineTlsInfo;
  readonly managers: ManagerMembership;
}

/** Serializes a node for `GET /nodes/{id}`. */
function serializeNode(row: NodeRow, { tls, managers }: NodeContext): EngineNode {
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
