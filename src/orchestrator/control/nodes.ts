import { listMissingCapabilities, type NodeRow, type NodeSpec, type SwarmChange } from "../../model/index.ts";
import { hasLeft, withoutTimes } from "../plan/index.ts";
import { answer, bodyOf, type Call, EMPTY, type Handler, write } from "./call.ts";
import { badRequest, failure, outOfSequence, refusal } from "./fault.ts";
import { beginsWithOneOf, type Filters, filtersOf, hasLabels, isOneOf } from "./filters.ts";
import { managersOf, nodeJson } from "./json/node.ts";
import { MAX_REMOVED_AGENTS } from "./limits.ts";
import { listAnswer } from "./list.ts";
import { looseFlag, versionOf } from "./query.ts";
import { findNode, hostnameOf, rowsOf } from "./references.ts";
import { nodeSpec } from "./shapes/objects.ts";
import { tlsJson } from "./swarm.ts";

const FILTERS = ["name", "id", "label", "node.label", "role", "membership"];
const ROLES = ["worker", "manager"] as const;
const AVAILABILITIES = ["active", "pause", "drain"] as const;

/** `GET /nodes`. With `capabilities=1`, which Docker does not have, adds `MissingCapabilities`. */
export const listNodes: Handler = async (call) => {
  const filters = new Map(filtersOf(call, FILTERS));
  filters.set("role", wordsOf(filters, "role", ROLES));
  filters.set("membership", wordsOf(filters, "membership", ["pending", "accepted"]));
  const nodes = rowsOf(call.view.nodes).filter(
    (node) =>
      beginsWithOneOf(filters, "name", hostnameOf(node)) &&
      beginsWithOneOf(filters, "id", node.id) &&
      hasLabels(filters, "label", node.description?.Engine.Labels ?? {}) &&
      hasLabels(filters, "node.label", node.spec.Labels) &&
      isOneOf(filters, "role", node.spec.Role) &&
      isOneOf(filters, "membership", "accepted"),
  );
  const about = { tls: await tlsOf(call), managers: managersOf(call.context) };
  if (!looseFlag(call, "capabilities")) return listAnswer(call, nodes, (node) => nodeJson(node, about));
  return listAnswer(call, nodes, (node) => ({ ...nodeJson(node, about), MissingCapabilities: missingCapabilitiesJson(node) }));
};

function missingCapabilitiesJson(node: NodeRow): readonly object[] {
  return listMissingCapabilities(node).map(([Name, { reason }]) => ({ Name, Reason: reason }));
}

async function tlsOf({ view: { cluster } }: Call): Promise<Readonly<Record<string, string>>> {
  return cluster === undefined ? {} : tlsJson(cluster.authority.certificate);
}

/** Words in any case; others are refused, empty ones ask for nothing. */
function wordsOf(filters: Filters, name: string, known: readonly string[]): readonly string[] {
  return (filters.get(name) ?? []).flatMap((text) => {
    const word = text.toLowerCase();
    if (word !== "" && !known.includes(word)) throw failure(`Invalid ${name} filter: '${text}'`);
    return word === "" ? [] : [word];
  });
}

/** `GET /nodes/{id}` */
export const inspectNode: Handler = async (call) =>
  answer(200, nodeJson(findNode(call.view, call.id), { tls: await tlsOf(call), managers: managersOf(call.context) }));

/** `POST /nodes/{id}/update` */
export const updateNode: Handler = async (call) => {
  const given = bodyOf(call, nodeSpec);
  const version = versionOf(call, "node");
  const spec: NodeSpec = { ...given, Role: oneOf(ROLES, given.Role, "Role"), Availability: oneOf(AVAILABILITIES, given.Availability, "Availability") };
  const node = findNode(call.view, call.id);
  if (node.spec.Role === "manager" && spec.Role === "worker") checkDemotion(call, node);
  if (version <= (node.changedOn ?? 0) || version < node.createIndex || version > node.modifyIndex) throw outOfSequence();
  await write(call, { table: "nodes", seen: node.modifyIndex, put: { ...withoutTimes(node), spec, changedOn: node.modifyIndex } });
  // A running manager leaves Raft by itself. One that is down would count towards the quorum forever.
  if (node.spec.Role === "manager" && spec.Role === "worker" && node.status.state === "down") await call.context.removeServer(node.agentId);
  return EMPTY;
};

function oneOf<W extends string>(words: readonly W[], given: string | undefined, what: string): W {
  const word = words.find((known) => known === given?.toLowerCase());
  if (word === undefined) throw badRequest(`invalid ${what}: ${JSON.stringify(given ?? "")}`);
  return word;
}

/** The last manager stays one, and so do as many as raft needs to decide. */
function checkDemotion({ context, view }: Call, node: NodeRow): void {
  const managers = rowsOf(view.nodes).filter(({ spec }) => spec.Role === "manager");
  if (managers.length <= 1) throw refusal("FailedPrecondition", "attempting to demote the last manager of the swarm");
  const voters = context.members().filter(({ voter }) => voter);
  const others = voters.filter(({ id, status }) => id !== node.agentId && status === "alive");
  if (others.length < Math.floor((voters.length - 1) / 2) + 1) {
    throw refusal("FailedPrecondition", "can't remove member from the raft: this would result in a loss of quorum");
  }
}

/** `DELETE /nodes/{id}` */
export const removeNode: Handler = async (call) => {
  const { context, view } = call;
  const node = findNode(view, call.id);
  if (node.spec.Role === "manager" && managersOf(context).byAgent.has(node.agentId)) {
    throw refusal(
      "FailedPrecondition",
      `node ${node.id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal`,
    );
  }
  if (!looseFlag(call, "force") && node.status.state === "ready") throw refusal("FailedPrecondition", `node ${node.id} is not down and can't be removed`);
  await write(call, { table: "nodes", seen: node.modifyIndex, delete: node.id }, ...banned(call, node));
  await context.removeServer(node.agentId);
  return EMPTY;
};

/** An agent that may still run, or run again, is no node until it joins with a token; one that has left is free to come back as it likes. */
function banned({ context, view: { cluster } }: Call, node: NodeRow): readonly SwarmChange[] {
  // A node that left may have kept its certificate, so a restricted swarm bans it too.
  if (cluster === undefined || (hasLeft(node) && cluster.restricted !== true)) return [];
  const others = Object.entries(cluster.removedAgents ?? {}).sort(([, a], [, b]) => b - a);
  const removedAgents = Object.fromEntries([[node.agentId, context.platform.clock.wall()], ...others.slice(0, MAX_REMOVED_AGENTS - 1)]);
  return [{ table: "clusters", seen: cluster.modifyIndex, put: { ...withoutTimes(cluster), removedAgents } }];
}
