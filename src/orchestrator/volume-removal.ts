import { sleepUnlessAborted } from "../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { NodeReport, SwarmChange, VolumeRow } from "../model/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { SwarmStateView } from "../server/state/index.ts";
import { InterruptibleSleeper } from "./interruptible-sleeper.ts";
import { PLANNER_RETRY_DELAY_MS } from "./limits.ts";

/** Deletes the rows of the volumes whose data a node has removed. */
export async function deleteRemovedVolumes(
  context: OrchestratorContext,
  { nodeId, removedVolumes = [] }: NodeReport,
): Promise<void> {
  if (removedVolumes.length === 0) return;
  const { volumes } = context.view();
  const removed = removedVolumes
    .flatMap((id) => volumes.get(id) ?? [])
    .filter(({ removing, binding }) => removing === true && binding?.nodeId === nodeId);
  // Conflicts need no retry here. The node receives the changed row and reports the removal again.
  if (removed.length > 0) await context.write(removed.map(toDeletion), { whole: false });
}

/**
 * Deletes a volume that is marked for removal when the cluster no longer has a node that could
 * delete the volume's data. Runs until the leadership term ends.
 */
export function deleteOrphanedVolumes(context: OrchestratorContext, term: Scope): void {
  const { clock } = context.platform;
  const wake = new InterruptibleSleeper(clock);
  term.spawn("volume removal", async (signal) => {
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted) {
      using _store = context.onceChanged(wake.call, ["volumes", "nodes"]);
      const changes = listOrphanedVolumes(context.view()).map(toDeletion);
      try {
        if (changes.length === 0) await wake.sleep(Number.POSITIVE_INFINITY);
        else await context.write(changes, { whole: false });
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        context.logger.warn("Failed to delete volumes; retrying", {
          error: getErrorMessage(error),
        });
        await sleepUnlessAborted(clock, PLANNER_RETRY_DELAY_MS, signal);
      }
    }
  });
}

function listOrphanedVolumes({ volumes, nodes }: SwarmStateView): readonly VolumeRow[] {
  return [...volumes.entries()]
    .map(([, volume]) => volume)
    .filter(
      ({ removing, binding }) =>
        removing === true && nodes.get(binding?.nodeId ?? "") === undefined,
    );
}

function toDeletion({ id, modifyIndex }: VolumeRow): SwarmChange {
  return { table: "volumes", seen: modifyIndex, delete: id };
}
