import type { ControlRequest, NodeRow } from "../../../model/workload/index.ts";
import {
  deriveNodeId,
  type Member,
  type OrchestratorContext,
  PREVIEW_NODE_VERSION,
} from "../../../server/index.ts";
import { hasLeftCluster, omitStoreMetadata } from "../plan/index.ts";
import { revokeManagerCredentials } from "./cluster.ts";
import { createOutOfSequenceError, createPreconditionError } from "./errors.ts";
import { findNode, isCurrentVersion, listRows } from "./references.ts";
import { addRemovals } from "./removed-agents.ts";
import type { Transaction } from "./transaction.ts";

/**
 * Raft members by agent ID, including non-voters that are alive. Computed once per response,
 * because there may be thousands of nodes.
 */
export interface ManagerMembership {
  readonly byAgent: ReadonlyMap<string, Member>;
  readonly leader: string | undefined;
}

export function getManagerMembership(context: OrchestratorContext): ManagerMembership {
  const servers = context
    .members()
    .filter(({ server, voter, status }) => server && (voter || status === "alive"));
  return {
    byAgent: new Map(servers.map((member) => [member.id, member])),
    leader: context.leader(),
  };
}

export function updateNode(
  tx: Transaction,
  { target, version, spec }: ControlRequest<"Node.Update">,
): void {
  const node = findNode(tx.view, target);
  if (node.spec.Role === "manager" && spec.Role === "worker") checkDemotion(tx, node);
  const isPreviewCurrent =
    version === PREVIEW_NODE_VERSION &&
    node.changedOn === undefined &&
    node.id === deriveNodeId(node.agentId);
  if (!isPreviewCurrent && !isCurrentVersion(node, version)) throw createOutOfSequenceError();
  const demotion = node.spec.Role === "manager" && spec.Role === "worker" && { wasManager: true };
  tx.put("nodes", { ...omitStoreMetadata(node), ...demotion, spec, changedOn: node.modifyIndex });
  // A demoted manager normally removes itself from Raft. If it is down, remove it here, or it would
  // count toward the quorum forever.
  if (node.spec.Role === "manager" && spec.Role === "worker" && node.status.state === "down")
    tx.afterCommit(() => tx.context.removeServer(node.agentId));
}

/** Rejects a demotion that would remove the last manager or lose the Raft quorum. */
function checkDemotion({ context, view }: Transaction, node: NodeRow): void {
  const managers = listRows(view.nodes).filter(({ spec }) => spec.Role === "manager");
  if (managers.length <= 1)
    throw createPreconditionError("attempting to demote the last manager of the swarm");
  const voters = context.members().filter(({ voter }) => voter);
  const others = voters.filter(({ id, status }) => id !== node.agentId && status === "alive");
  if (others.length < Math.floor((voters.length - 1) / 2) + 1) {
    throw createPreconditionError(
      "can't remove member from the raft: this would result in a loss of quorum",
    );
  }
}

export async function removeNode(
  tx: Transaction,
  { target, force }: ControlRequest<"Node.Remove">,
): Promise<void> {
  const { context, view } = tx;
  const node = findNode(view, target);
  if (node.spec.Role === "manager" && getManagerMembership(context).byAgent.has(node.agentId)) {
    throw createPreconditionError(
      `node ${node.id} is a cluster manager and is a member of the raft cluster. It must be demoted to worker before removal`,
    );
  }
  if (!force && node.status.state === "ready")
    throw createPreconditionError(`node ${node.id} is not down and can't be removed`);
  tx.remove("nodes", node.id);
  banAgent(tx, node);
  const wasManager = node.wasManager === true || node.spec.Role === "manager";
  if (wasManager && context.isSwarm === true) await revokeManagerCredentials(tx);
  tx.afterCommit(() => context.removeServer(node.agentId));
}

/**
 * Bans the agent of a removed node, because the agent may still be running or may restart. The ban
 * ends when the agent rejoins with a join token. An agent that left gracefully is banned only if
 * the cluster restricts administrative access.
 */
function banAgent(tx: Transaction, node: NodeRow): void {
  const { cluster } = tx.base;
  // If the cluster restricts administrative access, also ban nodes that left gracefully, because
  // they may have kept their certificates.
  if (cluster === undefined || (hasLeftCluster(node) && cluster.restricted !== true)) return;
  const removedAgents = addRemovals(cluster.removedAgents, [[node.agentId, tx.now]]);
  tx.put("clusters", { ...omitStoreMetadata(cluster), removedAgents });
}
