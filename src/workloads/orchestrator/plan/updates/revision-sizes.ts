// Each revision has its own size: only a rollout moves a replica to another revision. A revision is
// represented by any one of its tasks.
import type { TaskRow } from "../../../../model/workload/index.ts";
import type { RevisionSize, ServiceDraft } from "../draft.ts";
import { isEvicted } from "../eviction.ts";
import { shouldTaskRun } from "../states.ts";
import { isWithheld } from "./revision-health.ts";
import { haveSameWorkload } from "./spec-changes.ts";
import { isBelowPartition } from "./update-config.ts";
import { isUpdatePaused, isUpdating } from "./update-status.ts";

/**
 * Reports whether a service's revisions have sizes: those of Compose services and rolling
 * Deployments. Swarm and the other Kubernetes workloads define a task's end as an update step.
 */
export function hasRevisionSizes({ service, view }: ServiceDraft): boolean {
  if (view.isJob || view.update.recreates) return false;
  if (service.spec.Owner?.FrontEnd === "compose") return true;
  return view.update.kind === "budget" && view.identity === "none" && !view.isGlobal;
}

/** Reports whether the replacement of a task belongs to the same revision. */
export function staysInRevision(draft: ServiceDraft, task: TaskRow): boolean {
  if (draft.isCurrent(task)) return true;
  if (draft.view.isJob) return false;
  if (task.slot !== 0 && isBelowPartition(draft.service, task)) return true;
  const stoppedBy = shouldTaskRun(task) ? undefined : task.reason?.by;
  // A stopped replica serves nothing, so a rollout moves it at once, unless it is paused.
  if (stoppedBy === "scale") return hasRevisionSizes(draft) && isUpdatePaused(draft.service);
  if (draft.isUpdateBlocked || isWithheld(draft.service)) return true;
  if (!hasRevisionSizes(draft) || stoppedBy === "update" || stoppedBy === "rollback") return false;
  // A rollout can end while a node is drained, and the node must not return to an earlier revision.
  if (stoppedBy !== undefined && !isEvicted(task)) return isRollingOut(draft);
  // A task that a finished rollout has left alone differs only in its placement or credentials.
  return isRollingOut(draft) || !haveSameWorkload(task.spec, draft.view.taskSpec);
}

/**
 * Returns a task of the earlier revision that a slot's next task belongs to, or `undefined` for the
 * current revision. A new replica has no `replaced` task.
 */
export function chooseRevision(
  draft: ServiceDraft,
  position: Pick<TaskRow, "slot">,
  replaced: TaskRow | undefined,
): TaskRow | undefined {
  if (replaced !== undefined && !staysInRevision(draft, replaced)) return undefined;
  const isPartitioned = position.slot !== 0 && isBelowPartition(draft.service, position);
  const sample = replaced ?? (isPartitioned ? draft.slot(1)[0] : growRevision(draft));
  return sample === undefined || draft.isCurrent(sample) ? undefined : sample;
}

/** Reports whether an update or a rollback is running or paused. */
export function isRollingOut({ service }: ServiceDraft): boolean {
  return isUpdating(service) || isUpdatePaused(service);
}

/** Reports whether a new replica can get a revision other than the current one. */
function mayGrowEarlierRevision(draft: ServiceDraft): boolean {
  return isCurrentFrozen(draft) || (hasRevisionSizes(draft) && isRollingOut(draft));
}

function isCurrentFrozen(draft: ServiceDraft): boolean {
  return draft.isUpdateHeld || isWithheld(draft.service);
}

/** Assigns a new replica to a revision, so that the revisions keep their proportions. */
function growRevision(draft: ServiceDraft): TaskRow | undefined {
  if (!mayGrowEarlierRevision(draft)) return undefined;
  draft.revisionSizes ??= measureRevisions(draft);
  // This is the Sainte-Laguë method, which rounds each share to the nearest number.
  const getPriority = ({ replicas, added }: RevisionSize): number =>
    replicas / (replicas + added + 0.5);
  const [next] = draft.revisionSizes.toSorted((a, b) => getPriority(b) - getPriority(a));
  if (next !== undefined) next.added += 1;
  return next?.sample;
}

/** Returns the sizes of the revisions that can grow, oldest first. */
function measureRevisions(draft: ServiceDraft): readonly RevisionSize[] {
  const sizes = new Map<number, RevisionSize>();
  for (const [, slot] of draft.slots()) {
    for (const isCurrent of [true, false]) {
      const sample = slot.find(
        (task) => shouldTaskRun(task) && draft.isCurrent(task) === isCurrent,
      );
      if (sample === undefined || (isCurrentFrozen(draft) && isCurrent)) continue;
      const replicas = (sizes.get(sample.specIndex)?.replicas ?? 0) + 1;
      sizes.set(sample.specIndex, { sample, replicas, added: 0 });
    }
  }
  return [...sizes.values()].sort((a, b) => a.sample.specIndex - b.sample.specIndex);
}
