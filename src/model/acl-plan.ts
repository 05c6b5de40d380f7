// A list of changes to policies, roles and binding rules, which takes effect at one index.
import type { AclWriteRequest } from "./acl-calls.ts";

/** A plan is one log entry, which a server applies without a pause. */
export const MAX_ACL_PLAN_CHANGES = 4_096;

export type AclPlanTable = "aclPolicies" | "aclRoles" | "aclBindingRules";

export type AclPlanChange = (
  | Extract<AclWriteRequest, { readonly kind: "policy" | "role" | "rule" }>
  | { readonly kind: "delete"; readonly table: AclPlanTable; readonly id: string }
) & {
  /** The modify index that the row must have before the plan. */
  readonly expectedIndex?: number | undefined;
};

/** What keeps a plan from being applied. */
export interface AclPlanFindings {
  /** The invalid changes, by their positions in the plan. */
  readonly problems: readonly { readonly position: number; readonly message: string }[];
  /** Whether the caller would lose `acl:write`, or the login that gives it. */
  readonly locksOut: boolean;
}

/** Returns the row that a change writes or deletes. Its ID is empty if it is new. */
export function getAclPlanTarget(change: AclPlanChange): {
  readonly table: AclPlanTable;
  readonly id: string;
} {
  if (change.kind === "delete") return change;
  if (change.kind === "policy") return { table: "aclPolicies", id: change.policy.id };
  if (change.kind === "role") return { table: "aclRoles", id: change.role.id };
  return { table: "aclBindingRules", id: change.rule.id };
}
