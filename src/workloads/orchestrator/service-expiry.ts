import { type Job, TimeSlicer } from "../../lib/platform/index.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  type ApplyRequest,
  ONE_OFF_LABEL,
  type ServiceRow,
  type TaskRow,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { runControlLoop } from "./control-loop.ts";
import { isTaskScheduled, isTaskTerminal, shouldTaskRun } from "./plan/index.ts";
import { haveTakenOver } from "./stops/renames.ts";

const CHECK_INTERVAL_MS = 2000;
/** How long a job remains after its end, so that its client can read why it failed. */
const ENDED_JOB_RETENTION_MS = 5000;
/** How long a job may wait for a node. Its client has probably given up by then. */
const UNSCHEDULED_JOB_RETENTION_MS = 600_000;

/**
 * Removes the jobs of `compose run --rm` that their clients have left behind, and the renamed
 * services whose successors have taken over. Runs until the leadership term ends.
 */
export function removeExpiredServices(
  context: OrchestratorContext,
  term: Scope,
  apply: (request: ApplyRequest) => Promise<unknown>,
): void {
  const { clock } = context.platform;
  term.spawn("service expiry", async (signal) => {
    const expiring = new Map<string, ServiceRow>();
    let known = new CowTree<ServiceRow>().freeze();
    const reconcile = async (job: Job): Promise<number> => {
      const view = context.view();
      const slices = new TimeSlicer(clock);
      for (const { key, after } of diffTrees(known, view.services)) {
        const isOneOff = after?.spec.Labels[ONE_OFF_LABEL] === "remove" && after.job !== undefined;
        if (isOneOff || after?.successors !== undefined) expiring.set(key, after);
        else expiring.delete(key);
        await slices.next();
        if (signal.aborted) return 0;
      }
      known = view.services;
      for (const row of expiring.values()) {
        const hasExpired =
          row.successors === undefined
            ? isAbandoned(row, view.tasksOfService(row.id), clock.wall())
            : haveTakenOver(view, row.successors);
        if (signal.aborted || !hasExpired) continue;
        // A concurrent deployment may have cancelled the removal.
        const expectedVersions = [{ id: row.id, version: row.modifyIndex }];
        const remove = [{ kind: "service", name: row.spec.Name }] as const;
        await apply({ remove, expectedVersions }).catch((error: unknown) => {
          if (!(error instanceof KvorumError)) throw error;
          job.recordFailure(error);
          context.logger.warn("Failed to remove a service; retrying", { error });
        });
      }
      return expiring.size === 0 ? Number.POSITIVE_INFINITY : CHECK_INTERVAL_MS;
    };
    await runControlLoop(context, signal, {
      name: "service expiry",
      tables: ["services"],
      reconcile,
    });
  });
}

function isAbandoned({ createdAt }: ServiceRow, tasks: readonly TaskRow[], now: number): boolean {
  if (!tasks.some(isTaskScheduled)) return now - createdAt >= UNSCHEDULED_JOB_RETENTION_MS;
  return tasks.every(
    (task) =>
      (isTaskTerminal(task) || !shouldTaskRun(task)) &&
      now - task.updatedAt >= ENDED_JOB_RETENTION_MS,
  );
}
