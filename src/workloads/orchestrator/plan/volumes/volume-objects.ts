import { SetMap } from "../../../../lib/util/collections/set-map.ts";
import { type Explanation, explain } from "../../../../model/index.ts";
import {
  getVolumeLocalName,
  isMemoryVolume,
  isSameMachine,
  listPersistentVolumes,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type VolumeNodeRef,
  type VolumeRow,
  type WorkloadChange,
} from "../../../../model/workload/index.ts";
import { MAX_REMEMBERED_DELETIONS, MAX_VOLUME_BINDINGS_PER_PLAN } from "../limits.ts";
import type { NodeLoadTracker } from "../placement/node-loads.ts";
import type { SlotTaskList } from "../service-tasks.ts";
import { omitStoreMetadata } from "../store-metadata.ts";
import { InventoryIndex } from "./volume-inventories.ts";

/** The state from which the planner and `why` derive where a task's data is. */
export interface VolumeContext {
  readonly service: ServiceRow;
  /** The tasks in the slot of the task in question. */
  readonly slot: SlotTaskList;
  readonly volumes: VolumeRegistry;
  readonly nodeLoads: NodeLoadTracker;
  readonly now: number;
}

/** The volume objects that a task uses, or the reason why it cannot use them yet. */
export type VolumeClaims =
  | {
      readonly error: Explanation;
      /** Set if the reason is that these volumes are on different nodes. */
      readonly conflicting?: readonly VolumeRow[];
    }
  | {
      readonly volumes: readonly { readonly name: string; readonly row: VolumeRow }[];
      /** The node to which the volumes are bound, or `undefined` if none of them is bound yet. */
      readonly dataNode: VolumeNodeRef | undefined;
    };

/** Looks up the volume object for each of a task's persistent volumes. */
export function resolveVolumeClaims(
  task: TaskRow,
  context: Pick<VolumeContext, "volumes" | "nodeLoads">,
): VolumeClaims {
  const volumes: { readonly name: string; readonly row: VolumeRow }[] = [];
  let dataNode: VolumeNodeRef | undefined;
  for (const { name, volumeName } of listPersistentVolumes(task)) {
    const row = context.volumes.find(volumeName);
    if (row === undefined) return { error: explain("volume-absent", { volume: volumeName }) };
    if (row.removing === true) return { error: explain("volume-removing", { volume: volumeName }) };
    volumes.push({ name, row });
    if (row.binding === undefined || row.binding.nodeId === "") continue;
    // Tasks that share a tmpfs volume run on one node, but need not wait for that node.
    if (isMemoryVolume(row) && isVacated(context.nodeLoads.host(row.binding.nodeId)?.node))
      continue;
    if (dataNode !== undefined && !isSameMachine(dataNode, row.binding))
      return {
        error: describeVolumeNodeConflict(dataNode, row.binding),
        conflicting: volumes.map((one) => one.row),
      };
    dataNode = row.binding;
  }
  return { volumes, dataNode };
}

/** Reports whether tasks must leave a node, because it is removed, down or drained. */
function isVacated(node: NodeRow | undefined): boolean {
  return node === undefined || node.status.state === "down" || node.spec.Availability === "drain";
}

export function describeVolumeNodeConflict(a: VolumeNodeRef, b: VolumeNodeRef): Explanation {
  return explain("volumes-split", { first: a.hostname, second: b.hostname });
}

/** Identifies a machine, even after it has rejoined the cluster as a new node. */
function getMachineKey({ nodeId, agentId }: VolumeNodeRef): string {
  return agentId || nodeId;
}

/** A machine on which a volume has its data, or a stale copy of it. */
export interface VolumePlace {
  readonly row: VolumeRow;
  readonly node: VolumeNodeRef;
  readonly isStale: boolean;
}

/** Tracks the volume objects, including changes that are planned but not yet written. */
export class VolumeRegistry {
  readonly inventories = new InventoryIndex();
  /** The task rows whose volumes are known to be recorded, and usable on the task's node. */
  readonly checkedTasks = new WeakSet<TaskRow>();
  readonly #names = new Map<string, string>();
  readonly #rows = new Map<string, VolumeRow>();
  /** The rows that are bound to a node, by ID. */
  readonly #bound = new Map<string, VolumeRow>();
  /** The rows by the name of the service that owns them, and then by ID. */
  readonly #owned = new Map<string, Map<string, VolumeRow>>();
  readonly #bySlot = new SetMap<string, VolumeRow>();
  readonly #byPreviousClaim = new SetMap<string, VolumeRow>();
  /** The places by local name, and then by machine key. */
  readonly #places = new Map<string, Map<string, VolumePlace>>();
  /** The changes that `takeChanges` has not returned yet, by volume ID. */
  readonly #changes = new Map<string, WorkloadChange>();
  /** The local names of the volumes that were deleted through Docker, oldest first. */
  readonly #deleted = new Set<string>();

