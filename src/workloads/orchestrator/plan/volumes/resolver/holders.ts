// Finds the nodes that hold data for a task whose volumes are not bound yet.

import {
  type EngineVolume,
  getBoundDirectory,
  getVolumeLocalName,
  getVolumeNamespaceUid,
  hasComposeStorage,
  isAbsentFromNode,
  isEngineManagedVolume,
  isFromSameNamespace,
  isReleasedDirectory,
  isVacatedVolume,
  listPersistentVolumes,
  type NodeRow,
  type SlotStorage,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import type { NodePredicate } from "../../placement/constraint.ts";
import { isTaskScheduled } from "../../placement/node-loads.ts";
import { shouldTaskRun } from "../../states.ts";
import { willReportVolumes } from "../volume-inventories.ts";
import type { VolumeContext } from "../volume-objects.ts";
import { listSubstitutes } from "../volume-takeover.ts";
import { countReplicas, resolveVolumeNode } from "../volumes.ts";

/** A node that holds data which a task could use. */
export interface DataHolder {
  readonly node: NodeRow;
  /** The volume object of the data, if it has one. */
  readonly row?: VolumeRow | undefined;
  readonly reported?: EngineVolume | undefined;
  /** True if this may be the old copy of a volume whose move the cluster has forgotten. */
  readonly isDoubtful?: boolean;
}

/** Reports whether a declared volume has no node yet, and may have data on one. */
export function mayAdoptData(row: VolumeRow): boolean {
  // A claim must not get a device or a host directory that its PersistentVolume does not name.
  const isCompose = row.spec.Owner?.FrontEnd === "compose";
  return !row.binding?.nodeId && (isEngineManagedVolume(row) || isCompose);
}

/** Returns the directories in which nodes may have data for a task's unbound, declared volumes. */
export function listDeclaredDirectories(
  { service, volumes }: Pick<VolumeContext, "service" | "volumes">,
  task: TaskRow,
): readonly string[] {
  if (!hasComposeStorage(service) || service.volumeBindings?.[task.slot] !== undefined) return [];
  return listPersistentVolumes(task)
    .flatMap(({ volumeName }) => volumes.find(volumeName) ?? [])
    .flatMap((row) => (mayAdoptData(row) ? (getBoundDirectory(row) ?? []) : []));
}

/** Returns the data that an unbound, declared volume could adopt. */
export function listAdoptableCopies(
  context: Pick<VolumeContext, "volumes" | "nodeLoads">,
  row: VolumeRow,
): readonly DataHolder[] {
  const recorded = listPreviousClaimData(context, row);
  if (recorded.length > 0) return recorded;
  // A row with a local name has already been given the data of that name.
  return listUnclaimedCopies(context, row).filter(
    ({ reported }) => !reported || row.spec.LocalName || isFromSameNamespace(row, reported),
  );
}

/** Returns the data that a claim had before a restore removed it, even if that data is missing. */
function listPreviousClaimData(
  context: Pick<VolumeContext, "volumes" | "nodeLoads">,
  claim: VolumeRow,
): readonly DataHolder[] {
  const holders = listPreviousClaims(context, claim).filter(
    ({ row }) => getVolumeNamespaceUid(row) === getVolumeNamespaceUid(claim),
  );
  // A restore can bring back the record of data that was deleted before the claim got its newest.
  const newest = Math.max(...holders.map(({ row }) => row.binding?.index ?? 0));
  return holders.filter(
    ({ row, node }) => row.binding?.index === newest || !isAbsentFromNode(row, node),
  );
}

/** Returns the records that restores have detached from claims of this name, in any namespace. */
export function listPreviousClaims(
  { volumes, nodeLoads }: Pick<VolumeContext, "volumes" | "nodeLoads">,
  claim: VolumeRow,
): readonly (DataHolder & { readonly row: VolumeRow })[] {
  if (!mayAdoptData(claim) || claim.spec.LocalName) return [];
  return volumes.listRowsOfPreviousClaim(claim.spec.Name).flatMap((row) => {
    const node = nodeLoads.host(row.binding?.nodeId ?? "")?.node;
    if (node === undefined || row.removing === true) return [];
    return [{ node, row, reported: { localName: getVolumeLocalName(row) } }];
  });
}

/** Returns the data that has an unbound volume's name, even that of an earlier namespace. */
export function listUnclaimedCopies(
  { volumes, nodeLoads }: Pick<VolumeContext, "volumes" | "nodeLoads">,
  row: VolumeRow,
): readonly DataHolder[] {
  if (!mayAdoptData(row)) return [];
  const { Name, LocalName } = row.spec;
  const reports = LocalName
    ? volumes.inventories.list("localName", LocalName)
    : volumes.inventories.list("name", Name);
  const copies = reports.flatMap(({ nodeId, volume }) => {
    const node = nodeLoads.host(nodeId)?.node;
    const place = volumes.findPlace(volume.localName, toVolumeNodeRef(nodeId, node));
    const isTaken =
      place !== undefined &&
      (place.isStale || place.row.removing === true || place.row.service === undefined);
    if (node === undefined || volume.isEmpty === true || isTaken) return [];
    return [{ node, row: place?.row, reported: volume }];
  });
  const directory = getBoundDirectory(row);
  if (copies.length > 0 || directory === undefined) return copies;
  return [...nodeLoads.hosts()]
    .filter(({ node }) => node.inventory?.paths?.[directory] === "data")
    .map(({ node }) => ({ node }));
}

/**
 * Returns the nodes whose data an unbound slot should use. Each replica of a Swarm service has its
 * own volume. The replicas of a Compose service share one, unless several nodes have the data.
 */
export function listSlotHolders(
  context: VolumeContext,
  task: TaskRow,
  storage: SlotStorage,
  isEligible: NodePredicate,
): readonly DataHolder[] {
  const { service } = context;
  const substitutes = listSubstitutes(context, storage).flatMap(({ nodeId, volume }) => {
    const node = context.nodeLoads.host(nodeId)?.node;
    return node === undefined ? [] : [{ node, reported: volume }];
  });
  if (substitutes.length > 0) return markDoubtfulHolders(substitutes);
  const isCompose = hasComposeStorage(service);
  const isOwn = ({ row }: DataHolder): boolean =>
    row === undefined || row.data === "removable" || row.service === service.spec.Name;
  // Services that are constrained to different nodes often use one name for different data.
  const mayDiffer = !isCompose || storage.kind === "bind";
  const all = markDoubtfulHolders(listHolders(context, storage, isCompose, isEligible));
  const isChosen = isCompose && all.some(({ row }) => row !== undefined);
  const holders = all
    .filter((holder) => !mayDiffer || isOwn(holder) || isEligible(holder.node))
    .filter(({ isDoubtful }) => !(isDoubtful && isChosen));
  // Under 0.8.0, a job left an empty volume on each node on which it ran.
  if (storage.kind === "anonymous" && service.job !== undefined)
    return holders.filter(({ row }) => row === undefined || !isVacatedVolume(row));
  if (storage.kind === "anonymous" || storage.mount?.Source?.includes(".Task.Slot")) return holders;
  const isLabelled = ({ reported }: DataHolder): boolean => reported?.service === service.spec.Name;
  const own = holders.filter(
    (one) => !one.isDoubtful && isLabelled(one) && one.reported?.slot === task.slot,
  );
  const replicas = countReplicas(service);
  const unused = (own.length > 0 ? own : holders).filter((holder) => {
    const { slot = task.slot } = isLabelled(holder) ? (holder.reported ?? {}) : {};
    return (slot === task.slot || slot > replicas) && !isUsedByOtherSlot(context, holder.node);
  });
  if (unused.length > 0 || !isCompose) return unused;
  const eligible = holders.filter(({ node }) => isEligible(node));
  return (eligible.length > 0 ? eligible : holders).slice(0, 1);
}

function markDoubtfulHolders(holders: readonly DataHolder[]): readonly DataHolder[] {
  const newest = Math.max(0, ...holders.map(({ reported }) => reported?.generation ?? 0));
  return holders.map((holder) =>
    holder.row === undefined && (holder.reported?.generation ?? 0) < newest
      ? { ...holder, isDoubtful: true }
      : holder,
  );
}

function listHolders(
  { volumes, nodeLoads }: VolumeContext,
  { kind, localName }: SlotStorage,
  countsUnusedRows: boolean,
  isEligible: NodePredicate,
): readonly DataHolder[] {
  const holders = new Map<string, DataHolder>();
  const reporting =
    kind === "bind"
      ? [...nodeLoads.hosts()].filter(({ node }) => node.inventory?.paths?.[localName] === "data")
      : volumes.inventories
          .list("localName", localName)
          .flatMap(({ nodeId, volume }) => (volume.isEmpty ? [] : (nodeLoads.host(nodeId) ?? [])));
  for (const { node } of reporting)
    holders.set(node.id, { node, reported: volumes.inventories.get(node.id, localName) });
  for (const { row, node: ref, isStale } of volumes.listPlaces(localName)) {
    const node = resolveVolumeNode(ref, nodeLoads)?.node;
    if (node === undefined) continue;
    // If no node has the files, the disk may be unmounted, which only its node can tell.
    if (isReleasedDirectory(row) && (reporting.length > 0 || !isEligible(node))) continue;
    const hasData =
      row.data === "required" ||
      (row.data === undefined ? countsUnusedRows : !isAbsentFromNode(row, node));
    if (isStale || row.removing === true) holders.delete(node.id);
    else if (hasData || holders.has(node.id))
      holders.set(node.id, { node, row, reported: volumes.inventories.get(node.id, localName) });
  }
  return [...holders.values()].sort((a, b) => (a.node.id < b.node.id ? -1 : 1));
}

/** The IDs of the nodes in each service's bindings. Rows are immutable. */
const boundNodeIds = new WeakMap<object, ReadonlySet<string>>();

function isUsedByOtherSlot({ service, slot, nodeLoads }: VolumeContext, { id }: NodeRow): boolean {
  const own = slot.filter((one) => one.nodeId === id && isTaskScheduled(one) && shouldTaskRun(one));
  if ((nodeLoads.host(id)?.countTasks(service.id) ?? 0) > own.length) return true;
  const { volumeBindings } = service;
  if (volumeBindings === undefined) return false;
  const ids =
    boundNodeIds.get(volumeBindings) ??
    new Set(Object.values(volumeBindings).map(({ nodeId }) => nodeId));
  boundNodeIds.set(volumeBindings, ids);
  return ids.has(id);
}

/** Returns the nodes that have not said yet whether they hold the volumes and these paths. */
export function listSilentNodes(
  { volumes, nodeLoads }: VolumeContext,
  paths: readonly string[],
): readonly NodeRow[] {
  if (paths.length === 0) return [...volumes.inventories.unreported];
  const hasAnswered = ({ inventory }: NodeRow): boolean =>
    paths.every((path) => inventory?.paths?.[path] !== undefined);
  return [...nodeLoads.hosts()]
    .map(({ node }) => node)
    .filter((node) => willReportVolumes(node) && !hasAnswered(node));
}
