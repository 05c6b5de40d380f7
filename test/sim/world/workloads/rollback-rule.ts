// Judges the target of each rollback by what the tasks did, without the planner's health records.
import { isTaskReady, type ServiceRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { defineCases } from "../cases.ts";
import { getImage, isLive, type Violations } from "./rows.ts";
import { listWrites, type StoreHistory, type StoreStep } from "./store-history.ts";

const countRollback = defineCases("rollback targets", ["swarm-services"]);

interface ObservedRelease {
  readonly image: string;
  /** Whether all replicas were ready when the next release was planned. */
  hasServed?: boolean;
  /** Whether the service had tasks to run when the release was replaced. */
  wasTried?: boolean;
  hasBeenReady?: boolean;
  hasFailed?: boolean;
}

export class RollbackRule {
  readonly #history: StoreHistory;
  /** The releases of each service since its last rollback, oldest first. */
  readonly #releases = new Map<string, ObservedRelease[]>();
  #startIndex = 0;

  constructor(history: StoreHistory) {
    this.#history = history;
  }

  *check({ before, after }: StoreStep): Violations {
    if (this.#startIndex !== this.#history.startIndex) this.#releases.clear();
    this.#startIndex = this.#history.startIndex;
    for (const { row: task } of listWrites(before.tasks, after.tasks))
      for (const release of this.#releases.get(task.serviceId) ?? []) {
        if (release.image !== getImage(task.spec)) continue;
        release.hasBeenReady ||= isTaskReady(task);
        release.hasFailed ||= ["failed", "rejected", "complete"].includes(task.status.state);
        release.hasFailed ||= task.restarts !== undefined;
      }
    for (const { old, row } of listWrites(before.services, after.services)) {
      const image = getImage(row.spec.TaskTemplate);
      if (row.job !== undefined || (old && getImage(old.spec.TaskTemplate) === image)) continue;
      const releases = this.#releases.get(row.id) ?? [];
      if (row.updateStatus?.state === "rollback_started") {
        this.#releases.set(row.id, [{ image }]);
        yield* checkTarget(row, releases.slice(0, -1));
        continue;
      }
      const last = releases.at(-1);
      if (old !== undefined && last !== undefined) {
        // The leader has prepared the edit from one of these states.
        const views = this.#history.listViews(old.modifyIndex, before.index);
        last.hasServed = views.length > 0 && views.every((view) => isFullyReady(view, old));
        // A rollback can return to tasks that became ready before it.
        last.hasBeenReady ||= last.hasServed;
        last.wasTried = views.every((view) => view.tasksOfService(old.id).some(isLive));
      }
      this.#releases.set(row.id, [...releases, { image }]);
    }
  }
}

function isFullyReady(view: WorkloadStateView, { id, spec, specIndex }: ServiceRow): boolean {
  const live = view.tasksOfService(id).filter(isLive);
  return (
    live.length >= (spec.Mode.Replicated?.Replicas || 1) &&
    live.every((task) => task.specIndex === specIndex && isTaskReady(task))
  );
}

function* checkTarget({ spec }: ServiceRow, earlier: readonly ObservedRelease[]): Violations {
  const good = earlier.findLast(({ hasServed, hasFailed }) => hasServed && !hasFailed);
  if (good === undefined) return;
  countRollback();
  const image = getImage(spec.TaskTemplate);
  const isAllowed = earlier
    .slice(earlier.indexOf(good))
    .some((release) => release.image === image && (release.hasBeenReady || !release.wasTried));
  if (!isAllowed) yield `${spec.Name} was rolled back to ${image}, although ${good.image} served`;
}