  readonly find = (name: string): VolumeRow | undefined =>
    this.#rows.get(this.#names.get(name.toLowerCase()) ?? "");

  /** Whether the next `takeChanges` returns as many changes as one log entry should have. */
  get isFull(): boolean {
    return this.#changes.size >= MAX_VOLUME_BINDINGS_PER_PLAN;
  }

  get(id: string): VolumeRow | undefined {
    return this.#rows.get(id);
  }

  listBoundRows(): readonly VolumeRow[] {
    return [...this.#bound.values()];
  }

  listOwnedRows(serviceName: string): readonly VolumeRow[] {
    return [...(this.#owned.get(serviceName)?.values() ?? [])];
  }

  listSlotRows(slot: string): readonly VolumeRow[] {
    return [...this.#bySlot.get(slot)];
  }

  listRowsOfPreviousClaim(name: string): readonly VolumeRow[] {
    return [...this.#byPreviousClaim.get(name)];
  }

  findPlace(localName: string, node: VolumeNodeRef): VolumePlace | undefined {
    return this.#places.get(localName)?.get(getMachineKey(node));
  }

  listPlaces(localName: string): readonly VolumePlace[] {
    return [...(this.#places.get(localName)?.values() ?? [])];
  }

  /** Remembers that a volume's data was deleted, until a volume of that name is used again. */
  noteDeleted(row: VolumeRow): void {
    const [oldest = ""] = this.#deleted.add(getVolumeLocalName(row));
    if (this.#deleted.size > MAX_REMEMBERED_DELETIONS) this.#deleted.delete(oldest);
  }

  wasDeleted(localName: string): boolean {
    return this.#deleted.has(localName);
  }

  /** Records the stored version of a volume. */
  put(id: string, row: VolumeRow | undefined): void {
    if (row?.binding && row.data !== "removable") this.#deleted.delete(getVolumeLocalName(row));
    this.#index(id, row);
  }

  /** Plans a write of a row, which is new if its `modifyIndex` is 0. */
  write(row: VolumeRow): void {
    const change = { seen: row.modifyIndex, put: omitStoreMetadata(row) };
    this.#plan(row.id, row, { table: "volumes", ...change });
  }

  /** Plans the deletion of a row, without its data. */
  delete({ id, modifyIndex }: VolumeRow): void {
    this.#plan(id, undefined, { table: "volumes", seen: modifyIndex, delete: id });
  }

  /** Returns the changes since the last call. They must be written atomically with their tasks. */
  takeChanges(): readonly WorkloadChange[] {
    const changes = [...this.#changes.values()];
    this.#changes.clear();
    return changes;
  }

  #plan(id: string, row: VolumeRow | undefined, change: WorkloadChange): void {
    this.#changes.set(id, change);
    this.#index(id, row);
  }

  #index(id: string, row: VolumeRow | undefined): void {
    const old = this.#rows.get(id);
    if (old !== undefined) this.#unindex(old);
    if (row === undefined) return;
    this.#rows.set(id, row);
    for (const slot of row.slots ?? []) this.#bySlot.add(slot, row);
    if (row.previousClaim !== undefined) this.#byPreviousClaim.add(row.previousClaim, row);
    this.#names.set(row.spec.Name.toLowerCase(), id);
    if (row.binding?.nodeId) this.#bound.set(id, row);
    if (row.service !== undefined)
      this.#owned.set(row.service, (this.#owned.get(row.service) ?? new Map()).set(id, row));
    const localName = getVolumeLocalName(row);
    for (const place of listPlacesOf(row)) {
      const places = this.#places.get(localName) ?? new Map<string, VolumePlace>();
      this.#places.set(localName, places.set(getMachineKey(place.node), place));
    }
  }

  #unindex(row: VolumeRow): void {
    this.#rows.delete(row.id);
    for (const slot of row.slots ?? []) this.#bySlot.delete(slot, row);
    if (row.previousClaim !== undefined) this.#byPreviousClaim.delete(row.previousClaim, row);
    this.#bound.delete(row.id);
    const owned = this.#owned.get(row.service ?? "");
    if (owned?.delete(row.id) && owned.size === 0) this.#owned.delete(row.service ?? "");
    const name = row.spec.Name.toLowerCase();
    if (this.#names.get(name) === row.id) this.#names.delete(name);
    const places = this.#places.get(getVolumeLocalName(row));
    for (const { node } of listPlacesOf(row))
      if (places?.get(getMachineKey(node))?.row.id === row.id) places.delete(getMachineKey(node));
    if (places?.size === 0) this.#places.delete(getVolumeLocalName(row));
  }
}

function listPlacesOf(row: VolumeRow): readonly VolumePlace[] {
  const stale = (row.staleCopies ?? []).map((node) => ({ row, node, isStale: true }));
  return row.binding?.nodeId ? [...stale, { row, node: row.binding, isStale: false }] : stale;
}
