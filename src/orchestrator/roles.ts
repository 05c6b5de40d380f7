import { InterruptibleSleeper, sleepUnlessAborted } from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { NodeRole, NodeRow, WorkloadChange } from "../model/workload/index.ts";
import type { Member, OrchestratorContext } from "../server/index.ts";
import { PLANNER_RETRY_DELAY_MS } from "./limits.ts";
import { NodeChangeTracker } from "./node-watch.ts";

/**
 * Updates each node's observed role whenever members or node rows change. Runs until the leadership
 * term ends.
 */
export function syncNodeRoles(context: OrchestratorContext, term: Scope): void {
  const wake = new InterruptibleSleeper(context.platform.clock);
  term.spawn("node roles", async (signal) => {
    signal.addEventListener("abort", wake.call);
    using nodes = new NodeChangeTracker(context, wake.call);
    while (!signal.aborted) {
      using _store = context.onceChanged(wake.call);
      const view = context.view();
      const changes = planRoles(nodes.poll(view), nodes.members, view.cluster?.restricted === true);
      if (changes.length === 0) await wake.sleep(Number.POSITIVE_INFINITY);
      else if (!(await tryWrite(context, changes))) {
        nodes.reset();
        await sleepUnlessAborted(context.platform.clock, PLANNER_RETRY_DELAY_MS, signal);
      }
    }
  });
}

/**
 * Returns `false` if the write must be retried, for example during a leadership transfer that may
 * still be aborted.
 */
async function tryWrite(
  { write, logger }: OrchestratorContext,
  changes: readonly WorkloadChange[],
): Promise<boolean> {
  try {
    await write(changes, { atomic: false });
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.warn("Failed to write node roles; retrying", { error });
    return false;
  }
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
