// Decides on which nodes a task finds its data.

import { type Explanation, explain, joinExplanations } from "../../../model/index.ts";
import {
  describeFailedRestore,
  formatVolumeReference,
  getServiceView,
  getTaskView,
  getVolumeDisplayName,
  getVolumeLocalName,
  hasComposeStorage,
  isAbsentFromNode,
  isDockerAnonymousName,
  isHeldAfterFailedRestore,
  isSameMachine,
  isVolumeHeld,
  listPersistentVolumes,
  listSlotStorage,
  type NodeRow,
  requiresLocalVolumeNode,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { MAX_NODES_IN_EXPLANATION } from "../limits.ts";
import { compilePlacement, type NodePredicate } from "../placement/constraint.ts";
import {
  describeVolumeNodeConflict,
  resolveVolumeClaims,
  type VolumeContext,
  type VolumePlace,
} from "./volume-objects.ts";
import {
  countReplicas,
  type DataHolder,
  listAdoptableCopies,
  listDeclaredDirectories,
  listPreviousClaims,
  listSilentNodes,
  listSlotHolders,
  listUnclaimedCopies,
  mayAdoptData,
} from "./volume-search.ts";
import { findForeignWriter, findUnreportedNode } from "./volume-takeover.ts";
import {
  findRecordedNode,
  findSlotVolumeNode,
  followSlotData,
  isLeftBehindBy,
  listSlotRecords,
  resolveVolumeNode,
  usesVolumes,
} from "./volumes.ts";

export type DataLocation =
  /** The task has no data yet. It may run on any node whose ID is not in `excluded`. */
  | { readonly kind: "none"; readonly excluded: ReadonlySet<string> }
  | { readonly kind: "node"; readonly node: VolumeNodeRef; readonly warning?: Explanation }
  | DataObstacle;

interface DataObstacle {
  readonly kind: "blocked";
  readonly error: Explanation;
  readonly remedies: readonly Explanation[];
  /** The Unix time in milliseconds at which the obstacle disappears by itself. */
  readonly until?: number | undefined;
}

/** One volume or directory of a task, and the nodes that have data for it. */
interface Finding {
  readonly name: string;
  readonly holders: readonly DataHolder[];
}

const ANYWHERE: DataLocation = { kind: "none", excluded: new Set() };

/** Returns the node that holds a task's data, if any, or the reason why no node can run the task. */
export function locateTaskData(context: VolumeContext, task: TaskRow): DataLocation {
  const { service, volumes, nodeLoads } = context;
  const unreported = findUnreportedNode(context);
  if (unreported !== undefined)
    return block(
      explain("awaits-volume-report", { text: listHostnames([{ node: unreported }]) }),
      explain("fix-start-engine"),
    );
  if (!usesVolumes(service, task)) return ANYWHERE;
  const claims = resolveVolumeClaims(task, volumes.find);
  if ("error" in claims)
    return claims.conflicting !== undefined
      ? block(claims.error, ...listConflictRemedies(claims.conflicting))
      : block(claims.error, explain("fix-create-volume", { reason: claims.error }));
  const rows = claims.volumes.map(({ row }) => row);
  const held = rows.find(
    (row) => isVolumeHeld(row, context.now) && !isHeldOnLostNode(context, task, row),
  );
  if (held !== undefined) return describeHold(held);
  const own =
    task.nodeId === ""
      ? findSlotNode(context, task)
      : toVolumeNodeRef(task.nodeId, nodeLoads.host(task.nodeId)?.node);
  const { dataNode } = claims;
  if (own !== undefined && dataNode !== undefined && !isSameMachine(own, dataNode))
    return block(
      task.nodeId === ""
        ? describeVolumeNodeConflict(own, dataNode)
        : explain("own-volumes-on-node", { node: dataNode.hostname }),
      ...listConflictRemedies(rows),
      ...listSlotStorage(service, task)
        .filter(({ kind }) => kind !== "named")
        .flatMap(({ localName }) => volumes.findPlace(localName, own) ?? [])
        .flatMap(({ row }) => listAdoptionRemedies(row, dataNode)),
    );
  const bound = own ?? dataNode;
  const checkInheritance = task.slot === 0 ? checkPredecessorData : checkInheritedData;
  const doubt =
    own && (checkInheritance(context, task, own) ?? checkLeftBehind(context, task, own));
  if (doubt !== undefined) return doubt;
  const found = searchData(context, task, { rows, bound, hasSlotNode: own !== undefined });
  if (found !== undefined && "kind" in found) return found;
  if (found === undefined) return { kind: "none", excluded: listBlockedNodes(context, task, rows) };
  const node = resolveVolumeNode(found, nodeLoads)?.node;
  if (node === undefined) return { kind: "node", node: found };
  return findObstacle(context, task, rows, node) ?? checkWriters(context, task, rows, node, found);
}

/** Lists the names of the volumes and directories that tie a task to a node. */
export function listTaskVolumeNames(service: ServiceRow, task: TaskRow): readonly string[] {
  return [
    ...listSlotStorage(service, task).map(({ localName }) => localName),
    ...listPersistentVolumes(task).map(({ volumeName }) => volumeName),
  ];
}

/** Returns the node of a task's slot. The slot follows its data if that is now on another node. */
function findSlotNode(context: VolumeContext, task: TaskRow): VolumeNodeRef | undefined {
  const { service, slot, nodeLoads } = context;
  if (!requiresLocalVolumeNode(service, task)) return undefined;
  const recorded = findRecordedNode(context, task);
  if (recorded !== undefined) return recorded;
  const findNode = (id: string): NodeRow | undefined => nodeLoads.host(id)?.node;
  const bound = findSlotVolumeNode(service, task.slot, slot, findNode);
  if (bound === undefined) return undefined;
  const node = resolveVolumeNode(bound, nodeLoads)?.node;
  const followed = followSlotData(context, task, bound);
  if (followed !== undefined) return followed;
  if (node !== undefined) return isBindingDisproved(context, task, node) ? undefined : bound;
  const heir = findHeir(context, task, bound.hostname);
  if (heir === undefined) return bound;
  const inherited = toVolumeNodeRef(heir.id, heir);
  return followSlotData(context, task, inherited) ?? inherited;
}

/**
 * Reports whether the node of a slot without records has none of its volumes, while another node has
 * an unrecorded one. The slot then searches for its data as a new slot does.
 */
function isBindingDisproved(context: VolumeContext, task: TaskRow, node: NodeRow): boolean {
  const { service, volumes } = context;
  const isReported = node.inventory !== undefined && node.inventory.isPartial !== true;
  if (!isReported || service.volumeBindings?.[task.slot]?.nodeId !== node.id) return false;
  const storage = listSlotStorage(service, task, node);
  const mayBeOnNode = storage.some(
    ({ kind, localName }) => kind !== "named" || volumes.inventories.get(node.id, localName),
  );
  if (mayBeOnNode) return false;
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
  return storage
    .flatMap((one) => listSlotHolders(context, task, one, isEligible))
    .some(({ row }) => row === undefined);
}

/** Returns the node that has the name of a slot's removed node, if it also has the slot's volumes. */
function findHeir(
  { service, volumes, nodeLoads }: VolumeContext,
  task: TaskRow,
  hostname: string,
): NodeRow | undefined {
  return [...nodeLoads.hosts()]
    .map(({ node }) => node)
    .filter((node) => node.description?.Hostname === hostname)
    .find((node) =>
      listSlotStorage(service, task, node).some(
        ({ localName }) =>
          volumes.findPlace(localName, toVolumeNodeRef(node.id, node)) ??
          volumes.inventories.get(node.id, localName),
      ),
    );
}

/**
 * Checks the volumes without a row that a slot would take over from a node that is no longer in the
 * cluster. If the cluster was rebuilt from a snapshot, only their labels tell of a later move.
 */
function checkInheritedData(
  context: VolumeContext,
  task: TaskRow,
  heir: VolumeNodeRef,
): DataObstacle | undefined {
  const { service, volumes, nodeLoads } = context;
  const boundId = service.volumeBindings?.[task.slot]?.nodeId;
  const node = resolveVolumeNode(heir, nodeLoads)?.node;
  if (!boundId || nodeLoads.host(boundId) !== undefined || node === undefined) return undefined;
  for (const { kind, localName: name } of listSlotStorage(service, task, node)) {
    if (kind === "bind" || volumes.findPlace(name, heir) !== undefined) continue;
    const silent = listSilentNodes(context, []).filter(({ status }) => status.state !== "down");
    if (silent.length > 0) return describeSilence(silent, [{ name, holders: [] }]);
    const { generation = 0 } = volumes.inventories.get(node.id, name) ?? {};
    const newer = volumes.inventories
      .list("localName", name)
      .filter(({ volume }) => (volume.generation ?? 0) > generation)
      .flatMap(({ nodeId }) => nodeLoads.host(nodeId) ?? []);
    if (newer.length > 0)
      return block(
        explain("data-moved", { volume: name, node: heir.hostname, text: listHostnames(newer) }),
        explain("fix-choose-copy", { command: `kvorum volume adopt --node NODE ${name}` }),
      );
  }
  return undefined;
}

/**
 * Makes a slot wait if it has followed one restored or adopted volume to a new node, where it would
 * create its other volumes or directories empty.
 */
function checkLeftBehind(
  context: VolumeContext,
  task: TaskRow,
  own: VolumeNodeRef,
): DataObstacle | undefined {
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
  // Several Compose services can share a volume, but its row records only one service.
  const isSharedOnLostOrigin = ({ row, node }: VolumePlace): boolean =>
    hasComposeStorage(service) &&
    row.data === "required" &&
    origins.some((origin) => origin.isSuperseded !== true && isSameMachine(origin, node)) &&
    (nodeLoads.host(node.nodeId)?.node.status.state ?? "down") === "down";
  return names
    .filter((name) => volumes.findPlace(name, own) === undefined)
    .flatMap((name) => volumes.listPlaces(name))
    .find((one) => !one.isStale && (isLeftBehindBy(service, one.row) || isSharedOnLostOrigin(one)));
}

function describeLeftBehind(left: VolumePlace, own: VolumeNodeRef): DataObstacle {
  const error = describeVolumeNodeConflict(own, left.node);
  if (left.row.spec.HostPath !== undefined)
    return block(error, ...listAdoptionRemedies(left.row, own));
  const reference = formatVolumeReference(left.row);
  return block(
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

/**
 * Makes a global task wait while a removed node of the same name still has its volume. The volume
 * passes to the new node only after all nodes have reported their data.
 */
function checkPredecessorData(
  { service, volumes, nodeLoads }: VolumeContext,
  task: TaskRow,
  heir: VolumeNodeRef,
): DataObstacle | undefined {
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
    return block(
      explain("data-earlier-node", { volume: localName, node: heir.hostname }),
      explain("fix-bring-data", { command: `kvorum volume restore ${target}` }),
      explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${target}` }),
    );
  }
  return undefined;
}

/**
 * Looks for the data of a task's unbound volumes. Returns the node on which the task must run, or
 * `undefined` if it has no data anywhere.
 */
function searchData(
  context: VolumeContext,
  task: TaskRow,
  known: {
    readonly rows: readonly VolumeRow[];
    readonly bound: VolumeNodeRef | undefined;
    readonly hasSlotNode: boolean;
  },
): VolumeNodeRef | DataObstacle | undefined {
  const { service } = context;
  const unbound = known.rows.filter(mayAdoptData);
  // A user who releases a slot has chosen to start without its data.
  const isReleased = service.volumeBindings?.[task.slot]?.nodeId === "";
  const storage = known.hasSlotNode || isReleased ? [] : listSlotStorage(service, task);
  if (unbound.length + storage.length === 0) return known.bound;
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
  const findings: readonly Finding[] = [
    ...unbound.map((row) => ({ name: row.spec.Name, holders: listAdoptableCopies(context, row) })),
    ...storage.map((one) => ({
      name: one.localName,
      holders: listSlotHolders(context, task, one, isEligible),
    })),
  ];
  const found = findings.filter(({ holders }) => holders.length > 0);
  const paths = [
    ...storage.flatMap(({ kind, localName }) => (kind === "bind" ? [localName] : [])),
    ...listDeclaredDirectories(context, task),
  ];
  // A node that is down may not answer for a long time, so it matters only if no other has data.
  const isFound = found.length > 0 || known.bound !== undefined;
  const silent = listSilentNodes(context, paths).filter(
    (node) => node.status.state !== "down" || (!isFound && isEligible(node)),
  );
  if (silent.length > 0) return describeSilence(silent, findings);
  const [foreign] = unbound.flatMap((row) => checkEarlierNamespace(context, row) ?? []);
  if (foreign !== undefined) return foreign;
  return found.length === 0 ? known.bound : chooseHolder(context, found, known.bound, isEligible);
}

/**
 * Makes a claim wait if only another namespace of the same name has left data for it. That can be
 * another tenant's data, or the claim's own from before the cluster was rebuilt.
 */
function checkEarlierNamespace(context: VolumeContext, row: VolumeRow): DataObstacle | undefined {
  if (listAdoptableCopies(context, row).length > 0) return undefined;
  const { Name: volume } = row.spec;
  const startEmpty = explain("fix-empty-volume", {
    command: `kvorum volume adopt --empty --node NODE ${volume}`,
  });
  const copies = listUnclaimedCopies(context, row);
  if (copies.length > 0)
    return block(
      explain("data-earlier-namespace", { volume, text: listHostnames(copies) }),
      explain("fix-use-data", { command: `kvorum volume adopt --node NODE ${volume}` }),
      startEmpty,
    );
  const lost = listPreviousClaims(context, row).filter((one) =>
    isAbsentFromNode(one.row, one.node),
  );
  if (lost.length === 0) return undefined;
  return block(
    joinExplanations([
      explain("data-earlier-namespace", { volume, text: listHostnames(lost) }),
      explain("volume-data-missing", { volume, node: listHostnames(lost) }),
    ]),
    explain("fix-restore-if-backed-up", {
      command: `kvorum volume restore --earlier-namespace ${volume}`,
    }),
    startEmpty,
  );
}

/** Returns the one node that has all the data, or asks the user to choose. */
function chooseHolder(
  { service }: VolumeContext,
  found: readonly Finding[],
  bound: VolumeNodeRef | undefined,
  isEligible: NodePredicate,
): VolumeNodeRef | DataObstacle {
  const [{ name, holders } = { name: "", holders: [] }] = found;
  const lacks = (node: VolumeNodeRef): Finding | undefined =>
    found.find((one) => !one.holders.some((holder) => isSameMachine(toRef(holder), node)));
  const complete = holders.filter((holder) => lacks(toRef(holder)) === undefined);
  const first = complete[0] ?? holders[0];
  const expected = bound ?? (first && toRef(first));
  const elsewhere = expected && lacks(expected);
  if (expected !== undefined && elsewhere !== undefined)
    return block(
      explain("data-split", {
        volume: elsewhere.name,
        text: listHostnames(elsewhere.holders),
        node: expected.hostname,
      }),
      explain("fix-gather", {
        command: `kvorum volume move ${elsewhere.name} ${expected.hostname}`,
      }),
      explain("fix-without-volume", {
        volume: elsewhere.name,
        command: `kvorum volume adopt --empty --node ${expected.hostname} ${elsewhere.name}`,
      }),
    );
  if (bound !== undefined) return bound;
  const eligible = preferHolders(complete, ({ node }) => isEligible(node));
  const candidates = preferHolders(eligible, ({ row }) => row !== undefined);
  const [chosen] = preferHolders(candidates, ({ node }) => node.status.state === "ready");
  // No choice is needed if every copy gets a replica, or if other services use them all.
  const unboundSlots = countReplicas(service) - Object.keys(service.volumeBindings ?? {}).length;
  const hasOneVolume = getServiceView(service.spec).task.storage.some(
    ({ kind }) => kind === "persistent",
  );
  const mayShare = !hasOneVolume && candidates.every(({ reported }) => !reported?.generation);
  const isClear =
    candidates.length === 1 ||
    (mayShare && candidates.length <= unboundSlots) ||
    (!hasOneVolume && candidates.every(({ row }) => row !== undefined && row.data !== "removable"));
  if (chosen !== undefined && isClear && chosen.isDoubtful !== true) return toRef(chosen);
  const copies = { volume: name, text: listHostnames(candidates) };
  const command = `kvorum volume adopt --node NODE ${name}`;
  const sharing = explain("fix-shared-mount", { label: SERVICE_OPTION_LABELS.sharedMounts });
  if (candidates.length === 1)
    return block(
      explain("data-outdated", copies),
      explain("fix-choose-copy", { command }),
      sharing,
    );
  const reasons = [explain("volume-ambiguous", copies), describeLastMove(candidates)];
  return block(joinExplanations(reasons), explain("fix-constrain-copy", { command }), sharing);
}

/** Names the copy that a forgotten move has made last, if the copies' labels show one. */
function describeLastMove(holders: readonly DataHolder[]): Explanation | undefined {
  const getGeneration = ({ reported }: DataHolder): number => reported?.generation ?? 0;
  const [newest, next] = holders.toSorted((a, b) => getGeneration(b) - getGeneration(a));
  if (!newest || !next || getGeneration(newest) === getGeneration(next)) return undefined;
  const reason = explain("volume-last-moved", { node: toRef(newest).hostname });
  return newest.node.status.state === "down" ? explain("which-down", { reason }) : reason;
}

/** Returns the holders that match, or all of them if none does. */
function preferHolders(
  holders: readonly DataHolder[],
  matches: (holder: DataHolder) => boolean,
): readonly DataHolder[] {
  const matching = holders.filter(matches);
  return matching.length > 0 ? matching : holders;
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
  const hostname = listHostnames([{ node }]);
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
    explain("fix-restore-if-backed-up", { command: `kvorum volume restore ${reference}` }),
    explain("fix-import", { command: `kvorum volume import ${reference} FILE` }),
    explain("fix-adopt-data", { command: `kvorum volume adopt --node NODE ${reference}` }),
    explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${reference}` }),
  );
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

function describeSilence(nodes: readonly NodeRow[], findings: readonly Finding[]): DataObstacle {
  const name = findings[0]?.name ?? "";
  return block(
    explain("awaits-inventory", {
      text: listHostnames(nodes.map((node) => ({ node }))),
      volume: name,
    }),
    explain("fix-start-agent"),
    explain("fix-skip-wait", { command: `kvorum volume adopt --empty --node NODE ${name}` }),
  );
}

function block(error: Explanation, ...remedies: readonly Explanation[]): DataObstacle {
  return { kind: "blocked", error, remedies };
}

function toRef({ node }: DataHolder): VolumeNodeRef {
  return toVolumeNodeRef(node.id, node);
}

function listHostnames(holders: readonly DataHolder[]): string {
  const names = holders.map((holder) => toRef(holder).hostname).sort();
  const more = names.length - MAX_NODES_IN_EXPLANATION;
  return `${names.slice(0, MAX_NODES_IN_EXPLANATION).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
