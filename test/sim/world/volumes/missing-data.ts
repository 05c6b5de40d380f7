import { VOLUME_RECORD_LOG_VERSION } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { World } from "../interfaces.ts";
import { type DataLedger, type DataSet, readVariable } from "./ledger.ts";
import type { WorkloadOwner } from "./owner.ts";

/** How long a leader may take to act on the reports of a task and its volume. */
const NOTICE_MS = 3000;

interface Sighting {
  readonly leader: unknown;
  readonly sinceMs: number;
  readonly revision: number;
  confirmedMs?: number;
}

/**
 * Decides whether a task must wait for data that a prune has deleted. With an older server, the
 * cluster can wait only for a volume that it has seen in use, and has not forgotten in a restore.
 */
export class MissingDataPolicy {
  readonly #world: World;
  readonly #ledger: DataLedger;
  readonly #owners: readonly WorkloadOwner[];
  readonly #sightings = new WeakMap<DataSet["volume"], Sighting>();
  #upgradedMs: number | undefined;

  constructor(world: World, ledger: DataLedger, owners: readonly WorkloadOwner[]) {
    this.#world = world;
    this.#ledger = ledger;
    this.#owners = owners;
    if (world.plan.oldLogVersion === undefined) this.#upgradedMs = 0;
  }

  /** Notes the volumes that the leader sees in use. Call this several times a second. */
  observe(view: WorkloadStateView | undefined): void {
    const { now } = this.#world.scheduler;
    const leader = this.#world.leader()?.run;
    const version = this.#world.leader()?.server?.state.clusterVersion ?? 0;
    if (version >= VOLUME_RECORD_LOG_VERSION) this.#upgradedMs ??= now;
    for (const { writer, volume } of this.#ledger.dataSets.values()) {
      const sighting = this.#sightings.get(volume);
      if (sighting?.confirmedMs !== undefined) continue;
      const task = view?.tasks.get(writer.taskId ?? "");
      const reported = view?.nodes.get(task?.nodeId ?? "")?.inventory?.volumes;
      const isRunning = task?.status.state === "running" && task.desiredState === "running";
      const revision = Number(readVariable(writer, "REVISION"));
      if (!isRunning || !reported?.some(({ localName }) => localName === volume.name))
        this.#sightings.delete(volume);
      else if (sighting === undefined || sighting.leader !== leader)
        this.#sightings.set(volume, { leader, sinceMs: now, revision });
      else if (now - sighting.sinceMs >= NOTICE_MS) sighting.confirmedMs = now;
    }
  }

  mustWait(data: DataSet): boolean {
    const owner = this.#owners.find((one) => one.workload.name === data.workload);
    const isUpgraded = this.#upgradedMs !== undefined && this.#upgradedMs <= data.startedMs;
    const revision = isUpgraded ? data.revision : this.#findKnownRevision(data);
    if (owner === undefined || revision === undefined) return false;
    const { waitsForData } = owner.workload;
    if (waitsForData === "never") return false;
    return waitsForData === "always" || owner.removedRevision < revision;
  }

  /** Returns the revision that an older cluster has seen with the data, unless it has forgotten. */
  #findKnownRevision({ volume }: DataSet): number | undefined {
    const { confirmedMs, revision } = this.#sightings.get(volume) ?? {};
    if (confirmedMs === undefined) return undefined;
    const isForgotten = this.#world.restores.some(
      ({ snapshot, toMs, outcome }) =>
        snapshot.fromMs < confirmedMs && (toMs > confirmedMs - NOTICE_MS || outcome === "unknown"),
    );
    return isForgotten ? undefined : revision;
  }
}
