import type { RaftNode } from "../../cluster/raft/index.ts";
import { type Command, readCommandType, type StateStore } from "../../server/state/index.ts";
import type { ArchivedCommand, FrameTrailer } from "./frames.ts";
import { FRAME_TARGET_BYTES, MAX_UNARCHIVED_BYTES } from "./limits.ts";

/** The memory that a waiting command uses beside its data. */
const COMMAND_OVERHEAD_BYTES = 128;
/** The commands that even an idle cluster commits. A restored cluster does not need them. */
const PERIODIC_COMMANDS = new Set<Command["type"] | undefined>([
  "coordinates.update",
  "checkpoint",
]);

export interface LogSource {
  readonly raft: Pick<RaftNode, "listAppliedAfter" | "onApplied">;
  readonly state: Pick<StateStore, "epoch" | "lastIndex" | "logHash" | "toLogIndex">;
  /** Returns the index of the last verification that a client has asked for. */
  readonly getRequestedCheckpoint: () => number;
}

/** The commands of one frame. */
export interface CommandBatch {
  readonly after: number;
  last: number;
  readonly commands: ArchivedCommand[];
  sizeBytes: number;
  trailer?: FrameTrailer | undefined;
}

/** Collects the commands of one epoch as they are applied, before Raft can compact them. */
export class LogTail implements Disposable {
  readonly epoch: string;
  readonly #source: LogSource;
  readonly #subscription: Disposable;
  readonly #batches: CommandBatch[] = [];
  #position: number;
  #sizeBytes = 0;
  #hasEnded = false;

  /** `after` is an index of the state's current epoch. */
  constructor(source: LogSource, after: number) {
    this.epoch = source.state.epoch;
    this.#source = source;
    this.#position = after;
    this.#subscription = source.raft.onApplied(() => this.collect());
    this.collect();
  }

  /** Whether no more commands will follow, because the epoch has ended or Raft has dropped them. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether the waiting commands need no upload until a write follows or they fill a frame. */
  get isIdle(): boolean {
    if (this.#batches.length > 1) return false;
    // `backup verify` waits for its checkpoint to reach the backup.
    const requested = this.#source.getRequestedCheckpoint();
    const commands = this.#batches[0]?.commands ?? [];
    return commands.every(
      ({ index, data }) => index !== requested && PERIODIC_COMMANDS.has(readCommandType(data)),
    );
  }

  get waitingBatches(): number {
    return this.#batches.length;
  }

  /** Removes the oldest batches, until they reach `targetBytes` or none is left. */
  dequeue(targetBytes: number): CommandBatch[] {
    let count = 0;
    let sizeBytes = 0;
    for (const batch of this.#batches) {
      if (sizeBytes >= targetBytes) break;
      sizeBytes += batch.sizeBytes;
      count++;
    }
    this.#sizeBytes -= sizeBytes;
    return this.#batches.splice(0, count);
  }

  /** Takes the new entries from Raft. While the buffer is full, they stay in Raft's log. */
  collect(): void {
    if (this.#hasEnded || this.#sizeBytes >= MAX_UNARCHIVED_BYTES) return;
    const { raft, state } = this.#source;
    const entries =
      state.epoch === this.epoch
        ? raft.listAppliedAfter(state.toLogIndex(this.#position))
        : undefined;
    this.#hasEnded = entries === undefined;
    for (const entry of entries ?? []) {
      let batch = this.#batches.at(-1);
      if (batch === undefined || batch.sizeBytes >= FRAME_TARGET_BYTES) {
        if (this.#sizeBytes >= MAX_UNARCHIVED_BYTES) return;
        batch = { after: this.#position, last: this.#position, commands: [], sizeBytes: 0 };
        this.#batches.push(batch);
      }
      batch.last = ++this.#position;
      // The state has the running hash only of its last command.
      const logHash = batch.last >= state.lastIndex ? state.logHash : undefined;
      batch.trailer = logHash === undefined ? undefined : { logHash, term: entry.term };
      if (entry.kind !== "command") continue;
      const sizeBytes = COMMAND_OVERHEAD_BYTES + entry.data.length;
      batch.commands.push({ index: batch.last, data: entry.data });
      batch.sizeBytes += sizeBytes;
      this.#sizeBytes += sizeBytes;
    }
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }
}
