import { matchesLabelRequirements } from "../../lib/util/label-selector.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import type { NodeRow } from "./rows.ts";
import type { Labels, Placement } from "./spec.ts";

const ARCHITECTURES: ReadonlyMap<string, string> = new Map([
  ["x86_64", "amd64"],
  ["aarch64", "arm64"],
]);

/**
 * Returns the node's current name, which is also its name in the catalog. The agent reports it as
 * its host name. Before the first report, returns the name with which the node joined.
 */
export function getNodeName(node: NodeRow | undefined): string {
  return node?.description?.Hostname || (node?.agentName ?? "");
}

/** Converts the kernel's name of an architecture to the name that images use, such as `amd64`. */
export function normalizeArchitecture(architecture: string): string {
  return ARCHITECTURES.get(architecture) ?? architecture;
}

/**
 * Returns a node's own labels, plus the well-known ones for its host name, OS and architecture.
 * The result is cached, because the scheduler reads it for every placement.
 */
export const getNodeLabels = memoizeByObject((node: NodeRow): Labels => {
  const platform = node.description?.Platform;
  return {
    ...node.spec.Labels,
    "kubernetes.io/hostname": (node.description?.Hostname || node.agentName).toLowerCase(),
    ...(platform && {
      "kubernetes.io/os": platform.OS,
      "kubernetes.io/arch": normalizeArchitecture(platform.Architecture),
    }),
  };
});

/**
 * Reports whether a node matches at least one node selector. If there are no selectors, every node
 * matches.
 */
export function matchesNodeSelectors(placement: Placement | undefined, node: NodeRow): boolean {
  const selectors = placement?.NodeSelectors;
  if (selectors === undefined || selectors.length === 0) return true;
  return selectors.some((selector) => matchesLabelRequirements(selector, getNodeLabels(node)));
}
