import { isQuotaError } from "../../lib/util/errors.ts";
import { SAFE_TO_REPEAT } from "../../model/index.ts";
import type { PlanResult, PlanStep } from "../../model/workload/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { StoreQuota } from "../quota/quota.ts";
import type { CommandBodies } from "../state/index.ts";

/** Implements `OrchestratorContext.commitPlan`. */
export async function commitPlan(
  context: ServerContext,
  steps: readonly PlanStep[],
  epoch: string,
): Promise<PlanResult> {
  return commitWithinQuota(context.quota, steps, (fitting) => proposePlan(context, fitting, epoch));
}

/**
 * Commits steps with `write`, which returns for each step whether it was applied. If the quota
 * refuses them, commits the groups that fit, so that one growing service does not prevent the
 * others from being maintained.
 */
export async function commitWithinQuota(
  quota: Pick<StoreQuota, "trimToFit">,
  steps: readonly PlanStep[],
  write: (steps: readonly PlanStep[]) => Promise<readonly boolean[]>,
): Promise<PlanResult> {
  const commit = async (fitting: readonly PlanStep[]): Promise<readonly number[]> => {
    const applied = fitting.some(({ length }) => length > 0) ? await write(fitting) : [];
    return fitting.map(({ length }, at) => (applied[at] ? length : 0));
  };
  try {
    return { committed: await commit(steps) };
  } catch (refusal) {
    if (!isQuotaError(refusal)) throw refusal;
    const fitting = quota.trimToFit(steps);
    const isTrimmed = fitting.some(({ length }, at) => length !== steps[at]?.length);
    return { committed: await commit(fitting), ...(isTrimmed && { refusal }) };
  }
}

export function buildPlanEntry(
  steps: readonly PlanStep[],
  epoch: string,
  at: number,
): CommandBodies["swarm.plan"] {
  const changes = steps.flat(2).map(({ change, decision }) => decision ?? change);
  const stepSizes = steps.map((step) => step.reduce((sum, { length }) => sum + length, 0));
  return { epoch, changes, stepSizes, at };
}

async function proposePlan(
  context: ServerContext,
  steps: readonly PlanStep[],
  epoch: string,
): Promise<readonly boolean[]> {
  const entry = buildPlanEntry(steps, epoch, context.platform.clock.wall());
  const labels = steps.flat(2).map(({ label }) => label);
  return unwrapWriteOutcome(await propose(context, "swarm.plan", entry, SAFE_TO_REPEAT, labels));
}
