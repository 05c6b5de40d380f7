import type { RandomSource } from "../../../lib/platform/index.ts";
import { getPrefixRangeEnd } from "../../../lib/util/collections/cow-tree.ts";
import { buildResourceDeleteChange, buildResourcePutChange } from "../../../model/index.ts";
import type { AnyKubeObject } from "../../../model/kubernetes/index.ts";
import type { WorkloadChange } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { MultiMap } from "./multi-map.ts";
import { HostOwners } from "./network/host-owners.ts";
import { listIndexKeys } from "./topics.ts";

export interface ChangeBatchOptions {
  readonly view: WorkloadStateView;
  /** Unix time in milliseconds. */
  readonly now: number;
  /** Unix time of the last large jump of the wall clock, if any. */
  readonly jumpedAt?: number | undefined;
  readonly random: RandomSource;
}

/**
 * The changes that consecutive passes have staged against one view. Each pass sees the objects that
 * earlier passes have staged, and the changes are committed together.
 */
export class ChangeBatch {
  readonly view: WorkloadStateView;
  readonly now: number;
  readonly jumpedAt: number | undefined;
  readonly random: RandomSource;
  /** The hosts that staged routes claim for the first time. */
  readonly hosts = new HostOwners();
  /** The IDs of the staged objects that a full store must admit. */
  readonly neutralIds = new Set<string>();
  /** Maps the IDs of quotas whose charges are not committed yet to their namespaces. */
  readonly pendingCharges = new Map<string, string>();
  /** Staged objects by row ID. `undefined` marks a deletion. */
  readonly #objects = new Map<string, AnyKubeObject | undefined>();
  /** Maps index keys to the IDs of staged objects. */
  readonly #members = new MultiMap();
  readonly #rows = new Map<string, WorkloadChange>();
  /** Reverts the changes of the current pass, when called in reverse order. */
  #undo: (() => void)[] = [];

  constructor({ view, now, jumpedAt, random }: ChangeBatchOptions) {
    this.view = view;
    this.now = now;
    this.jumpedAt = jumpedAt;
    this.random = random;
  }

  get size(): number {
    return this.#objects.size + this.#rows.size;
  }

  /** Whether the current pass has staged anything. */
  get hasPassChanges(): boolean {
    return this.#undo.length > 0;
  }

  /** Returns the staged version of an object, or else the stored one. */
  get(id: string): AnyKubeObject | undefined {
    return this.#objects.has(id) ? this.#objects.get(id) : this.view.resources.get(id)?.object;
  }

  isStaged(id: string): boolean {
    return this.#objects.has(id);
  }

  /** Iterates over the stored and staged objects whose IDs have a prefix. */
  *listByPrefix(prefix: string): Iterable<AnyKubeObject> {
    for (const [id, row] of this.view.resources.entries(prefix, getPrefixRangeEnd(prefix)))
      if (!this.isStaged(id)) yield row.object;
    for (const [id, object] of this.#objects) if (object && id.startsWith(prefix)) yield object;
  }

  listStagedMembers(key: string): Iterable<string> {
    return this.#members.get(key);
  }

  stageObject(id: string, object: AnyKubeObject | undefined): void {
    const [wasStaged, previous] = [this.#objects.has(id), this.#objects.get(id)];
    this.#undo.push(() => {
      this.#setObject(id, previous);
      if (wasStaged) return;
      this.#objects.delete(id);
      this.pendingCharges.delete(id);
    });
    this.#setObject(id, object);
  }

  /** Stages a change to a row. Returns false if the batch already changes that row or name. */
  stageRow(change: WorkloadChange): boolean {
    const key = `${change.table}/${identifyRow(change)}`;
    if (this.#rows.has(key)) return false;
    this.#undo.push(() => this.#rows.delete(key));
    this.#rows.set(key, change);
    return true;
  }

  /** Starts a pass, whose changes `discardPass` can revert. */
  beginPass(): void {
    this.#undo = [];
  }

  discardPass(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }

  /**
   * Returns the staged changes. Rows and pods come first, so that a workload's status never
   * describes something that has not been written yet.
   */
  listChanges(): readonly WorkloadChange[] {
    const pods: WorkloadChange[] = [];
    const others: WorkloadChange[] = [];
    for (const [id, object] of this.#objects) {
      const row = this.view.resources.get(id);
      const list = (object ?? row?.object)?.kind === "Pod" ? pods : others;
      if (object !== undefined) list.push(buildResourcePutChange(object, row?.modifyIndex ?? 0));
      else if (row !== undefined) list.push(buildResourceDeleteChange(row));
    }
    return [...this.#rows.values(), ...pods, ...others];
  }

  #setObject(id: string, object: AnyKubeObject | undefined): void {
    const previous = this.#objects.get(id);
    for (const key of previous ? listIndexKeys(previous) : []) this.#members.delete(key, id);
    for (const key of object ? listIndexKeys(object) : []) this.#members.add(key, id);
    this.#objects.set(id, object);
  }
}

/** Returns the ID of an existing row, or the name of a new one, since its ID is random. */
function identifyRow(change: WorkloadChange): string {
  if ("delete" in change) return change.delete;
  const { put } = change;
  return change.seen === 0 && "spec" in put && "Name" in put.spec ? `new:${put.spec.Name}` : put.id;
}
