import type { Check } from "../catalog.ts";
import { isMaintenanceCheck } from "../registration-ids.ts";

export interface CheckAssessment {
  /** DNS omits an instance that is `critical` or in `maintenance`. `none` means no checks. */
  readonly state: "critical" | "warning" | "maintenance" | "passing" | "none";
  /** The check that decides the state, unless all pass. */
  readonly check: Check | undefined;
}

/**
 * Assesses the checks of a node, or those of an instance together with its node's. Maintenance
 * explains any other failure. An unknown status counts as critical.
 */
export function assessChecks(checks: readonly Check[]): CheckAssessment {
  let critical: Check | undefined;
  let warning: Check | undefined;
  for (const check of checks) {
    if (check.status === "passing") continue;
    if (isMaintenanceCheck(check.checkId)) return { state: "maintenance", check };
    if (check.status === "warning") warning ??= check;
    else critical ??= check;
  }
  if (critical !== undefined) return { state: "critical", check: critical };
  if (warning !== undefined) return { state: "warning", check: warning };
  return { state: checks.length === 0 ? "none" : "passing", check: undefined };
}
