// Updates the volume rows whose nodes have been replaced, or whose data a user has deleted.
import {
  getVolumeLocalName,
  isAbsentFromNode,
  isReleasedDirectory,
  isVolumeHeld,
  type NodeRow,
  protectStaleCopies,
  type StaleVolumeCopy,
  toVolumeNodeRef,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { PlanState } from "../plan-state.ts";

/**
 * Plans the changes to volumes that follow from the nodes' state. Yields after each volume. Returns
 * false if it stopped because the plan is full.
 */
export function* planVolumeUpkeep(
  state: PlanState,
  clock: { readonly now: number; readonly index: number },
): Generator<void, boolean> {
  const { volumes, nodeLoads } = state;
  let successors: SuccessorFinder | undefined;
  for (const row of volumes.listBoundRows()) {
    if (volumes.isFull) return false;
    yield;
    const { binding, staleCopies = [] } = row;
    if (!binding?.nodeId || row.removing === true) continue;
    const node = nodeLoads.host(binding.nodeId)?.node;
    if (isReleasedDirectory(row) && (node === undefined || isSuperseded(state, row)))
      volumes.delete(row);
    else if (node === undefined || staleCopies.some(({ nodeId }) => !nodeLoads.host(nodeId))) {
      successors ??= new SuccessorFinder(state);
      const moved = successors.followStaleCopies(node ? row : successors.follow(row, clock));
      if (moved !== row) volumes.write(moved);
    } else if (
      row.data === "removable" &&
      !isVolumeHeld(row, clock.now) &&
      isAbsentFromNode(row, node)
    ) {
      volumes.noteDeleted(row);
      const emptied = protectStaleCopies(
        endBackupSeries(row.slots?.length ? { ...row, slots: [] } : row),
      );
      const { binding: _binding, data: _data, ...unbound } = emptied;
      // The row of a service's backed-up volume stays, to warn the next deployment.
      const hasBackup = row.service !== undefined && row.backup?.savedAt !== undefined;
      if (staleCopies.length > 0 || (hasBackup && !isSuperseded(state, row))) {
        if (emptied !== row) volumes.write(emptied);
      } else if (row.service === undefined) volumes.write({ generation: 0, ...unbound });
      else volumes.delete(row);
    }
  }
  return true;
}

/** Reports whether a released volume's name or path has since got another row. */
function isSuperseded({ volumes }: PlanState, row: VolumeRow): boolean {
  const namesakes = volumes.listPlaces(getVolumeLocalName(row));
  return namesakes.some((other) => other.row.createdAt > row.updatedAt);
}

/** Reports whether a released volume has the new row's name, and so may need to be cleaned up. */
export function mayReplaceDeletedVolume({ volumes }: PlanState, row: VolumeRow): boolean {
  return volumes.listPlaces(getVolumeLocalName(row)).some((one) => one.row.data === "removable");
}

/** Keeps the backups of a volume's next contents from expiring those of its deleted data. */
function endBackupSeries(row: VolumeRow): VolumeRow {
  const { series, ...backup } = row.backup ?? {};
  return series === undefined ? row : { ...row, backup };
}

/** Finds the nodes that have taken the place of removed ones. */
class SuccessorFinder {
  readonly #state: PlanState;
  readonly #byAgent = new Map<string, NodeRow>();
  /** A host name that several nodes share maps to `undefined`. */
  readonly #byHostname = new Map<string, NodeRow | undefined>();

  constructor(state: PlanState) {
    this.#state = state;
    for (const { node } of state.nodeLoads.hosts()) {
      this.#byAgent.set(node.agentId, node);
      const hostname = node.description?.Hostname;
      if (hostname === undefined) continue;
      this.#byHostname.set(hostname, this.#byHostname.has(hostname) ? undefined : node);
    }
  }

  /**
   * Binds a volume to the machine that has rejoined, else to the node that reports the volume's ID,
   * else to the node with the same host name. Returns the same row if the user must decide.
   */
  follow(row: VolumeRow, { now, index }: { now: number; index: number }): VolumeRow {
    const { binding: old, generation = 0, staleCopies = [] } = row;
    if (old === undefined) return row;
    const rejoined = this.#byAgent.get(old.agentId);
    if (rejoined !== undefined)
      return { ...row, binding: { ...toVolumeNodeRef(rejoined.id, rejoined), index } };
    const node = this.#findHolder(row, old);
    if (node === undefined) return row;
    const { volumes } = this.#state;
    const localName = getVolumeLocalName(row);
    const copy = volumes.inventories.get(node.id, localName);
    const isOtherGeneration = copy !== undefined && (copy.generation ?? 0) !== generation;
    if (isOtherGeneration || volumes.findPlace(localName, toVolumeNodeRef(node.id, node)))
      return row;
    const binding = { ...toVolumeNodeRef(node.id, node), index };
    // The slots that are bound to the old node follow this entry to the new one.
    const { nodeId, agentId, hostname } = old;
    const left = binding.hostname === hostname ? [] : [{ nodeId, agentId, hostname, since: now }];
    const copies = [...staleCopies, ...left];
    const wasUsed = row.data !== undefined || row.service === undefined;
    // A volume that only has the same name may be a database that was initialized on this machine.
    const mayBeOtherData = copy !== undefined && copy.id !== row.id;
    return {
      ...(mayBeOtherData ? endBackupSeries(row) : row),
      binding,
      ...(wasUsed && { data: "required" }),
      ...(copies.length > 0 && { staleCopies: copies }),
    };
  }

  followStaleCopies(row: VolumeRow): VolumeRow {
    const { nodeLoads, volumes } = this.#state;
    const follow = (copy: StaleVolumeCopy): StaleVolumeCopy => {
      if (nodeLoads.host(copy.nodeId) !== undefined) return copy;
      const node = this.#byAgent.get(copy.agentId) ?? this.#byHostname.get(copy.hostname);
      const hasCopy = node && volumes.inventories.get(node.id, getVolumeLocalName(row));
      return hasCopy && node.id !== row.binding?.nodeId
        ? { ...copy, ...toVolumeNodeRef(node.id, node) }
        : copy;
    };
    const followed = row.staleCopies?.map(follow) ?? [];
    if (followed.every((copy, at) => copy === row.staleCopies?.[at])) return row;
    // A restore can bring back an entry for the node that a host was before.
    const byNode = new Map(followed.map((copy) => [copy.nodeId, copy]));
    return { ...row, staleCopies: [...byNode.values()] };
  }

  #findHolder(row: VolumeRow, old: VolumeNodeRef): NodeRow | undefined {
    const { volumes, nodeLoads } = this.#state;
    const isSilent = [...volumes.inventories.unreported].some(
      ({ status }) => status.state !== "down",
    );
    if (isSilent) return undefined;
    const { generation = 0 } = row;
    const [copy, ...others] = volumes.inventories
      .list("id", row.id)
      .filter(({ volume }) => (volume.generation ?? 0) >= generation);
    if (copy === undefined) return this.#byHostname.get(old.hostname);
    return others.length === 0 ? nodeLoads.host(copy.nodeId)?.node : undefined;
  }
}
