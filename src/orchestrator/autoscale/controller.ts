import { TimeSlicer } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { encodeReason, listResources } from "../../model/index.ts";
import type {
  AutoscaleRecord,
  AutoscalingExplanation,
  ServiceRow,
  WorkloadChange,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { MAX_REPLICAS_PER_NODE } from "../control/limits.ts";
import { omitStoreMetadata } from "../plan/index.ts";
import { decideReplicas, type ScalingDecision } from "./decide.ts";
import { describeScalingReason, summarizeScalingDecision } from "./describe.ts";
import {
  createScalingHistory,
  recordRecommendation,
  recordScaleEvent,
  type ScalingHistory,
} from "./history.ts";
import type { HpaReconciler } from "./hpa.ts";
import { collectTaskObservations, findRolloutScalingConstraint } from "./observe.ts";
import type { ScalingPolicy } from "./policy.ts";
import { readServiceScalingTarget, type ScalingTarget } from "./targets.ts";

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
        context.logger.warn("Failed to autoscale; retrying", { error: getErrorMessage(error) });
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
