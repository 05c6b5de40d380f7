import type { Clock, Logger } from "../../lib/platform/index.ts";
import { formatMebibytes } from "../../lib/util/byte-size.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftConfigurationServer, RaftCore, RaftMessage } from "./core/index.ts";
import type { RaftDiskSpace, RaftStorage } from "./interfaces.ts";
import {
  LOG_BYTES_PER_SPACE_CHECK,
  MIN_RECLAIMED_BYTES,
  MIN_RECLAIMED_RATIO,
  QUIET_LOG_BYTES,
  SPACE_CHECK_INTERVAL_MS,
} from "./limits.ts";
import type { RaftMetrics } from "./metrics.ts";
import type { Snapshotter } from "./snapshotter.ts";

/**
 * How short of disk space a server is. Each level includes the measures of the previous one.
 *
 * - `tight`: the next snapshot soon would not fit, so the log is compacted early
 * - `low`: the next snapshot does not fit, so writes that add data are refused
 * - `full`: the log's reserve is nearly used up, so nothing is appended
 */
type DiskLevel = "ample" | "tight" | "low" | "full";

export interface SpaceManagerOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: RaftMetrics;
  readonly core: RaftCore;
  readonly storage: RaftStorage;
  readonly snapshotter: Snapshotter;
  readonly maxLogBytes: number;
  /** Shortens the trailing log. */
  readonly trimLog: () => void;
  readonly transferLeadership: (to: NodeId) => void;
}

/**
 * Keeps the log and the snapshots within the memory and the disk. It frees the space of deleted
 * data, compacts the log early when space is short, and decides when writes must wait or fail.
 */
export class SpaceManager {
  readonly #options: SpaceManagerOptions;
  /** The peers with a low disk, according to their heartbeat responses or the leader's heartbeat. */
  readonly #lowPeers = new Set<NodeId>();
  #space: RaftDiskSpace | undefined;
  #level: DiskLevel = "ample";
  #measuring: Promise<void> | undefined;
  /** The log's `appendedBytes` at the last measurement and at the last periodic check. */
  #appendedAtMeasurement = 0;
  #appendedAtCheck = 0;
  #nextCheckAt: number;
  /** Whether to trim the log when the running snapshot is stored. */
  #isTrimDue = false;
  /** Whether the last periodic check found a reason to transfer leadership. */
  #shouldYield = false;
  #stopped = false;

  constructor(options: SpaceManagerOptions) {
    this.#options = options;
    this.#nextCheckAt = options.clock.now() + SPACE_CHECK_INTERVAL_MS;
    this.#measure();
  }

  /** Whether this server's disk lacks room for the next snapshot. */
  get isDiskLow(): boolean {
    return this.#level === "low" || this.#level === "full";
  }

  /** Whether appends must wait for the running snapshot, because the log is at its size limit. */
  get isLogFull(): boolean {
    const { core, snapshotter, maxLogBytes } = this.#options;
    return core.logBytes > maxLogBytes && snapshotter.isRunning;
  }

  /** Whether the log must be compacted as soon as possible. */
  get isUrgent(): boolean {
    return this.#level !== "ample" || this.#options.core.logBytes > this.#options.maxLogBytes;
  }

