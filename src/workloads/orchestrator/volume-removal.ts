import { TimeSlicer } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  isRemovedFromNode,
  type NodeReport,
  type VolumeRow,
  type WorkloadChange,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { runControlLoop } from "./control-loop.ts";
import { MAX_ENTRY_CHANGES } from "./limits.ts";
import { omitStoreMetadata } from "./plan/index.ts";

/** Records that a node has deleted its data of some volumes. */
export async function deleteRemovedVolumes(
  context: OrchestratorContext,
  { nodeId, removedVolumes = [] }: NodeReport,
): Promise<void> {
  if (removedVolumes.length === 0) return;
  const view = context.view();
  const removed = removedVolumes
    .flatMap((id) => view.volumes.get(id) ?? [])
    .filter((row) => isRemovedFromNode(row, nodeId))
    .flatMap((row) => planRemoval(view, row, nodeId) ?? []);
  // Conflicts need no retry here. The node receives the changed row and reports the removal again.
  for (let at = 0; at < removed.length; at += MAX_ENTRY_CHANGES) {
    const batch = removed.slice(at, at + MAX_ENTRY_CHANGES);
    await context.write(batch, { atomic: false });
  }
}

/** Drops a node's stale copy, or the row once no other node has a copy left to delete. */
function planRemoval(
  { nodes }: WorkloadStateView,
  row: VolumeRow,
  nodeId: string,
): WorkloadChange | undefined {
  const { staleCopies = [], ...rest } = omitStoreMetadata(row);
  const others = staleCopies.filter((copy) => copy.nodeId !== nodeId);
  if (others.length < staleCopies.length) {
    const put = others.length === 0 ? rest : { ...rest, staleCopies: others };
    return { table: "volumes", seen: row.modifyIndex, put };
  }
  return others.some((copy) => nodes.get(copy.nodeId) !== undefined) ? undefined : toDeletion(row);
}

/**
 * Deletes a volume that is marked for removal when the cluster no longer has a node that could
 * delete the volume's data. Runs until the leadership term ends.
 */
export function deleteOrphanedVolumes(context: OrchestratorContext, term: Scope): void {
  const { clock } = context.platform;
  const tracker = new OrphanedVolumeTracker();
  const reconcile = async (): Promise<number> => {
    await new TimeSlicer(clock).drive(tracker.applyView(context.view()));
    const changes = tracker.list(MAX_ENTRY_CHANGES).map(toDeletion);
    if (term.closed || changes.length === 0) return Number.POSITIVE_INFINITY;
    await context.write(changes, { atomic: false });
    return 0;
  };
  const name = "volume removal";
  term.spawn(name, (signal) =>
    runControlLoop(context, signal, { name, tables: ["volumes", "nodes"], reconcile }),
  );
}

/** Tracks the volumes that are marked for removal and whose node does not exist. */
class OrphanedVolumeTracker {
  readonly #removing = new Map<string, VolumeRow>();
  readonly #orphans = new Map<string, VolumeRow>();
  #view: WorkloadStateView | undefined;

  /** Applies the changes since the previous view, yielding after each one. */
  *applyView(view: WorkloadStateView): Generator<void, void> {
    const before = this.#view;
    this.#view = view;
    for (const { key, after } of diffTrees(before?.volumes, view.volumes)) {
      if (after?.removing === true) this.#track(after, view);
      else {
        this.#removing.delete(key);
        this.#orphans.delete(key);
      }
      yield;
    }
    const nodes = [...diffTrees(before?.nodes ?? view.nodes, view.nodes)];
    if (nodes.every((node) => node.before !== undefined && node.after !== undefined)) return;
    for (const volume of this.#removing.values()) {
      this.#track(volume, view);
      yield;
    }
  }

  list(limit: number): readonly VolumeRow[] {
    const volumes: VolumeRow[] = [];
    for (const volume of this.#orphans.values()) if (volumes.push(volume) === limit) break;
    return volumes;
  }

  #track(volume: VolumeRow, { nodes }: WorkloadStateView): void {
    this.#removing.set(volume.id, volume);
    if (nodes.get(volume.binding?.nodeId ?? "") === undefined) this.#orphans.set(volume.id, volume);
    else this.#orphans.delete(volume.id);
  }
}

function toDeletion({ id, modifyIndex, removing }: VolumeRow): WorkloadChange {
  assert(removing === true, "only a volume that is marked for removal loses its record");
  return { table: "volumes", seen: modifyIndex, delete: id };
}
