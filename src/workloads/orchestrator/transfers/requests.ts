import { assertNever } from "../../../lib/util/assert.ts";
import { type Explanation, explain, quote } from "../../../model/index.ts";
import {
  formatVolumeReference,
  generateSwarmId,
  getActiveBackupJob,
  getVolumeDisplayName,
  getVolumeLocalName,
  isAbsentFromNode,
  isEngineManagedVolume,
  isHeldAfterFailedRestore,
  isVacatedVolume,
  type NodeRow,
  protectStaleCopies,
  type StaleVolumeCopy,
  type TransferRequest,
  toVolumeNodeRef,
  type VolumeRow,
  type VolumeTransfer,
} from "../../../model/workload/index.ts";
import { createPreconditionError } from "../control/errors.ts";
import { findNode, getNodeHostname, listRows } from "../control/index.ts";
import type { Transaction } from "../control/transaction.ts";
import {
  findCompanionNode,
  findCompanions,
  guessClaimNode,
} from "../control/volumes/companions.ts";
import {
  checkNotMistakenForId,
  checkVolumeIsIdle,
  findVolume,
  findVolumeCopy,
  listVolumeServices,
} from "../control/volumes/references.ts";
import { omitStoreMetadata, RelocationChecker } from "../plan/index.ts";
import { listVolumeGroups, type VolumeGroup } from "./groups.ts";
import { drainNode } from "./steps.ts";
import { chooseTarget, explainUnavailableNode, explainUnsuitableTarget } from "./targets.ts";

/** Stores the transfers that a request asks for. Returns their volumes' IDs, and warnings. */
export function startTransfers(
  tx: Transaction,
  request: TransferRequest,
): { readonly volumeIds: readonly string[]; readonly warnings: readonly Explanation[] } {
  if (request.kind === "drain") return startDrain(tx, findNode(tx.view, request.node));
  const { row, copy } =
    request.kind === "export"
      ? findVolumeCopy(tx.view, request.volume)
      : { row: findVolume(tx.view, request.volume), copy: undefined };
  switch (request.kind) {
    case "move": {
      const volumeIds = startMove(tx, row, request.node);
      return { volumeIds, warnings: describeAwaitedJobs(tx, volumeIds) };
    }
    case "export":
      if (copy === undefined) startExport(tx, row, request.stopsTasks);
      else startStaleCopyExport(tx, row, copy);
      break;
    case "import":
      checkNotMistakenForId(tx.view, row, request.volume);
      startImport(tx, row, request);
      break;
    default:
      assertNever(request);
  }
  return { volumeIds: [row.id], warnings: [] };
}

function startExport(tx: Transaction, row: VolumeRow, stopsTasks: boolean): void {
  requireVolumeNode(tx, row);
  enqueue(tx, [row], { kind: "export", stopsTasks });
}

/** No task mounts a stale copy, so its export stops none. */
function startStaleCopyExport(tx: Transaction, row: VolumeRow, copy: StaleVolumeCopy): void {
  const subject = `the stale copy of volume ${getVolumeDisplayName(row)} on ${copy.hostname}`;
  const node = tx.view.nodes.get(copy.nodeId);
  if (node === undefined) throw createPreconditionError(`${subject} left with its node`);
  if (copy.removing === true) throw createPreconditionError(`${subject} is being removed`);
  requireAvailable(node);
  if (isAbsentFromNode(row, node))
    throw createPreconditionError(
      `${subject} has been deleted; to export an unmanaged volume of that name, adopt it first`,
    );
  const staleCopy = toVolumeNodeRef(node.id, node);
  enqueue(tx, [row], { kind: "export", stopsTasks: false, staleCopy });
}

function startMove(tx: Transaction, row: VolumeRow, nodeName: string | undefined): string[] {
  const source = requireVolumeNode(tx, row);
  const name = formatVolumeReference(row);
  const group = listVolumeGroups(tx.view, source).find(({ rows }) => rows.includes(row));
  if (group === undefined) throw createPreconditionError(`volume ${name} is being removed`);
  if (group.obstacle !== undefined)
    throw createPreconditionError(`cannot move volume ${name}: ${group.obstacle}`);
  const candidates = listCandidates(tx, nodeName).filter(({ id }) => id !== source.id);
  if (nodeName !== undefined && candidates.length === 0)
    throw createPreconditionError(`volume ${name} is already on ${getNodeHostname(source)}`);
  return enqueueMove(tx, group, chooseTarget(tx.view, group, candidates));
}

/**
 * The node keeps its availability until every move has succeeded, so that a workload whose move
 * fails can start on it again.
 */
