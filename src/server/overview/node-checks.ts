import { appendToGroup } from "../../lib/util/collections/maps.ts";
import { mapInSteps } from "../../lib/util/steps.ts";
import { assessChecks, type Check, type OverviewNode, SERF_CHECK_ID } from "../../model/index.ts";

/** Adds the state of each node's own checks. A node's `Status` already covers its agent's liveness. */
export function* addNodeChecks(
  nodes: readonly OverviewNode[],
  failing: readonly Check[],
): Generator<void, OverviewNode[]> {
  const byNode = new Map<string, Check[]>();
  for (const check of failing) {
    if (check.serviceId === "" && check.checkId !== SERF_CHECK_ID)
      appendToGroup(byNode, check.node, check);
    yield;
  }
  return yield* mapInSteps(nodes, (node) => {
    const { state } = assessChecks(byNode.get(node.Name) ?? []);
    return state === "passing" || state === "none" ? node : { ...node, Checks: state };
  });
}
