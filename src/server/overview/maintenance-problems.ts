// Reports the maintenance of nodes that have left the catalog, and so have no check to show it.

import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { appendToGroup } from "../../lib/util/collections/maps.ts";
import { quoteShellWord } from "../../lib/util/shell.ts";
import { mapInSteps } from "../../lib/util/steps.ts";
import {
  type ClusterProblem,
  explain,
  type MaintenanceDecision,
  toProblemText,
} from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/** As long as gossip waits for a failed member by default. */
const ORPHANED_AFTER_MS = 72 * 3_600_000;
const MAX_REMEDIES = 5;

/** Returns the command that ends the maintenance of a node, or of its instance with this ID. */
export function formatMaintenanceEnd(node: string, serviceId: string): string {
  const instance = serviceId === "" ? "" : ` -service=${quoteShellWord(serviceId)}`;
  return `kvorum maint -disable -node=${quoteShellWord(node)}${instance}`;
}

/**
 * Returns one problem for each absent node. The absent instances of a present node are ordinary
 * deployments. `now` is the Unix time in milliseconds.
 */
export function* listAbsentMaintenanceProblems(
  { health, catalog }: StateStore,
  canRead: (resource: "node" | "service", name: string) => boolean,
  now: number,
): Generator<void, readonly ClusterProblem[]> {
  const byNode = new Map<string, MaintenanceDecision[]>();
  for (const decision of health.listAbsentMaintenance()) {
    yield;
    const { node, serviceName } = decision;
    if (catalog.findNode(node) !== undefined || !canRead("node", node)) continue;
    if (serviceName === "" || canRead("service", serviceName))
      appendToGroup(byNode, node, decision);
  }
  return yield* mapInSteps(byNode, ([node, decisions]) => buildProblem(node, decisions, now));
}

function buildProblem(
  node: string,
  all: readonly MaintenanceDecision[],
  now: number,
): ClusterProblem {
  const decisions = [...all].sort((a, b) => a.serviceId.length - b.serviceId.length);
  // An instance may have gone long before its node did.
  const since = all.reduce((latest, { absentSince = now }) => Math.max(latest, absentSince), 0);
  const isOrphaned = now - since >= ORPHANED_AFTER_MS;
  const remedy = isOrphaned ? "fix-maintenance-orphaned" : "fix-maintenance";
  const Remedies = decisions
    .slice(0, MAX_REMEDIES)
    .map(({ serviceId }) => explain(remedy, { command: formatMaintenanceEnd(node, serviceId) }));
  const common = {
    Severity: "warning",
    Service: "",
    Node: node,
    Count: all.length,
    Deleted: true,
    Remedies,
  } as const;
  if (!isOrphaned) return { ...common, Code: "maintenance", Message: decisions[0]?.reason ?? "" };
  const time = formatGoJsonTime(since - (since % 1_000));
  return {
    ...common,
    Code: "maintenance-orphaned",
    ...toProblemText(explain("maintenance-orphaned", { time })),
    Since: since + ORPHANED_AFTER_MS,
  };
}