function startDrain(tx: Transaction, node: NodeRow): ReturnType<typeof startTransfers> {
  const drainId = generateSwarmId(tx.context.platform.random);
  const candidates = listRows(tx.view.nodes).filter(({ id }) => id !== node.id);
  const volumeIds: string[] = [];
  const warnings: Explanation[] = [];
  // The empty volumes that jobs have left behind stay where they are.
  const groups = listVolumeGroups(tx.view, node).filter(
    ({ rows, services }) =>
      services.length > 0 || !rows.every((row) => row.data === undefined && isVacatedVolume(row)),
  );
  const placements = new RelocationChecker(
    tx.view,
    groups.flatMap(({ tasks }) => tasks),
  );
  for (const group of groups) {
    const names = quote(group.rows.map(formatVolumeReference).join(", "));
    if (group.obstacle !== undefined)
      warnings.push(explain("move-skipped", { names, reason: quote(group.obstacle) }));
    else if (group.rows.every((row) => isKnownToBeMissing(row, node)))
      warnings.push(explain("move-skipped", { names, reason: explain("move-no-data") }));
    else {
      requireAvailable(node);
      const target = chooseTarget(tx.view, group, candidates, placements);
      volumeIds.push(...enqueueMove(tx, group, target, { drainId }));
    }
  }
  if (volumeIds.length === 0) drainNode(tx, node.id);
  return { volumeIds, warnings: [...warnings, ...describeAwaitedJobs(tx, volumeIds)] };
}

function describeAwaitedJobs(
  { view, now }: Transaction,
  volumeIds: readonly string[],
): Explanation[] {
  return volumeIds.flatMap((id) => {
    const row = view.volumes.get(id);
    const job = row && getActiveBackupJob(row, now);
    if (row === undefined || job === undefined) return [];
    return quote(`the move of ${formatVolumeReference(row)} waits until its ${job.kind} has ended`);
  });
}

function isKnownToBeMissing(row: VolumeRow, { inventory }: NodeRow): boolean {
  const name = getVolumeLocalName(row);
  const isComplete = inventory !== undefined && inventory.isPartial !== true;
  const isListed = inventory?.volumes.some(({ localName }) => localName === name) === true;
  // The inventory lags behind a volume that a task has just created.
  return row.data === "removable" && isComplete && !isListed;
}

/** A volume that has no node, or whose node was removed, gets the node that receives the import. */
function startImport(
  tx: Transaction,
  row: VolumeRow,
  { node: nodeName, keepsSetuid }: Extract<TransferRequest, { readonly kind: "import" }>,
): void {
  const transfer = { kind: "import", stopsTasks: true, keepsSetuid } as const;
  if (tx.view.nodes.get(row.binding?.nodeId ?? "") === undefined) {
    const target = chooseImportTarget(tx, row, nodeName);
    return enqueue(tx, [row], { ...transfer, target: toVolumeNodeRef(target.id, target) });
  }
  const node = requireVolumeNode(tx, row);
  if (nodeName !== undefined && findNode(tx.view, nodeName).id !== node.id) {
    const advice = isEngineManagedVolume(row) ? "; move it first" : "";
    throw createPreconditionError(
      `volume ${formatVolumeReference(row)} is on ${getNodeHostname(node)}${advice}`,
    );
  }
  enqueue(tx, [isAbsentFromNode(row, node) ? protectStaleCopies(row) : row], transfer);
}

function chooseImportTarget(
  tx: Transaction,
  row: VolumeRow,
  nodeName: string | undefined,
): NodeRow {
  const { view } = tx;
  const companions = findCompanions(view, row);
  const group = { rows: [row], services: companions.services, tasks: [], obstacle: undefined };
  const candidates = listCandidates(tx, nodeName);
  const suitable = candidates.filter((node) => !explainUnsuitableTarget(view, group, node));
  // Only the volume's own services can rule a node out. The others cause a warning.
  if (suitable.length === 0)
    return chooseTarget(view, { ...group, services: listVolumeServices(view, row) }, candidates);
  const preferred = findCompanionNode(tx, companions) ?? guessClaimNode(view, row);
  return suitable.find(({ id }) => id === preferred?.id) ?? chooseTarget(view, group, suitable);
}

function listCandidates({ view }: Transaction, nodeName: string | undefined): readonly NodeRow[] {
  return nodeName === undefined ? listRows(view.nodes) : [findNode(view, nodeName)];
}

function enqueueMove(
  tx: Transaction,
  group: VolumeGroup,
  node: NodeRow,
  more: Pick<VolumeTransfer, "drainId"> = {},
): string[] {
  const target = toVolumeNodeRef(node.id, node);
  enqueue(tx, group.rows, { kind: "move", stopsTasks: true, target, ...more });
  return group.rows.map(({ id }) => id);
}

function enqueue(
  tx: Transaction,
  rows: readonly VolumeRow[],
  transfer: Omit<VolumeTransfer, "id" | "phase">,
): void {
  const id = generateSwarmId(tx.context.platform.random);
  for (const row of rows) {
    // A transfer waits for the hold of another operation, such as a backup.
    const { hold: _, ...unheld } = row;
    const wouldWaitForever = transfer.stopsTasks && isHeldAfterFailedRestore(row);
    checkVolumeIsIdle(wouldWaitForever ? row : unheld, tx.now);
    tx.put("volumes", {
      ...omitStoreMetadata(row),
      transfer: { ...transfer, id, phase: "queued" },
    });
  }
}

function requireVolumeNode({ view }: Transaction, row: VolumeRow): NodeRow {
  const node = view.nodes.get(row.binding?.nodeId ?? "");
  if (node === undefined)
    throw createPreconditionError(`volume ${formatVolumeReference(row)} is not on any node`);
  requireAvailable(node);
  return node;
}

function requireAvailable(node: NodeRow): void {
  const reason = explainUnavailableNode(node);
  if (reason !== undefined) throw createPreconditionError(`${getNodeHostname(node)} ${reason}`);
}
