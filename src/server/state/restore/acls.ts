// Going back in time must grant nothing, so a restore keeps the ACLs that descend from its own.

import { ANONYMOUS_TOKEN_ID, MANAGEMENT_POLICY_ID } from "../../../model/index.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import { WATCH_TOPICS } from "../topics.ts";
import { keepKubernetesAccess } from "../workloads/restore/kubernetes-access.ts";
import { copyCurrentRows, putRow, type Restore, removeBackupRows } from "./context.ts";

const ACL_TABLES = [
  "aclPolicies",
  "aclRoles",
  "aclAuthMethods",
  "aclBindingRules",
  "aclTokens",
] as const;

/** Applies `Restore.acls`, after the other rules have merged the tables. */
export function* applyAclChoice(restore: Restore): Steps {
  const hasAclHistory = restore.logVersion >= REPLAY_RULES.aclHistory;
  if (restore.acls === undefined && !hasAclHistory) return;
  if (restore.acls === "current") yield* keepCurrentAcls(restore);
  // A recovery of another timeline makes no choice, and has no caller whose token was checked.
  else if (restore.acls === "backup") keepCallerInCharge(restore);
  if (restore.acls === "current" && hasAclHistory) yield* keepKubernetesAccess(restore);
  // Otherwise, a backup from before the bootstrap would let any caller run `acl bootstrap`.
  const bootstrapIndex = restore.current.indexes.rows.get(WATCH_TOPICS.aclBootstrap);
  if (bootstrapIndex !== undefined)
    restore.restored.indexes.rows.set(WATCH_TOPICS.aclBootstrap, bootstrapIndex);
}

function* keepCurrentAcls(restore: Restore): Steps {
  for (const table of ACL_TABLES) {
    yield* removeBackupRows(restore, table);
    yield* copyCurrentRows(restore, table);
    restore.restored.indexes.rows.set(WATCH_TOPICS.objects(table), restore.index);
  }
}

/**
 * Keeps the caller's token as a management token, because the operator may know none of the old
 * ones. That grants it nothing new, since a token that may restore can also create such a token.
 */
function keepCallerInCharge(restore: Restore): void {
  const { current, restored, callerTokenId = "" } = restore;
  const caller = current.objects.rows.aclTokens.get(callerTokenId);
  const management = current.objects.rows.aclPolicies.get(MANAGEMENT_POLICY_ID);
  // The anonymous token stands for every caller, so it must not gain anything.
  if (caller === undefined || caller.id === ANONYMOUS_TOKEN_ID || management === undefined) return;
  if (restored.objects.rows.aclPolicies.get(MANAGEMENT_POLICY_ID) === undefined)
    putRow(restore, "aclPolicies", management);
  const sameSecretId = restored.objects.findId("aclTokens", caller.secretId);
  if (sameSecretId !== undefined) restored.objects.remove("aclTokens", sameSecretId);
  const policies = [{ id: management.id, name: management.name }];
  putRow(restore, "aclTokens", { ...caller, policies, roles: [] });
}
