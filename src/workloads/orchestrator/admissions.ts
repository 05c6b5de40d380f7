import { type FairQueue, isSameSecret, parseAddress } from "../../lib/platform/index.ts";
import { appendToGroup } from "../../lib/util/collections/maps.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type ClusterRow,
  generateSwarmId,
  type NodeAdmissionRequest,
  type NodeAdmissionResult,
  type NodeRole,
  type NodeRow,
  type WorkloadChange,
} from "../../model/workload/index.ts";
import { deriveNodeId, type OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { addRemovals } from "./control/index.ts";
import { getNodeStatusCode } from "./plan/index.ts";

/**
 * Maximum number of queued join requests, and maximum number of admissions per log entry. If the
 * queue is full, joining agents must retry.
 */
const MAX_QUEUED_JOIN_REQUESTS = 16_384;
const MAX_ADMISSION_BATCH = 200;

type NewRow = Omit<NodeRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt">;

interface Decision {
  readonly node: NewRow;
  readonly changes: readonly WorkloadChange[];
}

interface PendingAdmission {
  readonly admission: NodeAdmissionRequest;
  readonly settle: (admitted: NodeAdmissionResult) => void;
  readonly fail: (error: unknown) => void;
}

/**
 * Admits agents as cluster nodes. Only one write is in flight; requests that arrive meanwhile are
 * batched into the next.
 */
export class NodeAdmissionQueue {
  readonly #context: OrchestratorContext;
  readonly #writes: FairQueue;
  #waiting: PendingAdmission[] = [];
  #writing = false;

  /**
   * The `writes` queue serializes admissions with other write requests, so that every admission is
   * validated against the current state of the store.
   */
  constructor(context: OrchestratorContext, writes: FairQueue) {
    this.#context = context;
    this.#writes = writes;
  }

  /**
   * Returns the agent's existing node or creates one. Rejects with code `permission-denied` if the
   * join secret is wrong or the node was removed, `unavailable` if the cluster is not ready, or
   * `too-many-requests`.
   */
  submit(admission: NodeAdmissionRequest): Promise<NodeAdmissionResult> {
    if (this.#waiting.length >= MAX_QUEUED_JOIN_REQUESTS)
      return Promise.reject(
        new KvorumError("too-many-requests", "Too many concurrent join requests; try again later"),
      );
    return new Promise((settle, fail) => {
      this.#waiting.push({ admission, settle, fail });
      if (!this.#writing) void this.#write();
    });
  }

  async #write(): Promise<void> {
    this.#writing = true;
    while (this.#waiting.length > 0) {
      let batch = this.#waiting;
      try {
        await this.#writes.run({ caller: "joining nodes" }, async () => {
          batch = this.#waiting.splice(0, MAX_ADMISSION_BATCH);
          await this.#admit(batch);
        });
      } catch (error) {
        if (batch === this.#waiting) this.#waiting = [];
        for (const { fail } of batch) fail(error);
      }
    }
    this.#writing = false;
  }

  /**
   * Admits a batch of agents. If an agent has several requests in the batch, all but the first are
   * deferred to a later batch.
   */
  async #admit(batch: readonly PendingAdmission[]): Promise<void> {
    const view = this.#context.view();
    const nodes = groupNodesByAgent(view, new Set(batch.map(({ admission }) => admission.agentId)));
    const agents = new Set<string>();
    const decided: (PendingAdmission & Decision)[] = [];
    for (const waiting of batch) {
      const { agentId } = waiting.admission;
      if (agents.has(agentId)) this.#waiting.push(waiting);
      else {
        agents.add(agentId);
        try {
          decided.push({
            ...waiting,
            ...decide(this.#context, { view, known: nodes.get(agentId) ?? [] }, waiting.admission),
          });
        } catch (error) {
          waiting.fail(error);
        }
      }
    }
    try {
      await write(this.#context, [
        ...decided.flatMap(({ changes }) => changes),
        ...unbanAgents(view, decided),
      ]);
    } catch (error) {
      for (const { fail } of decided) fail(error);
      return;
    }
    const after = this.#context.view();
    const managers = listManagers(after);
    for (const { node, settle } of decided)
      settle(buildAdmissionResult(this.#context, after, { node, managers }));
  }
}

/**
 * Computes the node row and the store changes for a join request. `known` lists the agent's current
 * and former node rows.
 */
function decide(
  context: OrchestratorContext,
  { view, known }: { readonly view: WorkloadStateView; readonly known: readonly NodeRow[] },
  admission: NodeAdmissionRequest,
): Decision {
  const { cluster } = view;
  if (cluster === undefined) throw new KvorumError("unavailable", "The cluster is still starting");
  const joinsWithToken = admission.secret !== "";
  const { role, agentName } = joinsWithToken
    ? { role: getRoleForSecret(cluster, admission.secret), agentName: admission.agentName }
    : getMemberIdentity(context, cluster, admission);
  if (joinsWithToken) {
    rejectDuplicateAgentId(known, admission, role);
    rejectDuplicateName(context, admission);
  }
  const existing = joinsWithToken ? undefined : known[0];
  if (
    !joinsWithToken &&
    existing === undefined &&
    role === "manager" &&
    cluster.restricted === true
  )
    requireVoter(context, admission);
  if (existing === undefined) {
    // A task or a volume could refer to a removed node of the same agent.
    const isDerived =
      context.derivesNodeIds === true &&
      !joinsWithToken &&
      view.tasks.size + view.volumes.size === 0;
    const id = isDerived
      ? deriveNodeId(admission.agentId)
      : generateSwarmId(context.platform.random);
    const node = newNode(id, { ...admission, agentName }, role);
    return {
      node,
      changes: [
        ...known.map(({ id }) => buildNodeDeletion(id)),
        { table: "nodes", seen: 0, put: node },
      ],
    };
  }
  const node = {
    ...existing,
    managerAddress: admission.managerAddress,
    status: resetNodeStatus(existing),
  };
  const isSame = existing.managerAddress === node.managerAddress && existing.status === node.status;
  return {
    node,
    changes: isSame ? [] : [{ table: "nodes", seen: existing.modifyIndex, put: node }],
  };
}

function buildAdmissionResult(
  { datacenter }: OrchestratorContext,
  { cluster }: WorkloadStateView,
  { node, managers }: { readonly node: NewRow; readonly managers: NodeAdmissionResult["managers"] },
): NodeAdmissionResult {
  return {
    nodeId: node.id,
    role: node.spec.Role,
    cluster: { id: cluster?.id ?? "" },
    datacenter,
    managers,
  };
}

function getRoleForSecret({ joinSecrets }: ClusterRow, secret: string): NodeRole {
  if (isSameSecret(secret, joinSecrets.manager)) return "manager";
  if (isSameSecret(secret, joinSecrets.worker)) return "worker";
  throw new KvorumError(
    "permission-denied",
    "A valid join token is necessary to join this cluster",
  );
}

/**
 * Returns the agent's role and name from the gossip pool. The caller's claimed name is not trusted,
 * because the name determines which tokens may act for the node.
 */
function getMemberIdentity(
  context: OrchestratorContext,
  cluster: ClusterRow,
  { agentId }: NodeAdmissionRequest,
): { readonly role: NodeRole; readonly agentName: string } {
  if (cluster.removedAgents?.[agentId] !== undefined)
    throw new KvorumError(
      "permission-denied",
      "This node was removed from the swarm. It must leave and then rejoin with a join token",
    );
  const member = context.members().find(({ id, status }) => id === agentId && status === "alive");
  if (member === undefined)
    throw new KvorumError("unavailable", "This agent is not yet known as a member");
  return { role: member.server ? "manager" : "worker", agentName: member.name };
}

/**
 * Throws an error with code `unavailable` unless the agent is a Raft voter. Any node can claim to
 * be a server in gossip, but a node needs a manager certificate to become a voter.
 */
function requireVoter(context: OrchestratorContext, { agentId }: NodeAdmissionRequest): void {
  if (context.members().some(({ id, voter }) => id === agentId && voter)) return;
  throw new KvorumError("unavailable", "This server is not yet a voting member of the cluster");
}

function groupNodesByAgent(
  view: WorkloadStateView,
  agentIds: ReadonlySet<string>,
): ReadonlyMap<string, readonly NodeRow[]> {
  const found = new Map<string, NodeRow[]>();
  for (const [, node] of view.nodes.entries())
    if (agentIds.has(node.agentId)) appendToGroup(found, node.agentId, node);
  return found;
}

/**
 * Rejects a join that would replace a running node. Agent IDs are self-reported, so a copied data
 * directory or an attacker with a token could otherwise take over a node.
 */
function rejectDuplicateAgentId(
  known: readonly NodeRow[],
  { agentId, address }: NodeAdmissionRequest,
  role: NodeRole,
): void {
  const taken = known.find(
    ({ status, spec }) =>
      status.state === "ready" &&
      (status.address !== address || (spec.Role === "manager" && role === "worker")),
  );
  if (taken === undefined) return;
  throw new KvorumError(
    "permission-denied",
    `Agent ${agentId} is already in this cluster as node ${taken.id}: make that node leave, or give this agent a unique ID`,
  );
}

/**
 * Rejects a join under the name of a live member on another machine, in any letter case. A
 * member at the same address is the machine itself, before it was wiped.
 */
function rejectDuplicateName(
  context: OrchestratorContext,
  { agentName, agentId, address }: NodeAdmissionRequest,
): void {
  const holder = context
    .members()
    .find(
      ({ name, status }) => name.toLowerCase() === agentName.toLowerCase() && status === "alive",
    );
  if (holder === undefined || holder.id === agentId) return;
  const { host } = parseAddress(holder.address);
  if (host === address) return;
  throw new KvorumError(
    "permission-denied",
    `The name "${holder.name}" belongs to the running node at ${host}: give this agent another node_name, or stop that node first`,
  );
}

function newNode(
  id: string,
  { agentId, agentName, address, managerAddress, availability }: NodeAdmissionRequest,
  role: NodeRole,
): NewRow {
  return {
    id,
    spec: { Labels: {}, Role: role, Availability: availability },
    agentName,
    agentId,
    observedRole: role,
    managerAddress,
    description: undefined,
    status: { state: "unknown", message: "", address },
  };
}

/**
 * Returns the node's status, reset to `unknown` if it was `leaving` or `stopped`. Those two
 * statuses are outdated once the agent has restarted.
 */
function resetNodeStatus({ status }: NodeRow): NodeRow["status"] {
  const code = getNodeStatusCode(status);
  return code === "leaving" || code === "stopped"
    ? { state: "unknown", message: "", address: status.address }
    : status;
}

/** Builds the change that deletes the agent's former node. */
function buildNodeDeletion(id: string): WorkloadChange {
  return { table: "nodes", seen: undefined, delete: id };
}

/** Lifts the ban on removed agents that have rejoined with a token, but not on their old certificates. */
function unbanAgents(
  { cluster }: WorkloadStateView,
  joined: readonly PendingAdmission[],
): readonly WorkloadChange[] {
  const ids = new Set(joined.map(({ admission }) => admission.agentId));
  const removed = Object.entries(cluster?.removedAgents ?? {});
  const left = removed.filter(([id]) => !ids.has(id));
  if (cluster === undefined || left.length === removed.length) return [];
  const rejoinedAgents = addRemovals(
    cluster.rejoinedAgents,
    removed.filter(([id]) => ids.has(id)),
  );
  const put = { ...cluster, removedAgents: Object.fromEntries(left), rejoinedAgents };
  return [{ table: "clusters", seen: cluster.modifyIndex, put }];
}

async function write(
  context: OrchestratorContext,
  changes: readonly WorkloadChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const { conflicts } = await context.write(changes, { atomic: true });
  if (conflicts.length > 0) throw new KvorumError("unavailable", "The cluster changed meanwhile");
}

function listManagers(view: WorkloadStateView): NodeAdmissionResult["managers"] {
  const managers: { nodeId: string; address: string }[] = [];
  for (const [, { id, spec, managerAddress = "" }] of view.nodes.entries())
    if (spec.Role === "manager" && managerAddress !== "")
      managers.push({ nodeId: id, address: managerAddress });
  return managers;
}
