import { join } from "node:path";
import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import { ignoreNotFound, KvorumError } from "../../lib/util/errors.ts";
import { explain } from "../../model/index.ts";
import type { Destination } from "./destination/interfaces.ts";
import { getForeignNotePrefix } from "./foreign-writers.ts";
import { DIVERGED_PREFIX, parseBackupName } from "./names.ts";
import { type EpochListing, listBackups, readObject } from "./objects.ts";
import type { BackupOptions } from "./options.ts";

/** The file in the data directory that holds the record, with one field on each line. */
const RECORD_FILE = "backup-destination";
const FAILURE_SOURCE = "lost";

/** The state of the destination when this server last checked it. */
interface DestinationRecord {
  /** The marker's content, which identifies a directory. Empty for a bucket. */
  readonly markerId: string;
  /** The name of the newest snapshot, or an empty string. */
  readonly snapshot: string;
}

/** Makes the servers accept the destination as it is. */
export async function initializeDestination(
  destination: Destination,
  datacenter: string,
  markerId: string,
): Promise<void> {
  if (destination.canBeUnmounted)
    await destination.put(getMarkerName(datacenter), [Buffer.from(markerId)]);
  await destination.delete(getLossNoteName(datacenter));
  for (const name of await destination.list())
    if (name.startsWith(getForeignNotePrefix(datacenter))) await destination.delete(name);
}

/**
 * Rejects with code `not-found` if a directory lacks its marker. Call it for a directory without
 * backups, because nothing else tells a new one from the mount point of a missing share.
 */
export async function requireMarker(destination: Destination, datacenter: string): Promise<void> {
  if (!destination.canBeUnmounted) return;
  if ((await readObject(destination, getMarkerName(datacenter))) !== undefined) return;
  throw new KvorumError(
    "not-found",
    `"${destination.location}" has neither backups nor a marker. If it is on a share, mount that. ` +
      "If it is new, run `kvorum backup init --directory` on this server",
  );
}

/** Refuses a share that is not mounted, and reports lost snapshots. See README.md. */
export class DestinationGuard {
  readonly #options: BackupOptions;
  #record: DestinationRecord | undefined;

  /** Returns the marker's ID. Rejects if a directory has neither a marker nor backups. */
  readonly requireMounted: () => Promise<string> = coalesceConcurrentCalls(() =>
    this.#checkMounted(),
  );

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  /**
   * Records the newest snapshot. Reports a problem if the destination has neither the previously
   * recorded snapshot nor a later one.
   */
  async checkSnapshots(markerId: string, listing: EpochListing): Promise<void> {
    const { destination, datacenter, failures, isLeader, platform } = this.#options;
    const isAccepted = markerId !== "" && markerId !== this.#record?.markerId;
    const isLost = !isAccepted && isSnapshotLost(this.#record?.snapshot ?? "", listing);
    const noteName = getLossNoteName(datacenter);
    const { location } = destination;
    if (isLeader() && (isLost || listing.names.includes(noteName)))
      failures.set(FAILURE_SOURCE, explain("backup-lost", { text: location }));
    else failures.delete(FAILURE_SOURCE);
    if (isLost) {
      // A follower keeps its record, and reports the loss if it becomes the leader.
      if (!isLeader()) return;
      platform.log.logger.named("backup").error("Earlier backups have disappeared", { location });
      await destination.put(noteName, []);
    }
    await this.#saveRecord({ markerId, snapshot: listing.snapshots.at(-1)?.name ?? "" });
  }

  async #checkMounted(): Promise<string> {
    const { destination, datacenter } = this.#options;
    this.#record ??= await this.#loadRecord();
    if (!destination.canBeUnmounted) return "";
    const marker = await readObject(destination, getMarkerName(datacenter));
    if (marker === undefined) await this.#refuseEmptyDirectory();
    // A marker that an operator has created by hand has no ID.
    const markerId = marker?.toString().trim() || (await this.#writeMarker());
    if (this.#record === undefined) await this.#saveRecord({ markerId, snapshot: "" });
    return markerId;
  }

  async #refuseEmptyDirectory(): Promise<void> {
    const { destination, datacenter, isNewCluster } = this.#options;
    if (isNewCluster && this.#record === undefined) return;
    const backups = (await listBackups(destination).catch(ignoreNotFound)) ?? [];
    if (backups.length === 0) await requireMarker(destination, datacenter);
  }

  /** Writes a marker without accepting any loss, and returns its ID. */
  async #writeMarker(): Promise<string> {
    const { destination, datacenter, serverId } = this.#options;
    const name = getMarkerName(datacenter);
    const markerId = this.#record?.markerId || serverId;
    await destination.put(name, [Buffer.from(markerId)]).catch(async (error: unknown) => {
      // Another server may have created it at the same moment.
      if ((await readObject(destination, name)) === undefined) throw error;
    });
    await this.#saveRecord({ markerId, snapshot: this.#record?.snapshot ?? "" });
    return markerId;
  }

  /** Returns `undefined` if this server has not used the configured location before. */
  async #loadRecord(): Promise<DestinationRecord | undefined> {
    const { platform, dataDir, destination } = this.#options;
    if (dataDir === "") return undefined;
    const content = await platform.files.read(join(dataDir, RECORD_FILE));
    const [location, snapshot = "", markerId = ""] = content?.toString().split("\n") ?? [];
    // A stored record may have a slash after a bucket's location.
    const isSame = location === destination.location || location === `${destination.location}/`;
    return isSame ? { markerId, snapshot } : undefined;
  }

  async #saveRecord({ markerId, snapshot }: DestinationRecord): Promise<void> {
    const { platform, dataDir, destination } = this.#options;
    if (markerId === this.#record?.markerId && snapshot === this.#record.snapshot) return;
    const content = Buffer.from(`${destination.location}\n${snapshot}\n${markerId}\n`);
    if (dataDir !== "") await platform.files.replace(join(dataDir, RECORD_FILE), content);
    this.#record = { markerId, snapshot };
  }
}

function isSnapshotLost(name: string, { epoch, names, snapshots }: EpochListing): boolean {
  const known = parseBackupName(name);
  // The operator may delete the backups of other epochs. A diverged backup is reported separately.
  if (known?.epoch !== epoch || names.some((one) => one.startsWith(DIVERGED_PREFIX))) return false;
  return !snapshots.some(({ index, savedAt }) => index >= known.index || savedAt >= known.savedAt);
}

/** The name starts with a dot, so that scripts that list or move the backups do not match it. */
function getMarkerName(datacenter: string): string {
  return `.kvorum-${datacenter}.marker`;
}

function getLossNoteName(datacenter: string): string {
  return `.kvorum-${datacenter}.lost`;
}