  /** Runs the periodic checks when they are due. */
  tick(now: number): void {
    // A server that is short of space measures often, so that writes resume promptly.
    if (this.isDiskLow) this.#measure();
    if (now < this.#nextCheckAt) return;
    const { appendedBytes } = this.#options.core;
    const isQuiet = appendedBytes - this.#appendedAtCheck < QUIET_LOG_BYTES;
    this.#nextCheckAt = now + SPACE_CHECK_INTERVAL_MS;
    this.#appendedAtCheck = appendedBytes;
    this.#measure();
    this.#handOverIfLow();
    const liveBytes = this.#options.snapshotter.expectedBytes;
    if (isQuiet) this.#reclaim(Math.max(MIN_RECLAIMED_BYTES, liveBytes * MIN_RECLAIMED_RATIO));
  }

  /** Checks the limits after a write to the log. */
  persisted(): void {
    const { core, snapshotter, maxLogBytes } = this.#options;
    if (core.appendedBytes - this.#appendedAtMeasurement >= LOG_BYTES_PER_SPACE_CHECK)
      this.#measure();
    if (core.logBytes > maxLogBytes) snapshotter.start();
  }

  snapshotFinished(): void {
    if (this.#isTrimDue || this.#level !== "ample") this.#options.trimLog();
    this.#isTrimDue = false;
  }

  /** Adds what this server knows about low disks to a heartbeat or its response. */
  annotate(message: RaftMessage): RaftMessage {
    if (message.kind === "heartbeat-ok" && this.isDiskLow) return { ...message, lowDisk: true };
    if (message.kind === "heartbeat" && (this.isDiskLow || this.#lowPeers.size > 0))
      return { ...message, lowDisks: this.listLowDisks() };
    return message;
  }

  /** Implements `RaftNode.listLowDisks`. */
  listLowDisks(): readonly NodeId[] {
    const { id: self, core } = this.#options;
    return core.configuration.servers
      .map(({ id }) => id)
      .filter((id) => (id === self ? this.isDiskLow : this.#lowPeers.has(id)));
  }

  /**
   * Notes what a received message says about low disks. Returns false for an append that
   * this server has no room for. The leader treats it as lost, and sends it again.
   */
  admit(from: NodeId, message: RaftMessage): boolean {
    if (message.kind === "append" && (this.#level === "full" || this.isLogFull))
      return message.entries.every(({ kind }) => kind !== "command");
    if (message.kind === "heartbeat") {
      if (this.#lowPeers.size > 0) this.#lowPeers.clear();
      for (const id of message.lowDisks ?? []) if (id !== this.#options.id) this.#lowPeers.add(id);
    } else if (message.kind === "heartbeat-ok") {
      if (message.lowDisk === true) this.#lowPeers.add(from);
      else this.#lowPeers.delete(from);
    }
    return true;
  }

  /** Returns the error for a proposal if appending it could fill the disk and stop the server. */
  getRejection(): KvorumError | undefined {
    if (this.#level !== "full") return undefined;
    const free = formatMebibytes(this.#space?.freeBytes ?? 0);
    return new KvorumError(
      "disk",
      `Cannot write: the leader's disk has only ${free} free. Free disk space or enlarge the disk`,
    );
  }

  /** Implements `RaftNode.getDiskShortage`. */
  getShortage(): string | undefined {
    if (this.#space !== undefined && this.isDiskLow) {
      const available = formatMebibytes(this.#space.availableBytes);
      const snapshot = formatMebibytes(this.#options.snapshotter.expectedBytes);
      const reserve = formatMebibytes(getLogRoomBytes(this.#space));
      return `the leader has ${available} available, and needs ${snapshot} for a snapshot and ${reserve} for the Raft log. Delete data, free disk space or enlarge the disk`;
    }
    if (this.#lowPeers.size === 0 || this.#options.core.role !== "leader") return undefined;
    if (this.#hasQuorumWithSpace()) return undefined;
    const voters = this.#options.core.configuration.servers.filter(isVoter);
    const low = voters.filter(({ id }) => this.#lowPeers.has(id));
    if (low.length === 0) return undefined;
    return `the disks of ${low.map(({ name }) => name).join(", ")} have no room for a snapshot. Delete data, free disk space or enlarge the disks`;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#measuring;
  }

  /** Returns whether the voters that replicate and have disk space form a quorum. */
  #hasQuorumWithSpace(): boolean {
    const voters = this.#options.core.configuration.servers.filter(isVoter);
    return this.#listPeersWithSpace().length + (this.isDiskLow ? 0 : 1) > voters.length / 2;
  }

  #listPeersWithSpace(): readonly NodeId[] {
    const { peers, configuration } = this.#options.core;
    const voters = configuration.servers.filter(isVoter).map(({ id }) => id);
    return peers
      .filter(({ id, state }) => state === "replicate" && !this.#lowPeers.has(id))
      .map(({ id }) => id)
      .filter((id) => voters.includes(id));
  }

  /**
   * Transfers leadership if this leader is short of disk space and a quorum of other servers is
   * not. Waits for two periodic checks, because servers with equal disks run short together.
   */
  #handOverIfLow(): void {
    const { core, transferLeadership, log } = this.#options;
    const shouldYield = this.isDiskLow && core.role === "leader" && this.#hasQuorumWithSpace();
    const [successor] = shouldYield && this.#shouldYield ? this.#listPeersWithSpace() : [];
    this.#shouldYield = shouldYield;
    if (successor === undefined) return;
    log.warn("Transferring leadership because the disk is short of space", { to: successor });
    transferLeadership(successor);
  }

  /** Compacts the log, after a new snapshot if necessary, if that frees at least `minBytes`. */
  #reclaim(minBytes: number): void {
    const { core, snapshotter, trimLog } = this.#options;
    const { expectedBytes } = snapshotter;
    if (core.snapshotBytes + core.logBytes - expectedBytes < minBytes) return;
    trimLog();
    if (snapshotter.replacedBytes - expectedBytes < minBytes / 2) return;
    this.#isTrimDue = true;
    snapshotter.start();
  }

  #measure(): void {
    const { core, storage } = this.#options;
    if (this.#measuring !== undefined || this.#stopped) return;
    this.#appendedAtMeasurement = core.appendedBytes;
    this.#measuring = storage.measureSpace?.().then((space) => {
      this.#measuring = undefined;
      if (!this.#stopped) this.#update(space);
    });
  }

  #update(space: RaftDiskSpace | undefined): void {
    const { core, snapshotter, metrics, log, trimLog } = this.#options;
    const { expectedBytes } = snapshotter;
    const wasLow = this.isDiskLow;
    this.#space = space;
    this.#level = space === undefined ? "ample" : getDiskLevel(space, expectedBytes, wasLow);
    metrics.diskLow.set(this.isDiskLow ? 1 : 0);
    if (space === undefined) return;
    const neededBytes = expectedBytes + getLogRoomBytes(space);
    metrics.diskAvailable.set(space.availableBytes);
    metrics.diskNeeded.set(neededBytes);
    if (wasLow !== this.isDiskLow) {
      const figures = { available_bytes: space.availableBytes, needed_bytes: neededBytes };
      if (wasLow) log.info("The disk has room for a snapshot again", figures);
      else
        log.warn(
          "The disk has no room for the next snapshot; delete data, free disk space or enlarge the disk",
          figures,
        );
    }
    if (this.#level === "ample" || snapshotter.isRunning) return;
    trimLog();
    // A snapshot replaces the log and the part of the previous snapshot that has been deleted.
    const gainBytes = core.logBytes + Math.max(0, core.snapshotBytes - expectedBytes);
    if (gainBytes >= Math.max(space.reserveBytes / 8, expectedBytes / 64)) snapshotter.start();
  }
}

function getDiskLevel(space: RaftDiskSpace, snapshotBytes: number, wasLow: boolean): DiskLevel {
  const { freeBytes, availableBytes, reserveBytes } = space;
  if (freeBytes < reserveBytes / 8) return "full";
  const spareBytes = availableBytes - snapshotBytes - getLogRoomBytes(space);
  // A low disk needs some spare room to recover, so that the level does not flap.
  if (spareBytes < (wasLow ? reserveBytes / 16 : 0)) return "low";
  // The margin is for the entries that arrive while the snapshot is being written.
  return spareBytes < reserveBytes + snapshotBytes / 4 ? "tight" : "ample";
}

/** Returns the space that the log needs to grow and to be rewritten. */
function getLogRoomBytes({ reserveBytes, compactionBytes = 0 }: RaftDiskSpace): number {
  return reserveBytes + compactionBytes;
}

function isVoter({ suffrage }: RaftConfigurationServer): boolean {
  return suffrage === "voter";
}
