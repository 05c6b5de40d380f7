import { pause } from "../lib/platform/index.ts";
import { KvorumError, messageOf } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { NodeRole, NodeRow, SwarmChange } from "../model/index.ts";
import type { Member, OrchestratorContext } from "../server/index.ts";
import { planRetryMs } from "./limits.ts";
import { NodeWatch } from "./node-watch.ts";
import { Wake } from "./wake.ts";

/** Writes into the nodes' rows what their agents are, whenever members or rows change. Ends with the term. */
export function followRoles(context: OrchestratorContext, term: Scope): void {
  const wake = new Wake(context.platform.clock);
  term.spawn("roles of nodes", async (signal) => {
    signal.addEventListener("abort", wake.call);
    using nodes = new NodeWatch(context, wake.call);
    while (!signal.aborted) {
      using _store = context.onceChanged(wake.call);
      const view = context.view();
      const changes = planRoles(nodes.look(view), nodes.members, view.cluster?.restricted === true);
      if (changes.length === 0) await wake.sleep(Number.POSITIVE_INFINITY);
      else if (!(await written(context, changes))) {
        nodes.lookAgain();
        await pause(context.platform.clock, planRetryMs, signal);
      }
    }
  });
}

/** `false`: not now, as while the leadership is on its way to another server and may yet stay here. */
async function written({ write, logger }: OrchestratorContext, changes: readonly SwarmChange[]): Promise<boolean> {
  try {
    await write(changes, { whole: false });
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.warn("Cannot write the roles of nodes; trying again", { error: messageOf(error) });
    return false;
  }
}

/** An agent that became something else without being asked was started that way by its operator: this is then what its node shall be. */
function planRoles(nodes: readonly NodeRow[], members: ReadonlyMap<string, Member>, isRestricted: boolean): readonly SwarmChange[] {
  return nodes.flatMap((node) => {
    const agent = members.get(node.agentId);
    const role = agent?.server === true ? "manager" : "worker";
    if (agent?.status !== "alive" || role === node.observedRole) return [];
    // Any node can gossip that it is a server, and the role in its row decides its next certificate.
    if (isRestricted && role === "manager" && node.spec.Role !== "manager" && !agent.voter) return [];
    return [{ table: "nodes" as const, seen: node.modifyIndex, put: withRole(node, role) }];
  });
}

function withRole(node: NodeRow, role: NodeRole): NodeRow {
  const asked = node.observedRole !== undefined && node.spec.Role !== node.observedRole;
  return { ...node, observedRole: role, spec: asked ? node.spec : { ...node.spec, Role: role } };
}
