// Resolves the node that has each slot's data. Volume rows are authoritative. Bindings, tasks and
// inventories are fallbacks for slots that no row lists.

import { type Explanation, explain } from "../../../../../model/index.ts";
import {
  formatVolumeReference,
  getVolumeLocalName,
  hasComposeStorage,
  hasLastingAnonymousVolumes,
  isSameMachine,
  listSlotStorage,
  type NodeRow,
  requiresLocalVolumeNode,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeBinding,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import { hasTaskEverStarted } from "../../liveness.ts";
import { willReportVolumes } from "../volume-inventories.ts";
import {
  describeVolumeNodeConflict,
  resolveVolumeClaims,
  type VolumeContext,
  type VolumePlace,
} from "../volume-objects.ts";
import { listSlotRecords, type RecordContext, type SlotTask, usesVolumes } from "../volumes.ts";
import { doubt, listHostnames, type SlotDoubt, type SlotRecord } from "./record.ts";
import { searchData } from "./search.ts";
import { checkInheritedData, inferSlotNode } from "./unlisted-slots.ts";

const NEW_SLOT: SlotRecord = { kind: "new" };

/** Returns the record of a task's slot, which also covers the task's declared volumes. */
export function resolveSlot(context: VolumeContext, task: TaskRow): SlotRecord {
  const unreported = findUnreportedNode(context);
  if (unreported !== undefined)
    return doubt(
      explain("awaits-volume-report", { text: listHostnames([{ node: unreported }]) }),
      explain("fix-start-engine"),
    );
  if (!usesVolumes(context.service, task)) return NEW_SLOT;
  const claims = resolveVolumeClaims(task, context);
  if ("error" in claims)
    return claims.conflicting !== undefined
      ? doubt(claims.error, ...listConflictRemedies(claims.conflicting))
      : doubt(claims.error, explain("fix-create-volume", { reason: claims.error }));
  const rows = claims.volumes.map(({ row }) => row);
  const own = findStorageNode(context, task);
  const { dataNode } = claims;
  if (own !== undefined && dataNode !== undefined && !isSameMachine(own, dataNode))
    return doubt(
      task.nodeId === ""
        ? describeVolumeNodeConflict(own, dataNode)
        : explain("own-volumes-on-node", { node: dataNode.hostname }),
      ...listConflictRemedies(rows),
      ...listSlotStorage(context.service, task)
        .filter(({ kind }) => kind !== "named")
        .flatMap(({ localName }) => context.volumes.findPlace(localName, own) ?? [])
        .flatMap(({ row }) => listAdoptionRemedies(row, dataNode)),
    );
  const checkInheritance = task.slot === 0 ? checkPredecessorData : checkInheritedData;
  const conflict =
    own && (checkInheritance(context, task, own) ?? checkLeftBehind(context, task, own));
  if (conflict !== undefined) return conflict;
  const bound = own ?? dataNode;
  const found = searchData(context, task, { rows, bound, hasSlotNode: own !== undefined });
  if (found === undefined) return NEW_SLOT;
  return "kind" in found ? found : { kind: "bound", node: found };
}

/** Returns the node of a task's slot storage. That of a global task is always on its own node. */
function findStorageNode(context: VolumeContext, task: TaskRow): VolumeNodeRef | undefined {
  const { service, nodeLoads } = context;
  if (task.nodeId !== "") return toVolumeNodeRef(task.nodeId, nodeLoads.host(task.nodeId)?.node);
  if (!requiresLocalVolumeNode(service, task)) return undefined;
  return findRecordedNode(context, task) ?? inferSlotNode(context, task);
}

/**
 * Returns the node of a slot's records. They differ while an operator takes the volumes from a lost
 * node one by one, and the slot then stays with the node that it was given last.
 */
export function findRecordedNode(
  context: RecordContext,
  task: SlotTask,
): VolumeBinding | undefined {
  const nodes = listSlotRecords(context, task).flatMap(({ binding }) => binding ?? []);
  const stored = context.service.volumeBindings?.[task.slot];
  const newestFirst = nodes.toSorted((a, b) => b.index - a.index);
  return newestFirst.find((node) => node.hostname === stored?.hostname) ?? newestFirst[0];
}

/** Returns the node of a slot's latest task, if it has yet to report that task's volumes. */
function findUnreportedNode(context: VolumeContext): NodeRow | undefined {
  const { service, slot, nodeLoads } = context;
  if (!hasLastingAnonymousVolumes(service)) return undefined;
  const latest = slot.find(hasTaskEverStarted);
  if (latest === undefined || latest.keepsAnonymousVolumes === true) return undefined;
  const node = nodeLoads.host(latest.nodeId)?.node;
  const isAwaited = node?.status.state === "ready" && willReportVolumes(node);
  return isAwaited && node.inventory === undefined ? node : undefined;
}

/**
 * Makes a slot wait if it has followed one restored or adopted volume to a new node, where it would
 * create its other volumes or directories empty.
 */
function checkLeftBehind(
  context: VolumeContext,
  task: TaskRow,
  own: VolumeNodeRef,
): SlotDoubt | undefined {
  if (task.nodeId !== "") return undefined;
  const places = listSlotRecords(context, task).flatMap((row) =>
    row.binding ? [{ row, node: row.binding, isStale: false }] : [],
  );
  const present = places
    .filter(({ node }) => isSameMachine(node, own))
    .map(({ row }) => getVolumeLocalName(row));
  const left =
    places.find(({ row }) => !present.includes(getVolumeLocalName(row))) ??
    findUnlistedLeftBehind(context, task, own);
  return left && describeLeftBehind(left, own);
}

/** Finds a volume that a slot has left behind, if its record does not list the slot. */
function findUnlistedLeftBehind(
  { service, volumes, nodeLoads }: VolumeContext,
  task: TaskRow,
  own: VolumeNodeRef,
): VolumePlace | undefined {
  const storage = listSlotStorage(service, task, nodeLoads.host(own.nodeId)?.node);
  const names = storage.map(({ localName }) => localName);
  if (!names.some((name) => volumes.findPlace(name, own)?.row.generation)) return undefined;
  const origins = names.flatMap((name) => volumes.findPlace(name, own)?.row.staleCopies ?? []);
  const isOwnAndUnlisted = ({ row }: VolumePlace): boolean =>
    row.service === service.spec.Name && row.data === "required" && !row.removing && !row.slots;
  // Several Compose services can share a volume, but its row records only one service.
  const isSharedOnLostOrigin = ({ row, node }: VolumePlace): boolean =>
    hasComposeStorage(service) &&
    row.data === "required" &&
    origins.some((origin) => origin.isSuperseded !== true && isSameMachine(origin, node)) &&
    (nodeLoads.host(node.nodeId)?.node.status.state ?? "down") === "down";
  return names
    .filter((name) => volumes.findPlace(name, own) === undefined)
    .flatMap((name) => volumes.listPlaces(name))
    .find((one) => !one.isStale && (isOwnAndUnlisted(one) || isSharedOnLostOrigin(one)));
}

function describeLeftBehind(left: VolumePlace, own: VolumeNodeRef): SlotDoubt {
  const error = describeVolumeNodeConflict(own, left.node);
  if (left.row.spec.HostPath !== undefined)
    return doubt(error, ...listAdoptionRemedies(left.row, own));
  const reference = formatVolumeReference(left.row);
  return doubt(
    error,
    explain("fix-left-move", {
      node: left.node.hostname,
      command: `kvorum volume move ${reference} ${own.hostname}`,
    }),
    explain("fix-left-restore", {
      command: `kvorum volume restore --node ${own.hostname} ${reference}`,
    }),
    ...listAdoptionRemedies(left.row, own),
  );
}

function listAdoptionRemedies(row: VolumeRow, { hostname }: VolumeNodeRef): readonly Explanation[] {
  const target = `--node ${hostname} ${formatVolumeReference(row)}`;
  return [
    explain("fix-left-adopt", { node: hostname, command: `kvorum volume adopt ${target}` }),
    explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${target}` }),
  ];
}

function listConflictRemedies(rows: readonly VolumeRow[]): readonly Explanation[] {
  const places = rows.flatMap((row) =>
    row.binding?.nodeId ? [`${formatVolumeReference(row)} is on ${row.binding.hostname}`] : [],
  );
  return [
    explain("fix-gather-listed", {
      text: places.join(", "),
      command: "kvorum volume move VOLUME NODE",
    }),
    explain("fix-one-node-lost", { command: "kvorum volume restore --node NODE VOLUME" }),
  ];
}

/**
 * Makes a global task wait while a removed node of the same name still has its volume. The volume
 * passes to the new node only after all nodes have reported their data.
 */
function checkPredecessorData(
  { service, volumes, nodeLoads }: VolumeContext,
  task: TaskRow,
  heir: VolumeNodeRef,
): SlotDoubt | undefined {
  const isLeftBehind = ({ row, node, isStale }: VolumePlace): boolean =>
    !isStale &&
    row.data === "required" &&
    node.hostname === heir.hostname &&
    nodeLoads.host(node.nodeId) === undefined;
  for (const { localName } of listSlotStorage(service, task, nodeLoads.host(heir.nodeId)?.node)) {
    if (volumes.findPlace(localName, heir) !== undefined) continue;
    const row = volumes.listPlaces(localName).find(isLeftBehind)?.row;
    if (row === undefined) continue;
    const target = `--node ${heir.hostname} ${formatVolumeReference(row)}`;
    return doubt(
      explain("data-earlier-node", { volume: localName, node: heir.hostname }),
      explain("fix-bring-data", { command: `kvorum volume restore ${target}` }),
      explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${target}` }),
    );
  }
  return undefined;
}
