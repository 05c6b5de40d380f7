import { SERVICE_OPTION_LABELS } from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { isTaskLive } from "../states.ts";

const LABEL = SERVICE_OPTION_LABELS.requiredMounts;

/**
 * Passes a change of the declared mount points to the existing tasks, which a new label does not
 * replace. Their nodes can then record a disk at once, or stop waiting for a mistyped path.
 */
export function* syncRequiredMounts(draft: ServiceDraft): Generator<void, void> {
  const { spec, previousSpec } = draft.service;
  const declared = spec.Labels[LABEL];
  const hasLabel = (declared ?? previousSpec?.Labels[LABEL]) !== undefined;
  for (const [, slot] of hasLabel ? draft.slots() : draft.openSlots())
    for (const task of slot) {
      if (task.serviceLabels[LABEL] === declared || !isTaskLive(task)) continue;
      const { [LABEL]: _outdated, ...others } = task.serviceLabels;
      const serviceLabels = declared === undefined ? others : { ...others, [LABEL]: declared };
      draft.put({ ...task, serviceLabels, edits: (task.edits ?? 0) + 1 });
      yield;
    }
}
