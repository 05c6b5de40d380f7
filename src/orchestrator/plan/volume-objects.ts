import {
  listPersistentVolumes,
  type TaskRow,
  type VolumeBinding,
  type VolumeRow,
  type WorkloadChange,
} from "../../model/workload/index.ts";
import { omitStoreMetadata } from "./store-metadata.ts";

/** The node that holds the data of a slot or a volume object. */
export type VolumeNodeRef = Pick<VolumeBinding, "nodeId" | "agentId" | "hostname">;

/** The volume objects that a task uses, or the reason why it cannot use them yet. */
export type VolumeClaims =
  | { readonly error: string }
  | {
      readonly volumes: readonly { readonly name: string; readonly row: VolumeRow }[];
      /** The node to which the volumes are bound, or `undefined` if none of them is bound yet. */
      readonly dataNode: VolumeNodeRef | undefined;
    };

/** Looks up the volume object for each of a task's persistent volumes. */
export function resolveVolumeClaims(
  task: TaskRow,
  findVolume: (name: string) => VolumeRow | undefined,
): VolumeClaims {
  const volumes: { readonly name: string; readonly row: VolumeRow }[] = [];
  let dataNode: VolumeNodeRef | undefined;
  for (const { name, volumeName } of listPersistentVolumes(task)) {
    const row = findVolume(volumeName);
    if (row === undefined) return { error: `volume ${volumeName} does not exist` };
    if (row.removing === true) return { error: `volume ${volumeName} is being removed` };
    volumes.push({ name, row });
    if (row.binding === undefined || row.binding.nodeId === "") continue;
    if (dataNode !== undefined && !isSameMachine(dataNode, row.binding))
      return { error: describeVolumeNodeConflict(dataNode, row.binding) };
    dataNode = row.binding;
  }
  return { volumes, dataNode };
}

/**
 * Reports whether two bindings refer to the same machine. A machine that rejoined the cluster has a
 * new node ID.
 */
export function isSameMachine(a: VolumeNodeRef, b: VolumeNodeRef): boolean {
  return a.nodeId === b.nodeId || (a.agentId !== "" && a.agentId === b.agentId);
}

export function describeVolumeNodeConflict(a: VolumeNodeRef, b: VolumeNodeRef): string {
  return `its volumes are on different nodes: ${a.hostname} and ${b.hostname}`;
}

/** Tracks the volume objects by name, including bindings that are planned but not yet written. */
export class VolumeRegistry {
  readonly #names = new Map<string, string>();
  readonly #rows = new Map<string, VolumeRow>();
  /** IDs of the volumes that the current batch writes. */
  readonly #planned = new Set<string>();
  #changes: WorkloadChange[] = [];

  readonly find = (name: string): VolumeRow | undefined =>
    this.#rows.get(this.#names.get(name.toLowerCase()) ?? "");

  /** The number of changes that `takeChanges` would return. */
  get changeCount(): number {
    return this.#changes.length;
  }

  /** Records the stored version of a volume. */
  put(id: string, row: VolumeRow | undefined): void {
    const oldName = this.#rows.get(id)?.spec.Name.toLowerCase() ?? "";
    if (this.#names.get(oldName) === id) this.#names.delete(oldName);
    this.#planned.delete(id);
    this.#rows.delete(id);
    if (row === undefined) return;
    this.#rows.set(id, row);
    this.#names.set(row.spec.Name.toLowerCase(), id);
  }

  /**
   * Binds a volume to the node of a new task. The row is written even if the binding is unchanged,
   * so that the assignment conflicts with a concurrent removal of the volume.
   */
  bind(row: VolumeRow, node: VolumeNodeRef, index: number): void {
    if (this.#planned.has(row.id)) return;
    const isBound = row.binding?.nodeId === node.nodeId;
    const bound = isBound ? row : { ...row, binding: { ...node, index } };
    this.#rows.set(row.id, bound);
    this.#planned.add(row.id);
    this.#changes.push({ table: "volumes", seen: row.modifyIndex, put: omitStoreMetadata(bound) });
  }

  /** Returns the changes since the last call. They must be written atomically with their tasks. */
  takeChanges(): readonly WorkloadChange[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }
}
