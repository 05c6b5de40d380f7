import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { LogIndex, NodeId } from "../../lib/util/ids.ts";
import type { HardState, PersistEffect, RaftLogEntry, RaftMessage } from "./core/index.ts";
import type { RaftLog } from "./interfaces.ts";
import { MAX_WRITE_BATCH_BYTES } from "./limits.ts";

interface Write {
  readonly kind: "write";
  sequence: number;
  hardState: HardState | undefined;
  commitIndex: number;
  truncateFrom: LogIndex | undefined;
  entries: readonly RaftLogEntry[];
  /** Whether the queue owns `entries` and may mutate it. */
  own: boolean;
  /** Bytes of the commands that were merged into this write. */
  bytes: number;
}
type Job = Write | { readonly kind: "maintenance"; readonly run: () => Promise<void> };

export interface LogWriteQueueOptions {
  readonly log: RaftLog;
  readonly clock: Clock;
  readonly release: (to: NodeId, message: RaftMessage) => void;
  readonly persisted: (sequence: number, tookMs: number, entries: number) => void;
  /** Called after each write or compaction, because proposals wait while either is in progress. */
  readonly finished: () => void;
  /** Called once on a write error. Nothing is written or sent afterward. */
  readonly failed: (error: unknown) => void;
  /** Called when another callback in these options throws. Such an exception indicates a bug. */
  readonly onBug: (error: unknown) => void;
}

/**
 * Serializes log writes with group commit. Requests that arrive in the same tick, or while a write
 * is in progress, share one fsync. Outgoing messages that depend on a write are delayed until it
 * completes.
 */
export class LogWriteQueue {
  readonly #options: LogWriteQueueOptions;
  readonly #jobs: Job[] = [];
  #held: { readonly after: number; readonly to: NodeId; readonly message: RaftMessage }[] = [];
  #requestedSequence = 0;
  #persistedSequence = 0;
  /** The commit index of the last requested write, if there was one. */
  #commitIndex: number | undefined;
  #startedAt: MonotonicMs | undefined;
  #pumping: Promise<void> | undefined;
  #state: "open" | "failed" | "closed" = "open";

  constructor(options: LogWriteQueueOptions) {
    this.#options = options;
  }

  /** Start time of the write or compaction batch in progress. */
  get startedAt(): MonotonicMs | undefined {
    return this.#startedAt;
  }

  /**
   * Queues a write. The write is merged with the previous queued write unless a compaction is
   * queued between the two, or the previous write is already large.
   */
  persist(effect: PersistEffect, commitIndex: number): void {
    this.#commitIndex = commitIndex;
    this.#requestedSequence = effect.sequence;
    const last = this.#jobs[this.#jobs.length - 1];
    let bytes = 0;
    for (const entry of effect.entries) if (entry.kind === "command") bytes += entry.data.length;
    if (last?.kind === "write" && last.bytes < MAX_WRITE_BATCH_BYTES) {
      merge(last, effect);
      last.bytes += bytes;
      last.commitIndex = commitIndex;
    } else {
      const { sequence, hardState, truncateFrom, entries } = effect;
      this.#jobs.push({
        kind: "write",
        sequence,
        hardState,
        commitIndex,
        truncateFrom,
        entries,
        own: false,
        bytes,
      });
    }
    this.#kick();
  }

  compact(upTo: LogIndex): void {
    const { clock, log } = this.#options;
    // Time each batch separately, because a disk that completes them is not stalled.
    const restartTiming = (): void => {
      this.#startedAt = clock.now();
    };
    this.enqueue(() => log.compact(upTo, restartTiming));
  }

  /** Runs `run` after the writes that are queued now. If it rejects, the queue fails. */
  enqueue(run: () => Promise<void>): void {
    this.#jobs.push({ kind: "maintenance", run });
    this.#kick();
  }

  /** Sends a message once all requested writes are on disk. */
  sendPersisted(to: NodeId, message: RaftMessage): void {
    if (this.#state !== "open") return;
    if (this.#persistedSequence === this.#requestedSequence) this.#options.release(to, message);
    else this.#held.push({ after: this.#requestedSequence, to, message });
  }

  /**
   * Stops accepting work and waits for the queued writes to finish. The writes cannot be dropped,
   * because an entry may be committed by other servers and applied here before it reaches the local
   * disk. A last write stores the commit index, if it has advanced.
   */
  async close(commitIndex: number): Promise<void> {
    if (commitIndex > (this.#commitIndex ?? commitIndex)) {
      const batch = { hardState: undefined, commitIndex, truncateFrom: undefined, entries: [] };
      if (this.#state === "open") this.enqueue(() => this.#options.log.write(batch));
    }
    if (this.#state === "open") this.#state = "closed";
    this.#held = [];
    await this.#pumping;
  }

  #kick(): void {
    if (this.#pumping !== undefined || this.#state !== "open") return;
    // Defer to a microtask so that all requests in this tick share one write.
    this.#pumping = Promise.resolve()
      .then(() => this.#pump())
      .catch((error: unknown) => this.#options.onBug(error))
      .finally(() => {
        this.#pumping = undefined;
        if (this.#jobs.length > 0) this.#kick();
      });
  }

  async #pump(): Promise<void> {
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) {
      const { clock, log } = this.#options;
      const begun = clock.now();
      this.#startedAt = begun;
      try {
        await (job.kind === "write" ? log.write(job) : job.run());
      } catch (error) {
        this.#fail(error);
        return;
      } finally {
        this.#startedAt = undefined;
      }
      if (this.#state !== "open") continue;
      if (job.kind === "write") this.#onWritten(job, clock.now() - begun);
      this.#options.finished();
    }
  }

  #onWritten(job: Write, tookMs: number): void {
    this.#persistedSequence = job.sequence;
    if (this.#held.length > 0) {
      const held = this.#held;
      this.#held = [];
      for (const each of held) {
        if (each.after <= job.sequence) this.#options.release(each.to, each.message);
        else this.#held.push(each);
      }
    }
    this.#options.persisted(job.sequence, tookMs, job.entries.length);
  }

  #fail(error: unknown): void {
    this.#jobs.length = 0;
    this.#held = [];
    if (this.#state !== "open") return;
    this.#state = "failed";
    this.#options.failed(error instanceof Error ? error : new Error(getErrorMessage(error)));
  }
}

/**
 * Merges a new write into a queued write. Queued entries that the new write truncates are dropped.
 */
function merge(write: Write, later: PersistEffect): void {
  write.sequence = later.sequence;
  write.hardState = later.hardState ?? write.hardState;
  const { truncateFrom } = later;
  const first = write.entries[0]?.index;
  if (truncateFrom !== undefined) {
    if (first === undefined || truncateFrom <= first) {
      write.truncateFrom =
        write.truncateFrom === undefined || truncateFrom < write.truncateFrom
          ? truncateFrom
          : write.truncateFrom;
      write.entries = [];
      write.own = false;
    } else {
      write.entries = write.entries.slice(0, truncateFrom - first);
      write.own = true;
    }
  }
  if (later.entries.length === 0) return;
  if (write.entries.length === 0) {
    write.entries = later.entries;
    write.own = false;
    return;
  }
  const entries = write.own ? (write.entries as RaftLogEntry[]) : [...write.entries];
  for (const entry of later.entries) entries.push(entry);
  write.entries = entries;
  write.own = true;
}
