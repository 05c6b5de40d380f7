import { InterruptibleSleeper } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { NodeRole, NodeRow, WorkloadChange } from "../../model/workload/index.ts";
import type { Member, OrchestratorContext } from "../../server/index.ts";
import { runControlLoop } from "./control-loop.ts";
import { NodeChangeTracker } from "./node-watch.ts";

/**
 * Updates each node's observed role whenever members or node rows change. Runs until the leadership
 * term ends.
 */
export function syncNodeRoles(context: OrchestratorContext, term: Scope): void {
  const wake = new InterruptibleSleeper(context.platform.clock);
  term.spawn("node roles", async (signal) => {
    using nodes = new NodeChangeTracker(context, wake.call);
    const reconcile = async (): Promise<number> => {
      const view = context.view();
      const changes = planRoles(nodes.poll(view), nodes.members, view.cluster?.restricted === true);
      if (changes.length === 0) return Number.POSITIVE_INFINITY;
      try {
        await context.write(changes, { atomic: false });
      } catch (error) {
        nodes.reset();
        throw error;
      }
      return 0;
    };
    await runControlLoop(context, signal, { name: "node roles", wake, reconcile });
  });
}

/**
 * Returns the role changes to write. An unrequested role change means that the operator restarted
 * the agent in the new role, so the node's spec is updated to match.
 */
function planRoles(
  nodes: readonly NodeRow[],
  members: ReadonlyMap<string, Member>,
  isRestricted: boolean,
): readonly WorkloadChange[] {
  return nodes.flatMap((node) => {
    const agent = members.get(node.agentId);
    const role = agent?.server === true ? "manager" : "worker";
    if (agent?.status !== "alive" || role === node.observedRole) return [];
    // If the cluster restricts administrative access, do not promote a non-voter. Any node can
    // claim to be a server in gossip, and promotion would get that node a manager certificate.
    if (isRestricted && role === "manager" && node.spec.Role !== "manager" && !agent.voter)
      return [];
    return [{ table: "nodes" as const, seen: node.modifyIndex, put: withRole(node, role) }];
  });
}

function withRole(node: NodeRow, role: NodeRole): NodeRow {
  const isChangeRequested = node.observedRole !== undefined && node.spec.Role !== node.observedRole;
  return {
    ...node,
    observedRole: role,
    spec: isChangeRequested ? node.spec : { ...node.spec, Role: role },
  };
}
