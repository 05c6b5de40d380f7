import { listMissingCapabilities, type NodeRow, type NodeSpec } from "../../model/index.ts";
import { hasLeftCluster, omitStoreMetadata } from "../plan/index.ts";
import {
  buildResponse,
  decodeRequestBody,
  EMPTY_OK_RESPONSE,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "./call.ts";
import { internalError } from "./engine-errors.ts";
import { badRequest, outOfSequenceError, preconditionError } from "./errors.ts";
import {
  type Filters,
  hasLabels,
  matchesFilter,
  matchesPrefixFilter,
  parseFilters,
} from "./filters.ts";
import { getManagers, serializeNode } from "./json/node.ts";
import { MAX_REMOVED_AGENTS } from "./limits.ts";
import { respondWithList } from "./list.ts";
import { parseLenientFlag, parseVersionParam } from "./query.ts";
import { findNode, getNodeHostname, listRows } from "./references.ts";
import { nodeSpec } from "./shapes/objects.ts";
import { serializeTlsInfo } from "./swarm.ts";

const FILTERS = ["name", "id", "label", "node.label", "role", "membership"];
const ROLES = ["worker", "manager"] as const;
const AVAILABILITIES = ["active", "pause", "drain"] as const;

/**
 * Handles `GET /nodes`. The Kvorum-specific parameter `capabilities=1` adds `MissingCapabilities`
 * to each node.
 */
export const listNodes: SwarmRouteHandler = async (call) => {
  const filters = new Map(parseFilters(call, FILTERS));
  filters.set("role", parseEnumFilter(filters, "role", ROLES));
  filters.set("membership", parseEnumFilter(filters, "membership", ["pending", "accepted"]));
  const nodes = listRows(call.view.nodes).filter(
    (node) =>
      matchesPrefixFilter(filters, "name", getNodeHostname(node)) &&
      matchesPrefixFilter(filters, "id", node.id) &&
      hasLabels(filters, "label", node.description?.Engine.Labels ?? {}) &&
      hasLabels(filters, "node.label", node.spec.Labels) &&
      matchesFilter(filters, "role", node.spec.Role) &&
      matchesFilter(filters, "membership", "accepted"),
  );
  const nodeContext = { tls: await getTlsInfo(call), managers: getManagers(call.context) };
  if (!parseLenientFlag(call, "capabilities"))
    return respondWithList(call, nodes, (node) => serializeNode(node, nodeContext));
  return respondWithList(call, nodes, (node) => ({
    ...serializeNode(node, nodeContext),
    MissingCapabilities: missingCapabilitiesJson(node),
  }));
};

function missingCapabilitiesJson(node: NodeRow): readonly object[] {
  return listMissingCapabilities(node).map(([Name, { reason }]) => ({ Name, Reason: reason }));
}

async function getTlsInfo({
  view: { cluster },
}: SwarmRequestContext): Promise<Readonly<Record<string, string>>> {
  return cluster === undefined ? {} : serializeTlsInfo(cluster.authority.certificate);
}

/** Returns a filter's values in lower case. Rejects unknown values and ignores empty ones. */
function parseEnumFilter(
  filters: Filters,
  name: string,
  known: readonly string[],
): readonly string[] {
  return (filters.get(name) ?? []).flatMap((text) => {
    const word = text.toLowerCase();
    if (word !== "" && !known.includes(word))
      throw internalError(`Invalid ${name} filter: '${text}'`);
    return word === "" ? [] : [word];
  });
}

/** `GET /nodes/{id}` */
export const inspectNode: SwarmRouteHandler = async (call) =>
  buildResponse(
    200,
    serializeNode(findNode(call.view, call.id), {
      tls: await getTlsInfo(call),
      managers: getManagers(call.context),
    }),
  );

/** `POST /nodes/{id}/update` */
export const updateNode: SwarmRouteHandler = (call) => {
  const input = decodeRequestBody(call, nodeSpec);
  const version = parseVersionParam(call, "node");
  const spec: NodeSpec = {
    ...input,
    Role: parseEnum(ROLES, input.Role, "Role"),
    Availability: parseEnum(AVAILABILITIES, input.Availability, "Availability"),
  };
  const node = findNode(call.view, call.id);
  if (node.spec.Role === "manager" && spec.Role === "worker") checkDemotion(call, node);
  if (version <= (node.changedOn ?? 0) || version < node.createIndex || version > node.modifyIndex)
    throw outOfSequenceError();
  call.tx.put("nodes", { ...omitStoreMetadata(node), spec, changedOn: node.modifyIndex });
  // A demoted manager normally removes itself from Raft. If it is down, remove it here, or it would
  // count toward the quorum forever.
  if (node.spec.Role === "manager" && spec.Role === "worker" && node.status.state === "down")
    call.tx.afterCommit(() => call.context.removeServer(node.agentId));
  return EMPTY_OK_RESPONSE;
};

function parseEnum<W extends string>(
  words: readonly W[],
  input: string | undefined,
  what: string,
): W {
  const word = words.find((known) => known === input?.toLowerCase());
  if (word === undefined) throw badRequest(`invalid ${what}: ${JSON.stringify(input ?? "")}`);
  return word;
}

/** Rejects a demotion that would remove the last manager or lose the Raft quorum. */
function checkDemotion({ context, view }: SwarmRequestContext, node: NodeRow): void {
  const managers = listRows(view.nodes).filter(({ spec }) => spec.Role === "manager");
  if (managers.length <= 1)
    throw preconditionError("attempting to demote the last manager of the swarm");
  const voters = context.members().filter(({ voter }) => voter);
  const others = voters.filter(({ id, status }) => id !== node.agentId && status === "alive");
  if (others.length < Math.floor((voters.length - 1) / 2) + 1) {
    throw preconditionError(
      "can't remove member from the raft: this would result in a loss of quorum",
    );
  }
}

/** `DELETE /nodes/{id}` */
export const removeNode: SwarmRouteHandler = (call) => {
  const { context, view } = call;
  const node = findNode(view, call.id);
  if (node.spec.Role === "manager" && getManagers(context).byAgent.has(node.agentId)) {
    throw preconditionError(
      `node ${node.id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal`,
    );
  }
  if (!parseLenientFlag(call, "force") && node.status.state === "ready")
    throw preconditionError(`node ${node.id} is not down and can't be removed`);
  call.tx.remove("nodes", node.id);
  banAgent(call, node);
  call.tx.afterCommit(() => context.removeServer(node.agentId));
  return EMPTY_OK_RESPONSE;
};

/**
 * Bans the agent of a removed node until it rejoins with a token, since it may still be running or
 * may restart. An agent that left gracefully is not banned.
 */
function banAgent({ context, tx, view: { cluster } }: SwarmRequestContext, node: NodeRow): void {
  // A restricted swarm also bans nodes that left gracefully, because they may have kept their
  // certificates.
  if (cluster === undefined || (hasLeftCluster(node) && cluster.restricted !== true)) return;
  const others = Object.entries(cluster.removedAgents ?? {}).sort(([, a], [, b]) => b - a);
  const removedAgents = Object.fromEntries([
    [node.agentId, context.platform.clock.wall()],
    ...others.slice(0, MAX_REMOVED_AGENTS - 1),
  ]);
  tx.put("clusters", { ...omitStoreMetadata(cluster), removedAgents });
}
