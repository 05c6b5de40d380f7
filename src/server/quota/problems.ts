import {
  type ClusterProblem,
  explain,
  joinExplanations,
  toProblemText,
} from "../../model/index.ts";
import { explainQuotaUsage } from "./messages.ts";
import type { StoreQuota } from "./quota.ts";

/**
 * Returns the quota's problem as this server sees it, if there is one. Only the leader knows the
 * lowest quota among the servers, and whether it refuses writes.
 */
export function listQuotaProblems(quota: StoreQuota): readonly ClusterProblem[] {
  const status = quota.memory.getStatus();
  const warning: ClusterProblem = {
    Code: "store-nearly-full",
    Severity: "warning",
    Service: "",
    Node: "",
    ...toProblemText(explainQuotaUsage(status)),
    Count: 1,
  };
  if (status.level === "full") return [{ ...warning, Code: "store-full", Severity: "critical" }];
  if (status.level === "nearly-full" || quota.memory.usesInheritedRoom) return [warning];
  const name = quota.tenants.findFullTenant();
  const prefixes = quota.listNearlyFullPrefixes();
  const reasons = prefixes.map((prefix) => explain("store-prefix", { prefix }));
  if (name !== undefined) reasons.push(explain("store-tenant-share", { name }));
  if (reasons.length === 0) return [];
  return [{ ...warning, ...toProblemText(joinExplanations(reasons)) }];
}

export function isQuotaProblem({ Code }: ClusterProblem): boolean {
  return Code === "store-full" || Code === "store-nearly-full";
}
