import { TimeSlicer } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { isWithinWindow } from "../../../lib/util/wall-time.ts";
import {
  encodeReason,
  listResources,
  type TaskUsageSample,
  type TaskUsageSource,
} from "../../../model/index.ts";
import {
  type AutoscaleRecord,
  type AutoscalingExplanation,
  clampToLeaderTime,
  getTaskReadyTime,
  isTaskNodeUnreachable,
  type ServiceRow,
  type TaskRow,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { MAX_REPLICAS_PER_NODE } from "../control/limits.ts";
import { isRunning, isTaskLive, omitStoreMetadata } from "../plan/index.ts";
import { decideReplicas, type ScalingDecision, type ScalingInput } from "./decide.ts";
import { describeScalingReason, summarizeScalingDecision } from "./describe.ts";
import {
  createScalingHistory,
  recordRecommendation,
  recordScaleEvent,
  type ScalingHistory,
} from "./history.ts";
import type { HpaReconciler } from "./hpa.ts";
import { TASK_WARM_UP_PERIOD_MS } from "./limits.ts";
import type { ScalingPolicy } from "./policy.ts";
import type { TaskObservation } from "./recommend.ts";
import { readServiceScalingTarget, type ScalingTarget } from "./targets.ts";

/**
 * Once a task is older than this, becoming ready no longer starts a new warm-up period. Otherwise
 * an overloaded task with a flapping readiness probe would never be measured.
 */
const STARTUP_PERIOD_MS = 300_000;
/** A rollout blocks scaling down for at most this long, because a stalled one never ends. */
const MAX_ROLLOUT_SCALE_DOWN_DELAY_MS = 900_000;

interface ServiceState {
  readonly history: ScalingHistory;
  readonly policy: ScalingPolicy;
  readonly decision: ScalingDecision;
}

/**
 * Autoscales services during one leadership term. The scaling history is held in memory and is
 * discarded when the term ends.
 */
export class AutoscaleController {
  readonly #context: OrchestratorContext;
  readonly #states = new Map<string, ServiceState>();
  #hpas: HpaReconciler | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  explain({ id, spec, lastAutoscale }: ServiceRow): AutoscalingExplanation | undefined {
    const state = this.#states.get(id);
    if (state === undefined) return undefined;
    const { policy, decision } = state;
    const explanation = summarizeScalingDecision(decision, policy);
    return {
      min: policy.min,
      max: policy.max,
      replicas: spec.Mode.Replicated?.Replicas ?? 1,
      summary: explanation.Text,
      explanation,
      ...(lastAutoscale && { lastChange: omitReasonCode(lastAutoscale) }),
    };
  }

  /** Makes one decision for each of these services and for each HorizontalPodAutoscaler. */
  async reconcile(serviceIds: readonly string[], signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const stale = new Set(this.#states.keys());
    const scale = async (target: ScalingTarget | undefined): Promise<void> => {
      if (target === undefined) return;
      stale.delete(target.service.id);
      await this.#scale(target);
    };
    const steps = [
      ...serviceIds.map(
        (id) => () => scale(readServiceScalingTarget(context.view().services.get(id))),
      ),
      ...(await this.#listHpaSteps(scale)),
    ];
    const slices = new TimeSlicer(context.platform.clock, {
      kind: "controller",
      name: "autoscaler",
    });
    for (const step of steps) {
      if (signal.aborted) return;
      // Log the error and continue. Otherwise one object could stop all autoscaling.
      await step().catch((error: unknown) => {
        crashOnBug(error);
        if (signal.aborted) return;
        context.logger.warn("Failed to autoscale; retrying", { error });
      });
      await slices.next();
    }
    for (const id of stale) this.#states.delete(id);
  }

  async #listHpaSteps(
    scale: (target: ScalingTarget) => Promise<void>,
  ): Promise<readonly (() => Promise<void>)[]> {
    if (listResources(this.#context.view().resources, "HorizontalPodAutoscaler").length === 0)
      return [];
    this.#hpas ??= new (await import("./hpa.ts")).HpaReconciler(this.#context);
    return this.#hpas.listSteps(scale);
  }

  async #scale(target: ScalingTarget): Promise<void> {
    const { platform, usage, logger } = this.#context;
    const { service, replicas: current } = target;
    const view = this.#context.view();
    const [now, at] = [platform.clock.now(), platform.clock.wall()];
    const capacity = Math.max(current, MAX_REPLICAS_PER_NODE * Math.max(1, view.nodes.size));
    const max = Math.min(target.policy.max, capacity);
    const policy = { ...target.policy, max, min: Math.min(target.policy.min, max) };
    const before = this.#states.get(service.id)?.history ?? createScalingHistory(current, now);
    const decision = decideReplicas({
      policy,
      current,
      tasks: collectTaskObservations(view, usage, service.id, at),
      obstacle:
        target.hasConflict === true ? "conflict" : findRolloutScalingConstraint(service, at),
      history: before,
      now,
    });
    const history = recordRecommendation(before, policy, decision.recommended, now);
    this.#states.set(service.id, { history, policy, decision });

    const to = decision.replicas;
    const cause = describeScalingReason(decision, policy);
    const record = { at, from: current, to, reason: cause.Text, reasonCode: encodeReason(cause) };
    const changes = [
      ...(to === current ? [] : [buildScaleChange(service, record)]),
      ...(target.listChanges?.(decision) ?? []),
    ];
    if (changes.length === 0) return;
    // A write conflict needs no retry, because the next autoscaling round makes a new decision from
    // the updated state.
    const { conflicts } = await this.#context.write(changes, { atomic: true });
    if (conflicts.length > 0 || to === current) return;
    const changed = recordScaleEvent(history, policy, to - current, now);
    this.#states.set(service.id, { history: changed, policy, decision });
    const { from, reason } = record;
    logger.info("Scaled a service", { service: service.spec.Name, from, to, reason });
  }
}

/**
 * Changes only the replica count. Unlike a user's update, this keeps the rollback spec and the
 * update status, and does not invalidate the version that a client has read.
 */
function buildScaleChange(service: ServiceRow, record: AutoscaleRecord): WorkloadChange {
  const spec = { ...service.spec, Mode: { Replicated: { Replicas: record.to } } };
  const put = { ...omitStoreMetadata(service), spec, lastAutoscale: record };
  return { table: "services", seen: service.modifyIndex, put };
}

function omitReasonCode({ reasonCode: _code, ...record }: AutoscaleRecord): AutoscaleRecord {
  return record;
}

/** Returns the state and usage of a service's live tasks. `now` is Unix time in milliseconds. */
export function collectTaskObservations(
  view: WorkloadStateView,
  usage: TaskUsageSource,
  serviceId: string,
  now: number,
): readonly TaskObservation[] {
  const live = view.tasksOfService(serviceId).filter(isTaskLive);
  return live.map((task) =>
    isTaskNodeUnreachable(task, view.nodes.get(task.nodeId))
      ? { state: "missing" }
      : observeTask(task, usage.getTaskUsage(task.id), now),
  );
}

function observeTask(
  task: TaskRow,
  usage: TaskUsageSample | undefined,
  now: number,
): TaskObservation {
  const { ready, readyChangedAt, at } = task.status;
  const startedAt = clampToLeaderTime(task, task.status.startedAt ?? at);
  // A task that has stopped being ready is still measured, since overload may be the cause.
  const wasNeverReady = ready === false && readyChangedAt === undefined;
  if (!isRunning(task) || wasNeverReady) return { state: "starting" };
  const sampledAt = now - (usage?.ageMs ?? 0);
  const readyAt = clampToLeaderTime(task, getTaskReadyTime(task) ?? startedAt);
  // Skip the warm-up period if the ready time is far in the future. Otherwise, after the clock is
  // set back, the task would not be measured until the clock catches up.
  const isInFuture = readyAt - now > TASK_WARM_UP_PERIOD_MS;
  const isWarming = !isInFuture && sampledAt - readyAt < TASK_WARM_UP_PERIOD_MS;
  if (isWarming && now - startedAt < STARTUP_PERIOD_MS) return { state: "warming" };
  return usage === undefined ? { state: "missing" } : { state: "measured", usage };
}

/**
 * Returns the scaling restriction caused by an unfinished service update, or `undefined` if there
 * is none.
 */
function findRolloutScalingConstraint(
  { updateStatus }: ServiceRow,
  now: number,
): ScalingInput["obstacle"] {
  if (updateStatus === undefined || updateStatus.completedAt !== undefined) return undefined;
  if (updateStatus.state === "paused" || updateStatus.state === "rollback_paused") return "paused";
  return isWithinWindow(updateStatus.startedAt, MAX_ROLLOUT_SCALE_DOWN_DELAY_MS, now)
    ? "rollout"
    : undefined;
}
