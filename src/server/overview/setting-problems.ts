// Compares the security and quota settings that the servers report.

import { groupBy } from "../../lib/util/collections/maps.ts";
import {
  type ClusterProblem,
  type ComparedSetting,
  explain,
  joinExplanations,
  type ServerStats,
  toProblemText,
} from "../../model/index.ts";
import { ROLLING_CHANGE_GRACE_MS } from "./rolling-changes.ts";

/** One setting on each server that reports it. */
type Comparison = readonly (ComparedSetting & { readonly node: string; readonly ageMs: number })[];

/** Returns a problem for the access settings that differ, and one for all others. */
export function listSettingProblems(
  servers: readonly Pick<ServerStats, "name" | "settings">[],
): readonly ClusterProblem[] {
  const rows = servers.flatMap(
    ({ name: node, settings }) =>
      settings?.values.map((setting) => ({ ...setting, node, ageMs: settings.ageMs })) ?? [],
  );
  const differing = [...groupBy(rows, ({ key }) => key).values()].filter((comparison) =>
    comparison.some(({ value }) => value !== comparison[0]?.value),
  );
  const byCode = groupBy(differing, (comparison) =>
    comparison.some(({ access }) => access) ? "access-differs" : "settings-differ",
  );
  return [...byCode].map(([Code, comparisons]) => ({
    Code,
    Severity: Code === "access-differs" ? "critical" : "warning",
    Service: "",
    Node: "",
    Count: comparisons.length,
    ...toProblemText(joinExplanations(comparisons.map(explainDifference))),
    Remedies: [
      comparisons.flat().every(({ reloads }) => reloads)
        ? explain("fix-settings-reload", { command: "kvorum reload" })
        : explain("fix-settings-restart", { command: "sudo systemctl restart kvorum" }),
    ],
    ...(comparisons.every(mayBeRollingChange) && { InGracePeriod: true }),
  }));
}

/**
 * Reports whether a server has recently changed its settings. If that server admits more callers
 * than another, it may have opened the store, which must be reported without delay.
 */
function mayBeRollingChange(comparison: Comparison): boolean {
  const latest = comparison.reduce((best, each) => (each.ageMs < best.ageMs ? each : best));
  return latest.ageMs < ROLLING_CHANGE_GRACE_MS && latest.access !== "lax";
}

/** Names each value with its servers. The rarest value comes first, because it is the likely fault. */
function explainDifference(comparison: Comparison) {
  const groups = [...groupBy(comparison, ({ value }) => value)]
    .map(([value, group]) => ({ value, nodes: group.map(({ node }) => node).sort() }))
    .sort((a, b) => a.nodes.length - b.nodes.length || (a.value < b.value ? -1 : 1));
  const values = groups
    .map(({ value, nodes }) => explain("setting-value", { value, names: nodes.join(", ") }))
    .reduce((what, reason) => explain("and", { what, reason }));
  return explain("setting-differs", { name: comparison[0]?.key ?? "", values });
}
