// Applies a list of changes to policies, roles and binding rules at one index.
import { waitForTimeSlice } from "../../../lib/platform/index.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { FAILURES } from "../../../lib/util/failures.ts";
import {
  ACL_CONFLICT_MESSAGE,
  type AclChange,
  type AclPlanChange,
  type AclPlanFindings,
  getAclPlanTarget,
  MAX_ACL_PLAN_CHANGES,
  type MethodRequest,
  type RpcBackend,
  type WriteOrigin,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { wouldLockOut } from "./lock-out.ts";
import { buildBindingRuleChange } from "./methods.ts";
import { buildPolicyChange, buildRoleChange, listDeletionChanges } from "./policies.ts";
import { addressToPrimary } from "./primary.ts";
import { writeAcl } from "./write.ts";

/** The changes that are validated between two pauses. */
const CHANGES_PER_SLICE = 32;

type PlanRequest = MethodRequest<"Acl.ApplyPlan">;

/** Returns what would keep a plan from being applied. Rejects with code `conflict` or `too-large`. */
export async function checkAclPlan(
  context: ServerContext,
  request: PlanRequest,
): Promise<AclPlanFindings> {
  return (await draftPlan(context, request)).findings;
}

/**
 * Commits a plan as one command. In a secondary datacenter, the primary commits the policies and
 * roles, and the binding rules follow here. Rejects like `checkAclPlan`, or with code `bad-request`.
 */
export async function applyAclPlan(
  context: ServerContext,
  origin: WriteOrigin,
  request: PlanRequest,
  primary: Pick<RpcBackend, "call"> | undefined,
): Promise<void> {
  const { writes, findings } = await draftPlan(context, request);
  const [problem] = findings.problems;
  if (problem !== undefined)
    throw new BadRequestError(`Change ${problem.position} is invalid: ${problem.message}`);
  if (findings.locksOut)
    throw new BadRequestError("The changes would take acl:write from the token that applies them");
  const globalChanges = request.changes
    .filter((change) => getAclPlanTarget(change).table !== "aclBindingRules")
    // The primary has other indexes, so only the copies here could be compared.
    .map((change) => ({ ...change, expectedIndex: undefined }));
  if (primary !== undefined && globalChanges.length > 0)
    await primary.call("Acl.ApplyPlan", addressToPrimary({ ...request, changes: globalChanges }));
  const own = writes.filter(({ table }) => primary === undefined || table === "aclBindingRules");
  await writeAcl(context, origin.withNote({ response: undefined }), own);
}

/** Validates each change against a copy of the state that has all the earlier ones. */
async function draftPlan(
  context: ServerContext,
  { changes, options }: PlanRequest,
): Promise<{ readonly writes: readonly AclChange[]; readonly findings: AclPlanFindings }> {
  checkPlanSize(changes.length);
  const before = context.state.freeze();
  const draft = { ...context, state: context.state.freeze() };
  /** The last write of each row. The draft's rows keep their indexes, which the writes expect. */
  const writes = new Map<string, AclChange>();
  const problems: AclPlanFindings["problems"][number][] = [];
  for (const [position, change] of changes.entries()) {
    if (position % CHANGES_PER_SLICE === CHANGES_PER_SLICE - 1)
      await waitForTimeSlice(context.platform.clock, "ACL rules");
    const { table, id } = getAclPlanTarget(change);
    const { expectedIndex } = change;
    if (
      expectedIndex !== undefined &&
      before.acl.get(table, id).value?.modifyIndex !== expectedIndex
    )
      throw new KvorumError("conflict", ACL_CONFLICT_MESSAGE);
    try {
      for (const write of await buildWrites(draft, change, options.token))
        writes.set(`${write.table} ${applyToDraft(draft, write)}`, write);
    } catch (error) {
      if (!(error instanceof KvorumError) || FAILURES[error.code].effect !== "final") throw error;
      problems.push({ position, message: error.message });
    }
    checkPlanSize(writes.size);
  }
  const locksOut =
    problems.length === 0 && (await wouldLockOut(context, before, draft.state, options.token));
  return { writes: [...writes.values()], findings: { problems, locksOut } };
}

function checkPlanSize(rows: number): void {
  if (rows <= MAX_ACL_PLAN_CHANGES) return;
  throw new KvorumError(
    "too-large",
    `The plan changes over ${MAX_ACL_PLAN_CHANGES} objects, counting the tokens that lose a policy or role. Apply it in parts, and delete widely used objects by themselves`,
  );
}

async function buildWrites(
  draft: ServerContext,
  change: AclPlanChange,
  caller: string,
): Promise<readonly AclChange[]> {
  switch (change.kind) {
    case "policy":
      return [await buildPolicyChange(draft, change.policy, caller)];
    case "role":
      return [buildRoleChange(draft, change.role)];
    case "rule":
      return [buildBindingRuleChange(draft, change.rule)];
    case "delete":
      return listDeletionChanges(draft, change.table, change.id, MAX_ACL_PLAN_CHANGES + 1);
    default:
      return assertNever(change);
  }
}

/** Applies a write to the copy of the state, and returns the ID of its row. */
function applyToDraft({ state }: ServerContext, write: AclChange): string {
  const { objects } = state.tables;
  if ("delete" in write) {
    objects.remove(write.table, write.delete);
    return write.delete;
  }
  const stored = { createIndex: 0, modifyIndex: write.seen ?? 0, createdAt: 0, updatedAt: 0 };
  objects.put(write.table, { ...write.put, ...stored });
  return write.put.id;
}
