// Decides from a slot's record where its task may run, and whether the data there is usable now.

import { type Explanation, explain, joinExplanations } from "../../../../model/index.ts";
import {
  describeFailedRestore,
  formatVolumeReference,
  getTaskView,
  getVolumeDisplayName,
  getVolumeLocalName,
  isAbsentFromNode,
  isDockerAnonymousName,
  isHeldAfterFailedRestore,
  isVolumeHeld,
  listPersistentVolumes,
  listSlotStorage,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { compilePlacement } from "../placement/constraint.ts";
import { listDeclaredDirectories } from "./resolver/holders.ts";
import { resolveSlot } from "./resolver/resolve.ts";
import type { VolumeContext, VolumePlace } from "./volume-objects.ts";
import { findForeignWriter } from "./volume-takeover.ts";
import { resolveVolumeNode, usesVolumes } from "./volumes.ts";

export type DataLocation =
  /** The task has no data yet. It may run on any node whose ID is not in `excluded`. */
  | { readonly kind: "none"; readonly excluded: ReadonlySet<string> }
  | {
      readonly kind: "node";
      readonly node: VolumeNodeRef;
      readonly warning?: Explanation;
      /** Set if the task has no data of its own there, and only reads this directory. */
      readonly readDirectory?: string;
    }
  | DataObstacle;

interface DataObstacle {
  readonly kind: "blocked";
  readonly error: Explanation;
  readonly remedies: readonly Explanation[];
  /** The Unix time in milliseconds at which the obstacle disappears by itself. */
  readonly until?: number | undefined;
}

const ANYWHERE: DataLocation = { kind: "none", excluded: new Set() };

/** Returns the node that holds a task's data, if any, or the reason why no node can run the task. */
export function locateTaskData(context: VolumeContext, task: TaskRow): DataLocation {
  const record = resolveSlot(context, task);
  if (record.kind === "new" && !usesVolumes(context.service, task)) return ANYWHERE;
  const rows = listPersistentVolumes(task).flatMap(
    ({ volumeName }) => context.volumes.find(volumeName) ?? [],
  );
  const held = rows.find(
    (row) => isVolumeHeld(row, context.now) && !isHeldOnLostNode(context, task, row),
  );
  if (held !== undefined) return describeHold(held);
  switch (record.kind) {
    case "in-doubt":
      return block(record.error, ...record.remedies);
    case "new":
      return { kind: "none", excluded: listBlockedNodes(context, task, rows) };
    case "bound": {
      const node = resolveVolumeNode(record.node, context.nodeLoads)?.node;
      if (node === undefined) return { kind: "node", node: record.node };
      const obstacle = findObstacle(context, task, rows, node);
      return obstacle ?? checkWriters(context, task, rows, node, record.node);
    }
  }
}

/** Lists the names of the volumes and directories that tie a task to a node. */
export function listTaskVolumeNames(service: ServiceRow, task: TaskRow): readonly string[] {
  return [
    ...listSlotStorage(service, task).map(({ localName }) => localName),
    ...listPersistentVolumes(task).map(({ volumeName }) => volumeName),
  ];
}

/** Returns the IDs of the nodes on which a task without data would mount the wrong data. */
function listBlockedNodes(
  context: VolumeContext,
  task: TaskRow,
  rows: readonly VolumeRow[],
): ReadonlySet<string> {
  const names = [
    ...rows.map(getVolumeLocalName),
    ...listSlotStorage(context.service, task).map(({ localName }) => localName),
  ];
  const blocked = new Set<string>();
  for (const place of names.flatMap((name) => context.volumes.listPlaces(name))) {
    const node = resolveVolumeNode(place.node, context.nodeLoads)?.node;
    if (node !== undefined && checkPlace(place, node, context.now)) blocked.add(node.id);
  }
  // A user who has created an empty directory, perhaps with an owner, means it to be used.
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
  const paths = names.filter((name) => name.startsWith("/"));
  for (const path of [...paths, ...listDeclaredDirectories(context, task)]) {
    const hosts = [...context.nodeLoads.hosts()].filter(
      ({ available, node }) => available && isEligible(node),
    );
    const hasPath = (node: NodeRow): boolean => node.inventory?.paths?.[path] === "empty";
    if (!hosts.some(({ node }) => hasPath(node) && !blocked.has(node.id))) continue;
    for (const { node } of hosts) if (!hasPath(node)) blocked.add(node.id);
  }
  return blocked;
}

function findObstacle(
  context: VolumeContext,
  task: TaskRow,
  rows: readonly VolumeRow[],
  node: NodeRow,
): DataObstacle | undefined {
  const { service, volumes, now } = context;
  const names = [
    ...rows.map(getVolumeLocalName),
    ...listSlotStorage(service, task, node).map(({ localName }) => localName),
  ];
  for (const name of names) {
    const place = volumes.findPlace(name, toVolumeNodeRef(node.id, node));
    if (place?.isStale === false && isHeldOnLostNode(context, task, place.row)) continue;
    const obstacle = place && checkPlace(place, node, now);
    if (obstacle !== undefined) return obstacle;
  }
  return undefined;
}

/** Returns the location `found`, unless a container outside the cluster must stop first. */
function checkWriters(
  context: VolumeContext,
  task: TaskRow,
  rows: readonly VolumeRow[],
  node: NodeRow,
  found: VolumeNodeRef,
): DataLocation {
  const writer = findForeignWriter(context, task, rows, node);
  if (writer === undefined) return { kind: "node", node: found };
  const { container, localName, isBlocking } = writer;
  const warning = explain("volume-two-writers", { name: container, volume: localName });
  if (!isBlocking) return { kind: "node", node: found, warning };
  const { hostname } = toVolumeNodeRef(node.id, node);
  const override = explain("fix-both-write", {
    command: `kvorum volume adopt --node ${hostname} ${localName}`,
  });
  return block(
    joinExplanations([
      explain("data-in-use", { name: container, node: hostname, volume: localName }),
      explain("stop-it-first"),
    ]),
    explain("fix-stop-foreign", { node: hostname }),
    ...(isDockerAnonymousName(localName) ? [] : [override]),
  );
}

/** Returns the reason why no task may mount a volume on a node, if there is one. */
function checkPlace(place: VolumePlace, node: NodeRow, now: number): DataObstacle | undefined {
  const { row, isStale } = place;
  const name = getVolumeDisplayName(row);
  const { hostname } = place.node;
  if (isStale)
    return block(
      explain("data-stale", { node: hostname, volume: name, to: row.binding?.hostname ?? "" }),
      explain("fix-delete-stale", { command: `kvorum volume rm ${name}@${hostname}` }),
    );
  if (row.removing === true) return block(explain("volume-removing", { volume: name }));
  if (isVolumeHeld(row, now)) return describeHold(row);
  if (row.data !== "required" || !isAbsentFromNode(row, node)) return undefined;
  // A node lists the copy of a move only after it has learned that the copy is now the volume.
  if (row.transfer?.phase === "starting")
    return block(explain("awaits-inventory", { text: hostname, volume: name }));
  const reference = formatVolumeReference(row);
  const namesakes = node.inventory?.volumes.filter((volume) => volume.name === name) ?? [];
  return block(
    explain("volume-data-missing", { volume: name, node: hostname }),
    ...namesakes.map(({ localName }) =>
      explain("fix-other-claim", {
        command: `kvorum volume adopt --from ${localName} ${reference}`,
      }),
    ),
    explain("fix-mount-engine-disk", { node: hostname }),
    explain("fix-restore-if-backed-up", { command: `kvorum volume restore ${reference}` }),
    explain("fix-import", { command: `kvorum volume import ${reference} FILE` }),
    explain("fix-adopt-data", { command: `kvorum volume adopt --node NODE ${reference}` }),
    explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${reference}` }),
  );
}

/**
 * Reports whether an unassigned task waits for a held volume's node rather than for the hold. A hold
 * counts as a normal wait, so it would hide the outage.
 */
function isHeldOnLostNode(
  { nodeLoads, now }: VolumeContext,
  task: TaskRow,
  row: VolumeRow,
): boolean {
  if (task.nodeId !== "" || !isVolumeHeld(row, now)) return false;
  return nodeLoads.host(row.binding?.nodeId ?? "")?.node.status.state === "down";
}

function describeHold(row: VolumeRow): DataObstacle {
  if (isHeldAfterFailedRestore(row)) return block(describeFailedRestore(row));
  const error = explain("volume-held", {
    volume: getVolumeDisplayName(row),
    text: row.hold?.reason ?? "",
  });
  return { ...block(error, explain("fix-wait")), until: row.hold?.until };
}

function block(error: Explanation, ...remedies: readonly Explanation[]): DataObstacle {
  return { kind: "blocked", error, remedies };
}
