// Keeps the volumes that a task mounts together on one node when a request gives one of them a node.

import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import { runAllSteps } from "../../../../lib/util/steps.ts";
import {
  formatVolumeReference,
  getActiveBackupJob,
  getServiceView,
  getVolumeDisplayName,
  getVolumeLocalName,
  isAbsentFromNode,
  isTransferActive,
  listPersistentVolumes,
  type NodeRow,
  type ServiceRow,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { compilePlacement, listServiceRecords } from "../../plan/index.ts";
import { getNodeHostname, listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { listBoundSlots } from "./references.ts";

/** The other volumes that must share a volume's node, and the services that mount any of them. */
interface Companions {
  readonly rows: readonly VolumeRow[];
  readonly services: readonly ServiceRow[];
}

/** Finds a volume's companions, including indirect ones and those of stopped services. */
export function findCompanions(view: WorkloadStateView, row: VolumeRow): Companions {
  const replicas = new Map<string, { service: ServiceRow; rows: readonly VolumeRow[] }[]>();
  const claimSlot = (getClaimOrdinal(row) ?? 0) + 1;
  const visited = new Set<ServiceRow>();
  const addReplicas = (service: ServiceRow): void => {
    visited.add(service);
    const mounted = new Map<number, VolumeRow[]>([[claimSlot, []]]);
    for (const used of listServiceRecords(view, service))
      for (const slot of listBoundSlots(view, service, used)) appendToGroup(mounted, slot, used);
    for (const [slot, own] of mounted) {
      const rows = [...listDeclaredVolumes(view, service, slot), ...own];
      for (const { id } of rows) {
        appendToGroup(replicas, id, { service, rows });
      }
    }
  };
  const found = new Map([[row.id, row]]);
  const services = new Set<ServiceRow>();
  // The iterator also visits the keys that the loop adds.
  for (const [id, current] of found) {
    for (const service of listPossibleUsers(view, current))
      if (!visited.has(service)) addReplicas(service);
    for (const { service, rows } of replicas.get(id) ?? []) {
      services.add(service);
      for (const other of rows) found.set(other.id, other);
    }
  }
  found.delete(row.id);
  return { rows: [...found.values()], services: [...services] };
}

/** Returns the node of a volume's companions, preferably one that is up and has their data. */
export function findCompanionNode(tx: Transaction, { rows }: Companions): NodeRow | undefined {
  const anchors = rows.filter((row) => isAnchored(tx, row));
  return [...anchors, ...rows].flatMap((row) => findDestination(tx.view, row) ?? [])[0];
}

/**
 * Returns the likely node of a claim that no workload mounts yet: that of another unused claim with
 * the same namespace and ordinal, because one pod may mount both.
 */
export function guessClaimNode(view: WorkloadStateView, row: VolumeRow): NodeRow | undefined {
  const { Owner, Namespace } = row.spec;
  if (Owner?.FrontEnd !== "kubernetes") return undefined;
  const slot = (getClaimOrdinal(row) ?? 0) + 1;
  const mounted = listRows(view.services).flatMap((one) => listDeclaredVolumes(view, one, slot));
  const used = new Set(mounted.map(({ id }) => id));
  if (used.has(row.id)) return undefined;
  return [...view.volumesWithPrefix(`${Namespace}/`)]
    .filter((other) => !used.has(other.id) && getClaimOrdinal(other) === getClaimOrdinal(row))
    .flatMap((other) => findDestination(view, other) ?? [])[0];
}

/** Explains why tasks cannot start on the node that a volume was just given, and how to fix it. */
export function listPlacementWarnings(tx: Transaction, volumeId: string): readonly string[] {
  const row = tx.view.volumes.get(volumeId);
  const node = row && findDestination(tx.view, row);
  if (row === undefined || node === undefined) return [];
  const { rows, services } = findCompanions(tx.view, row);
  const reference = formatVolumeReference(row);
  // A volume that is to start empty has nothing to move.
  const formatCommand = (target: string): string =>
    row.data === undefined
      ? `kvorum volume adopt --empty --node ${target} ${reference}`
      : `kvorum volume move ${reference} ${target}`;
  for (const other of rows.filter((one) => isAnchored(tx, one))) {
    const home = findDestination(tx.view, other);
    if (home === undefined || home.id === node.id) continue;
    const hostname = getNodeHostname(home);
    return [
      `Its tasks cannot start, because they also need ${getVolumeDisplayName(other)}, which is on ${hostname}. Run: ${formatCommand(hostname)}`,
    ];
  }
  const excluding = services.find((service) => !meetsConstraints(service, node));
  if (excluding === undefined) return listAvailabilityWarnings(node, formatCommand("NODE"));
  return [
    `Service ${excluding.spec.Name} cannot start, because ${getNodeHostname(node)} does not meet its constraints. Change them or the node's labels, or run: ${formatCommand("NODE")}`,
  ];
}

function listAvailabilityWarnings(node: NodeRow, moveCommand: string): readonly string[] {
  const { Availability } = node.spec;
  if (Availability === "active") return [];
  const hostname = getNodeHostname(node);
  return [
    `Its tasks cannot start while ${hostname} is cordoned (availability ${Availability}). Run: kvorum node update --availability active ${hostname}, or: ${moveCommand}`,
  ];
}

export function meetsConstraints({ spec }: ServiceRow, node: NodeRow): boolean {
  return compilePlacement(getServiceView(spec).task.placement)(node);
}

/** The services by the lowercase names that they mount. Each version of the table has its own. */
const mountIndexes = new WeakMap<object, ReadonlyMap<string, readonly ServiceRow[]>>();
const ANY_NAME = "*";
const ANY_DIRECTORY = "/";

/** Lists the services that mount a volume, and possibly others. */
function listPossibleUsers(view: WorkloadStateView, row: VolumeRow): readonly ServiceRow[] {
  const index = runAllSteps(indexMounts(view));
  const { Name, HostPath } = row.spec;
  const localName = HostPath === undefined ? getVolumeLocalName(row) : ANY_DIRECTORY;
  const keys = [localName, Name, Name.replace(/-\d+$/, ""), ANY_NAME];
  // No spec names an anonymous volume. Its row or its name identifies its service.
  const owners = [row.service, localName.split(".")[0]].flatMap(
    (name = "") => view.services.get(view.idOf("services", name) ?? "") ?? [],
  );
  return [...owners, ...keys.flatMap((key) => index.get(key.toLowerCase()) ?? [])];
}

/** Builds and caches the index that `findCompanions` needs. Yields after each service. */
export function* indexMounts(
  view: WorkloadStateView,
): Generator<void, ReadonlyMap<string, readonly ServiceRow[]>> {
  const cached = mountIndexes.get(view.services);
  if (cached !== undefined) return cached;
  const index = new Map<string, ServiceRow[]>();
  const add = (name: string, service: ServiceRow): void => {
    const key = name.includes("{{") ? ANY_NAME : name.toLowerCase();
    appendToGroup(index, key, service);
  };
  for (const [, service] of view.services.entries()) {
    for (const storage of getServiceView(service.spec).task.storage) {
      if (storage.kind === "persistent") add(storage.volumeName, service);
      else if (storage.kind === "local") add(storage.name, service);
      else if (storage.kind === "writable-bind") add(ANY_DIRECTORY, service);
    }
    yield;
  }
  mountIndexes.set(view.services, index);
  return index;
}

function listDeclaredVolumes(
  view: WorkloadStateView,
  service: ServiceRow,
  slot: number,
): readonly VolumeRow[] {
  const task = { slot, spec: getServiceView(service.spec).taskSpec };
  return listPersistentVolumes(task).flatMap(
    ({ volumeName }) => view.volumes.get(view.idOf("volumes", volumeName) ?? "") ?? [],
  );
}

/** Returns the node that a volume is on, or is being transferred to. */
function findDestination(view: WorkloadStateView, row: VolumeRow): NodeRow | undefined {
  if (row.removing === true) return undefined;
  const target = isTransferActive(row) ? row.transfer?.target : undefined;
  return view.nodes.get((target ?? row.binding)?.nodeId ?? "");
}

/** Reports whether a volume has no reason to leave its node. Lost volumes leave one at a time. */
function isAnchored({ view, now }: Transaction, row: VolumeRow): boolean {
  const node = findDestination(view, row);
  if (node === undefined || node.status.state === "down") return false;
  const isArriving = isTransferActive(row) || getActiveBackupJob(row, now) !== undefined;
  return isArriving || row.data === undefined || !isAbsentFromNode(row, node);
}

function getClaimOrdinal({ spec }: VolumeRow): number | undefined {
  const digits = /-(\d+)$/.exec(spec.Name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
