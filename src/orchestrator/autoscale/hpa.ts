import { getResource, listResources } from "../../model/index.ts";
import {
  type HorizontalPodAutoscaler,
  isScalableKind,
  type ScalableObject,
} from "../../model/kubernetes/index.ts";
import type { ServiceRow } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { ChangeBatch } from "../kubernetes/change-batch.ts";
import { recordEvent, recordWarning } from "../kubernetes/events.ts";
import { ObjectEditor } from "../kubernetes/object-editor.ts";
import { isTerminating } from "../kubernetes/objects.ts";
import type { ScalingDecision } from "./decide.ts";
import { describeScalingReason } from "./describe.ts";
import { toScalingPolicy } from "./hpa-policy.ts";
import { withReplicas } from "./hpa-scale.ts";
import { buildFailedHpaStatus, buildHpaStatus, differsOnlyInMetrics } from "./hpa-status.ts";
import { HPA_STATUS_UPDATE_INTERVAL_MS } from "./limits.ts";
import type { ScalingPolicy } from "./policy.ts";
import type { ScalingTarget } from "./targets.ts";

const KIND = "HorizontalPodAutoscaler";

/** Converts HorizontalPodAutoscalers to scaling targets, and writes their status and events. */
export class HpaReconciler {
  readonly #context: OrchestratorContext;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /**
   * Returns one reconcile function per HorizontalPodAutoscaler. Each function re-reads the store,
   * because the state may change while earlier functions run.
   */
  listSteps(scale: (target: ScalingTarget) => Promise<void>): readonly (() => Promise<void>)[] {
    const { resources, services } = this.#context.view();
    const hpas = listResources(resources, KIND).map(({ object }) => object);
    const serviceIds = new Map<string | undefined, string>();
    for (const [id, { spec }] of services.entries()) serviceIds.set(spec.Owner?.Uid, id);
    const counts = new Map<string, number>();
    for (const key of hpas.map(getTargetKey)) counts.set(key, (counts.get(key) ?? 0) + 1);

    return hpas.map(({ metadata }) => async () => {
      const pass = this.#createPass(metadata.namespace ?? "");
      const hpa = pass.get(KIND, metadata.name);
      if (hpa === undefined || isTerminating(hpa)) return;
      const { kind, name } = hpa.spec.scaleTargetRef;
      if (!isScalableKind(kind))
        return this.#reportFailure(pass, hpa, `objects of kind ${kind} cannot be scaled`);
      const object = pass.get(kind, name);
      if (object === undefined || isTerminating(object))
        return this.#reportFailure(pass, hpa, `${kind} "${name}" not found`);
      const service = pass.view.services.get(serviceIds.get(object.metadata.uid) ?? "");
      if (service === undefined)
        return this.#reportFailure(pass, hpa, `${kind} "${name}" runs no pods of its own`);
      const hasConflict = (counts.get(getTargetKey(hpa)) ?? 0) > 1;
      await scale({ ...buildTarget(pass, hpa, object, service), hasConflict });
    });
  }

  #createPass(namespace: string): ObjectEditor {
    const { clock, random } = this.#context.platform;
    const view = this.#context.view();
    return new ObjectEditor(new ChangeBatch({ view, now: clock.wall(), random }), namespace);
  }

  async #reportFailure(
    pass: ObjectEditor,
    hpa: HorizontalPodAutoscaler,
    message: string,
  ): Promise<void> {
    pass.put({ ...hpa, status: buildFailedHpaStatus(hpa, message, pass.now) });
    recordWarning(pass, hpa, "FailedGetScale", message);
    const changes = pass.batch.listChanges();
    if (changes.length > 0) await this.#context.write(changes, { atomic: true });
  }
}

function getTargetKey({ metadata, spec }: HorizontalPodAutoscaler): string {
  return `${metadata.namespace}/${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`;
}

function buildTarget(
  pass: ObjectEditor,
  hpa: HorizontalPodAutoscaler,
  object: ScalableObject,
  service: ServiceRow,
): ScalingTarget {
  const policy = toScalingPolicy(hpa, object.spec.template.spec);
  return {
    service,
    replicas: object.spec.replicas,
    policy,
    listChanges(decision) {
      if (decision.replicas !== decision.current) {
        pass.put(withReplicas(object, decision.replicas, pass.now));
        const message = `New size: ${decision.replicas}; reason: ${describeScalingReason(decision, policy).Text}`;
        recordEvent(pass, hpa, { type: "Normal", reason: "SuccessfulRescale", message });
      }
      stageStatus(pass, hpa, decision, policy);
      return pass.batch.listChanges();
    },
  };
}

function stageStatus(
  pass: ObjectEditor,
  hpa: HorizontalPodAutoscaler,
  decision: ScalingDecision,
  policy: ScalingPolicy,
): void {
  const status = buildHpaStatus(hpa, decision, policy, pass.now);
  const row = getResource(pass.view.resources, KIND, pass.namespace, hpa.metadata.name);
  const isFresh = Math.abs(pass.now - (row?.updatedAt ?? 0)) < HPA_STATUS_UPDATE_INTERVAL_MS;
  if (!isFresh || !differsOnlyInMetrics(hpa.status, status)) pass.put({ ...hpa, status });
}
