// Chooses among the nodes that have data for a slot or a declared volume without a node.

import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { type Explanation, explain, joinExplanations } from "../../../../../model/index.ts";
import {
  getServiceView,
  getTaskView,
  hasComposeStorage,
  isAbsentFromNode,
  isSameMachine,
  listSlotStorage,
  SERVICE_OPTION_LABELS,
  type TaskRow,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import type { ServiceDraft } from "../../draft.ts";
import { compilePlacement } from "../../placement/constraint.ts";
import { listSearchedDevices } from "../../placement/devices.ts";
import { isTaskScheduled } from "../../placement/node-loads.ts";
import { shouldTaskRun } from "../../states.ts";
import type { VolumeContext } from "../volume-objects.ts";
import { countReplicas } from "../volumes.ts";
import {
  type DataHolder,
  listAdoptableCopies,
  listDeclaredDirectories,
  listPreviousClaims,
  listSilentNodes,
  listSlotHolders,
  listUnclaimedCopies,
  mayAdoptData,
} from "./holders.ts";
import { describeSilence, doubt, listHostnames, type SlotDoubt, toRef } from "./record.ts";

/** One volume or directory of a task, and the nodes that have data for it. */
interface Finding {
  readonly name: string;
  readonly isDeclared: boolean;
  readonly holders: readonly DataHolder[];
}

/**
 * Looks for the data of a task's unbound volumes. Returns the node on which the task must run, or
 * `undefined` if it has no data anywhere.
 */
export function searchData(
  context: VolumeContext,
  task: TaskRow,
  known: {
    readonly rows: readonly VolumeRow[];
    readonly bound: VolumeNodeRef | undefined;
    readonly hasSlotNode: boolean;
  },
): VolumeNodeRef | SlotDoubt | undefined {
  const { service } = context;
  const unbound = known.rows.filter(mayAdoptData);
  // A user who releases a slot has chosen to start without its data.
  const isReleased = service.volumeBindings?.[task.slot]?.nodeId === "";
  const storage = known.hasSlotNode || isReleased ? [] : listSlotStorage(service, task);
  if (unbound.length + storage.length === 0) return known.bound;
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
  const findings: readonly Finding[] = [
    ...unbound.map((row) => ({
      name: row.spec.Name,
      isDeclared: true,
      holders: listAdoptableCopies(context, row),
    })),
    ...storage.map((one) => ({
      name: one.localName,
      isDeclared: false,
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
  if (silent.length > 0) return describeSilence(silent, findings[0]?.name ?? "");
  const [foreign] = unbound.flatMap((row) => checkEarlierNamespace(context, row) ?? []);
  if (foreign !== undefined) return foreign;
  return found.length === 0 ? known.bound : chooseHolder(context, task, found, known.bound);
}

/**
 * Makes a claim wait if only another namespace of the same name has left data for it. That can be
 * another tenant's data, or the claim's own from before the cluster was rebuilt.
 */
function checkEarlierNamespace(context: VolumeContext, row: VolumeRow): SlotDoubt | undefined {
  if (listAdoptableCopies(context, row).length > 0) return undefined;
  const { Name: volume } = row.spec;
  const startEmpty = explain("fix-empty-volume", {
    command: `kvorum volume adopt --empty --node NODE ${volume}`,
  });
  const copies = listUnclaimedCopies(context, row);
  if (copies.length > 0)
    return doubt(
      explain("data-earlier-namespace", { volume, text: listHostnames(copies) }),
      explain("fix-use-data", { command: `kvorum volume adopt --node NODE ${volume}` }),
      startEmpty,
    );
  const lost = listPreviousClaims(context, row).filter((one) =>
    isAbsentFromNode(one.row, one.node),
  );
  if (lost.length === 0) return undefined;
  return doubt(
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
  task: TaskRow,
  found: readonly Finding[],
  bound: VolumeNodeRef | undefined,
): VolumeNodeRef | SlotDoubt {
  const [{ name, holders } = { name: "", holders: [] }] = found;
  const lacks = (node: VolumeNodeRef): Finding | undefined =>
    found.find((one) => !one.holders.some((holder) => isSameMachine(toRef(holder), node)));
  const complete = holders.filter((holder) => lacks(toRef(holder)) === undefined);
  const first = complete[0] ?? holders[0];
  const expected = bound ?? (first && toRef(first));
  const elsewhere = expected && lacks(expected);
  if (expected !== undefined && elsewhere !== undefined)
    return describeDataElsewhere(task, elsewhere, expected);
  if (bound !== undefined) return bound;
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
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
    return doubt(
      explain("data-outdated", copies),
      explain("fix-choose-copy", { command }),
      sharing,
    );
  const reasons = [explain("volume-ambiguous", copies), describeLastMove(candidates)];
  return doubt(joinExplanations(reasons), explain("fix-constrain-copy", { command }), sharing);
}

/** Explains that a task must run on a node that lacks the data for one of its volumes. */
function describeDataElsewhere(
  task: TaskRow,
  { name, isDeclared, holders }: Finding,
  { hostname }: VolumeNodeRef,
): SlotDoubt {
  const text = listHostnames(holders);
  const move = `kvorum volume move ${name} ${hostname}`;
  // A declared volume cannot move until it has a node.
  const adopt = `kvorum volume adopt --node ${holders.length === 1 ? text : "NODE"} ${name}`;
  return doubt(
    task.nodeId === ""
      ? explain("data-split", { volume: name, text, node: hostname })
      : explain("own-volumes-on-node", { node: text }),
    explain("fix-gather", { command: isDeclared ? `${adopt} && ${move}` : move }),
    explain("fix-without-volume", {
      volume: name,
      command: `kvorum volume adopt --empty --node ${hostname} ${name}`,
    }),
  );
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

/**
 * Asks the nodes about the devices of unscheduled tasks, and about their bind mounts if their slots
 * have no node.
 */
export function recordSearchedPaths(draft: ServiceDraft): void {
  const { service, planState } = draft;
  const devices = listSearchedDevices(draft);
  const isSearching = hasComposeStorage(service);
  if (!isSearching && devices.length === 0 && service.searchedPaths === undefined) return;
  const tasks = draft
    .openSlots()
    .flatMap(([key, slot]) => (isSearching && !service.volumeBindings?.[key] ? slot : []))
    .filter((task) => shouldTaskRun(task) && !isTaskScheduled(task));
  const declared = tasks.flatMap((task) =>
    listDeclaredDirectories({ service, volumes: planState.volumes }, task),
  );
  const paths = tasks
    .flatMap((task) => listSlotStorage(service, task))
    .flatMap(({ kind, localName }) => (kind === "bind" ? [localName] : []));
  const searchedPaths = [...new Set([...paths, ...declared, ...devices])].sort();
  if (deepEqual(searchedPaths, service.searchedPaths ?? [])) return;
  draft.changeService({ searchedPaths: searchedPaths.length === 0 ? undefined : searchedPaths });
}
