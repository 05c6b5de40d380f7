import {
  type EngineNode,
  type EngineTlsInfo,
  listMissingCapabilities,
  type NodeRow,
  type NodeSpec,
} from "../../../model/workload/index.ts";
import {
  createBadRequestError,
  findNode,
  getManagerMembership,
  getNodeHostname,
  listRows,
} from "../../../orchestrator/index.ts";
import { createInternalServerError } from "./errors.ts";
import {
  type DockerListFilters,
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "./filters.ts";
import { serializeNode } from "./json/node.ts";
import { respondWithList } from "./list.ts";
import { parseLenientBoolParam, parseVersionParam } from "./query.ts";
import type { SwarmWriteHandler } from "./request-context.ts";
import {
  buildResponse,
  buildUpdateResponse,
  decodeBodyWithWarnings,
  EMPTY_OK_RESPONSE,
  type SwarmReadContext,
  type SwarmReadHandler,
} from "./request-context.ts";
import { nodeSpecGoSchema } from "./schemas/objects.ts";
import { serializeTlsInfo } from "./swarm.ts";

const FILTERS = ["name", "id", "label", "node.label", "role", "membership"];
const ROLES = ["worker", "manager"] as const;
const AVAILABILITIES = ["active", "pause", "drain"] as const;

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

function parseEnum<W extends string>(
  words: readonly W[],
  input: string | undefined,
  what: string,
): W {
  const word = words.find((known) => known === input?.toLowerCase());
  if (word === undefined)
    throw createBadRequestError(`invalid ${what}: ${JSON.stringify(input ?? "")}`);
  return word;
}

/** `DELETE /nodes/{id}` */
export const removeNode: SwarmWriteHandler = async (call) => {
  await call.control("Node.Remove", {
    target: call.id,
    force: parseLenientBoolParam(call, "force"),
  });
  return EMPTY_OK_RESPONSE;
};
