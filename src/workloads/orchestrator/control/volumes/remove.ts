import { buildResourceId } from "../../../../model/index.ts";
import {
  type ControlRequest,
  findStaleCopies,
  findVolumes,
  forgetDirectory,
  formatDiskRecord,
  formatVolumeReference,
  getVolumeDisplayName,
  getVolumeLocalName,
  isAbsentFromNode,
  isTransferActive,
  isVolumeHeld,
  parseDiskRecord,
  type ServiceRow,
  type ServiceSpec,
  toVolumeNodeRef,
  type VolumeChange,
  type VolumeRow,
  type VolumeSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitStoreMetadata, usesVolumes } from "../../plan/index.ts";
import { createPreconditionError } from "../errors.ts";
import { getNodeHostname, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import {
  checkNotMistakenForId,
  checkVolumeIsIdle,
  findVolume,
  iterateServiceVolumes,
  listVolumeServices,
} from "./references.ts";

/**
 * Maximum volume rows that change in the transaction that removes a service. The others keep
 * requiring their data.
 */
const MAX_VOLUMES_RELEASED_WITH_SERVICE = 300;

/** Deletes a volume with all its data, or the one stale copy that `NAME@NODE` refers to. */
export function removeVolume(
  tx: Transaction,
  { target, force = false }: ControlRequest<"Volume.Remove">,
): VolumeChange {
  const { view } = tx;
  if (findVolumes(view, target).length === 0) {
    const removed = removeStaleCopy(tx, target, force);
    if (removed !== undefined) return removed;
    rejectUnmanaged(view, target);
  }
  const row = findVolume(view, target);
  checkNotMistakenForId(view, row, target);
  const { Owner, Namespace } = row.spec;
  if (Owner?.FrontEnd === "kubernetes" && row.removing !== true) {
    const id = buildResourceId("PersistentVolume", "", Owner.Name);
    const command = Namespace ? `pvc --namespace ${Namespace}` : "pv";
    if (Owner.Kind !== "PersistentVolume" || view.resources.get(id) !== undefined)
      throw createPreconditionError(
        `volume ${row.spec.Name} belongs to a ${Owner.Kind}; first run: kubectl delete ${command} ${Owner.Name}`,
      );
  }
  const use = describeVolumeUse(view, row);
  if (use !== undefined)
    throw createPreconditionError(
      `${use}; first remove that with kvorum service rm, or its project with kvorum compose down`,
    );
  if (target.includes("@")) checkNoLastCopyElsewhere(view, row);
  const warnings = checkForeignUse(describeForeignUse(view, row), force);
  deleteVolume(tx, row);
  return {
    name: getVolumeDisplayName(row),
    node: row.binding?.hostname ?? "",
    ...warnings,
  };
}

/** Throws if the live data is lost and the removal would delete a stale copy on another node. */
function checkNoLastCopyElsewhere(view: WorkloadStateView, row: VolumeRow): void {
  const hasData = (nodeId = ""): boolean => {
    const node = view.nodes.get(nodeId);
    return node !== undefined && !isAbsentFromNode(row, node);
  };
  const copy = row.staleCopies?.find(({ nodeId, removing }) => !removing && hasData(nodeId));
  if (copy === undefined || row.removing === true || hasData(row.binding?.nodeId)) return;
  throw createPreconditionError(
    `this would also delete ${getVolumeDisplayName(row)}@${copy.hostname}, which may be the only copy; to delete all copies, run: kvorum volume rm ${row.id}`,
  );
}

function removeStaleCopy(
  tx: Transaction,
  target: string,
  force: boolean,
): VolumeChange | undefined {
  for (const { row, copy: stale } of findStaleCopies(tx.view, target)) {
    const holder = tx.view.nodes.get(stale.nodeId);
    if (holder === undefined) continue;
    // A restore can bring back the entry of a deleted copy, which `volume ls` does not list.
    const isDeleted = isAbsentFromNode(row, holder);
    if (isDeleted) rejectUnmanaged(tx.view, target);
    if (isTransferActive(row) && row.transfer?.staleCopy?.nodeId === stale.nodeId)
      checkVolumeIsIdle(row, tx.now);
    const node = tx.view.nodes.get(row.binding?.nodeId ?? "");
    if (
      !force &&
      !isDeleted &&
      row.binding !== undefined &&
      (node === undefined || isAbsentFromNode(row, node))
    )
      throw createPreconditionError(
        `${target} may be the only copy, because ${row.binding.hostname} does not have the data; use it with kvorum volume adopt, or delete it anyway with --force`,
      );
    const staleCopies =
      row.staleCopies?.map((copy) => (copy === stale ? { ...copy, removing: true } : copy)) ?? [];
    const warnings = checkForeignUse(describeForeignUse(tx.view, row, [stale]), force);
    tx.put("volumes", { ...omitStoreMetadata(row), staleCopies });
    return {
      name: getVolumeDisplayName(row),
      node: stale.hostname,
      ...warnings,
    };
  }
  return undefined;
}

/** Containers that Kvorum does not manage may still need a volume that has no row. */
function rejectUnmanaged(view: WorkloadStateView, target: string): void {
  for (const node of listRows(view.nodes)) {
    const hostname = getNodeHostname(node);
    const { localName } =
      node.inventory?.volumes.find(({ localName, name }) =>
        [name, localName, `${name}@${hostname}`, `${localName}@${hostname}`].includes(target),
      ) ?? {};
    if (localName !== undefined)
      throw createPreconditionError(
        `volume ${localName} on ${hostname} is unmanaged; to delete its data, run on that node: docker volume rm ${localName}`,
      );
  }
}

/** Returns the reason why a volume cannot be deleted, or `undefined` if no service uses it. */
export function describeVolumeUse(view: WorkloadStateView, row: VolumeRow): string | undefined {
  const [user] = listVolumeServices(view, row);
  return user && `volume ${formatVolumeReference(row)} is in use by service ${user.spec.Name}`;
}

/** Names a running container outside the cluster that can write to one of a volume's copies. */
export function describeForeignUse(
  view: WorkloadStateView,
  row: VolumeRow,
  copies = [row.binding, ...(row.staleCopies ?? [])],
): string | undefined {
  if (row.spec.HostPath !== undefined) return undefined;
  const localName = getVolumeLocalName(row);
  for (const node of copies.flatMap((copy) => view.nodes.get(copy?.nodeId ?? "") ?? [])) {
    const writer = node.inventory?.writers?.find((one) => one.localName === localName);
    if (writer !== undefined)
      return `container ${writer.container} on ${getNodeHostname(node)} is still using volume ${localName}`;
  }
  return undefined;
}

/** Refuses to delete a volume that an outside container uses, or with `force` returns a warning. */
function checkForeignUse(use: string | undefined, force: boolean): Pick<VolumeChange, "warnings"> {
  if (use === undefined) return {};
  if (!force) throw createPreconditionError(`${use}; stop that container first, or use --force`);
  const warning = `${use}; the data will be deleted when that container is removed, so first save what you need with docker cp`;
  return { warnings: [warning] };
}

/**
 * Deletes a volume. If a node has its data, the row is only marked for removal, and remains until
 * the node has deleted the data. A bind mount's directory is never deleted.
 */
export function deleteVolume(tx: Transaction, row: VolumeRow): void {
  if (row.removing === true) return;
  checkVolumeIsIdle(row, tx.now);
  const [stale] = row.staleCopies ?? [];
  // An unbound volume can have stale copies, and its row must wait for one of their nodes.
  const binding =
    row.binding ??
    (stale && {
      ...toVolumeNodeRef(stale.nodeId, tx.view.nodes.get(stale.nodeId)),
      index: tx.view.index,
    });
  if (binding === undefined || row.spec.HostPath !== undefined) tx.remove("volumes", row.id);
  else tx.put("volumes", { ...omitStoreMetadata(row), binding, removing: true });
}

/**
 * Turns the row of a volume that is being removed into a new, empty volume. The old data becomes
 * stale copies that their nodes still delete. Throws if a node could not do that.
 */
export function recreateVolume(tx: Transaction, row: VolumeRow, spec: VolumeSpec): void {
  const { id, binding, generation = 0 } = row;
  const places = [binding ?? [], row.staleCopies ?? []].flat();
  const nodeIds = new Set(places.map(({ nodeId }) => nodeId));
  const nodes = [...nodeIds].flatMap((nodeId) => tx.view.nodes.get(nodeId) ?? []);
  // Agents find a stale copy by the row's local name. The oldest agents ignore stale copies.
  const canDeleteLater =
    spec.LocalName === row.spec.LocalName &&
    nodes.every(({ description }) => description?.ReportsVolumes === true);
  if (!canDeleteLater)
    throw createPreconditionError(
      `volume ${spec.Name} is being removed: try again when node ${binding?.hostname} has deleted it, or has been removed`,
    );
  const staleCopies = nodes.map((node) => ({
    ...toVolumeNodeRef(node.id, node),
    since: tx.now,
    removing: true,
  }));
  tx.put("volumes", {
    id,
    spec,
    generation: generation + 1,
    ...(nodes.length > 0 && { staleCopies }),
  });
}

/**
 * Lets users delete, through Docker, the volumes that only this service uses. Call this before the
 * service is removed. A directory keeps its row only to remember a disk other than the root.
 */
export function releaseServiceVolumes(tx: Transaction, service: ServiceRow): void {
  if (!usesVolumes(service, { slot: 1, spec: service.spec.TaskTemplate })) return;
  const used = [
    ...tx.view.volumesOfService(service.spec.Name),
    ...iterateServiceVolumes(tx.view, service),
  ];
  const idle = used.filter(
    (row) => row.binding !== undefined && row.removing !== true && !isVolumeHeld(row, tx.now),
  );
  const released = new Map(idle.map((row) => [row.id, row]));
  for (const other of released.size === 0 ? [] : listRows(tx.view.services))
    if (other.id !== service.id)
      for (const { id } of iterateServiceVolumes(tx.view, other)) released.delete(id);
  for (const row of [...released.values()].slice(0, MAX_VOLUMES_RELEASED_WITH_SERVICE)) {
    const mountPoint = parseDiskRecord(row) ?? "/";
    const directoryId = formatDiskRecord(row, mountPoint);
    const record = mountPoint === "/" ? forgetDirectory(row) : { ...row, directoryId };
    const unused = { ...omitStoreMetadata(record), data: "removable" as const };
    if (row.spec.HostPath === undefined) {
      // Data that is already missing was not deleted on purpose.
      if (!isMissing(tx.view, row)) tx.put("volumes", unused);
    } else if (mountPoint === "/") tx.remove("volumes", row.id);
    else tx.put("volumes", { ...unused, slots: [], backup: {}, spec: { ...row.spec, Labels: {} } });
  }
}

/** Keeps a service's volumes required if this transaction removed their previous service. */
export function retainServiceVolumes(tx: Transaction, service: ServiceRow): void {
  for (const row of iterateServiceVolumes(tx.view, service))
    if (row.data === "removable" && tx.base.volumes.get(row.id)?.data === "required")
      tx.put("volumes", { ...omitStoreMetadata(row), data: "required" });
}

/** Warns of a new service's volumes that were deleted through Docker. */
export function warnAboutDeletedVolumes(view: WorkloadStateView, spec: ServiceSpec): string[] {
  const { Mounts = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  const rows = Mounts.flatMap(({ Source = "" }) =>
    Source.includes("{{") ? view.volumesOfService(spec.Name) : view.volumesOfLocalName(Source),
  );
  const deleted = rows.filter((row) => row.service !== undefined && isDataDeleted(view, row));
  const warnings = deleted.map((row) => {
    const name = getVolumeDisplayName(row);
    const warning = `volume ${name} was deleted through Docker, so it starts empty`;
    if (row.backup?.savedAt === undefined) return warning;
    return `${warning}. To use its backup, run: kvorum volume restore --force ${name}`;
  });
  return [...new Set(warnings)];
}

/** Reports whether a volume's data was deleted through Docker while no workload referred to it. */
export function isDataDeleted(view: WorkloadStateView, row: VolumeRow): boolean {
  if (row.removing === true) return false;
  if (row.binding !== undefined) {
    const node = view.nodes.get(row.binding.nodeId);
    return row.data === "removable" && node !== undefined && isAbsentFromNode(row, node);
  }
  if (row.generation === undefined || row.staleCopies !== undefined) return false;
  // A user may have created the volume again, and filled it.
  return listRows(view.nodes).every((node) => !node.inventory || isAbsentFromNode(row, node));
}

function isMissing(view: WorkloadStateView, row: VolumeRow): boolean {
  const node = view.nodes.get(row.binding?.nodeId ?? "");
  return row.data === "required" && (node === undefined || isAbsentFromNode(row, node));
}
