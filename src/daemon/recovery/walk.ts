// Visits the commands that follow a snapshot, from the backups and the merged log.
import {
  extendTermEnds,
  type LogExtent,
  type LogPosition,
  type RaftLogEntry,
} from "../../cluster/raft/index.ts";
import type { MergedLog } from "../../cluster/storage/index.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import { extendLogHash, readStamp } from "../../server/state/index.ts";
import { ForkError } from "./fork-error.ts";
import type { BackupFrame, Source } from "./sources/source.ts";

const ENTRIES_PER_PAUSE = 500;

/** The last index of the log or the last time to include. Without either, everything is included. */
export interface StopPoint {
  readonly index?: number | undefined;
  readonly timeMs?: number | undefined;
}

export function isAfter(point: StopPoint, index: number, timeMs: number): boolean {
  return index > (point.index ?? index) || timeMs > (point.timeMs ?? timeMs);
}

export interface WalkStart extends LogPosition {
  readonly source: Source | undefined;
  readonly termEnds: readonly LogPosition[];
  readonly timeMs: number;
  readonly logHash: number | undefined;
  readonly leaderTerm: number;
}

export interface WalkOptions {
  readonly sources: readonly Source[];
  readonly log: MergedLog;
  readonly at: StopPoint;
  /** Yields to the event loop. */
  readonly pause: () => Promise<void>;
  readonly apply?: (index: number, data: Uint8Array, followsGap: boolean) => void;
}

/** The entries above `after` and up to `last` are unreadable. */
export interface Gap {
  readonly after: number;
  readonly last: number;
  /** The time of the last command before the gap. */
  readonly timeMs: number;
}

export class Walk {
  /** The last index that was visited, and the time of the last command. */
  index: number;
  timeMs: number;
  commands = 0;
  hasPassedPoint = false;
  readonly gaps: Gap[] = [];
  /** The indexes of entries that a later leader may have replaced. */
  readonly uncertain: number[] = [];
  readonly #options: WalkOptions;
  readonly #start: WalkStart;
  readonly #logSources: readonly Source[];
  /** The entries of the log that have not been visited, in descending order. */
  #unread: RaftLogEntry[];
  #logEnd: number;
  /** The last visited entry of each term, and the last committed index, before any gap. */
  readonly #termEnds = new Map<number, LogPosition>();
  #committedIndex: number;
  #hash: number | undefined;
  /** The sources of the last command. */
  #previous: readonly Source[];
  /** The backed-up commands that a later frame can still overlap. */
  readonly #recent = new Map<
    number,
    { readonly data: Uint8Array | undefined; readonly source: Source }
  >();

  private constructor(start: WalkStart, options: WalkOptions) {
    this.#start = start;
    this.#options = options;
    this.index = start.index;
    this.timeMs = start.timeMs;
    this.#committedIndex = start.index;
    this.#hash = start.logHash;
    this.#previous = start.source === undefined ? [] : [start.source];
    this.#logSources = options.sources.filter(({ log }) => log !== undefined);
    this.#logEnd = options.log.lastIndex;
    this.#unread = [...options.log.entries.values()]
      .filter(({ index }) => index > start.index)
      .sort((a, b) => b.index - a.index);
    if (this.#isLogOlderThan(start.leaderTerm)) this.#dropLog();
  }

  /** Throws `ForkError` if the sources contradict each other. */
  static async run(start: WalkStart, options: WalkOptions): Promise<Walk> {
    const walk = new Walk(start, options);
    for await (const frame of mergeFrames(options.sources, start.index)) {
      await walk.#visitLogUpTo(frame.after);
      walk.#noteGapUpTo(frame.after);
      if (!walk.hasPassedPoint) await walk.#visitFrame(frame);
      if (walk.hasPassedPoint) return walk;
    }
    await walk.#visitLogUpTo(Number.POSITIVE_INFINITY);
    const backupEnds = options.sources.map(({ log, end }) => (log === undefined ? end.index : 0));
    walk.#noteGapUpTo(Math.max(walk.#logEnd, ...backupEnds));
    return walk;
  }

  /** The part of the log that was visited without a gap or an uncertain entry. */
  get extent(): LogExtent {
    return {
      committed: { term: this.#start.term, index: asLogIndex(this.#committedIndex) },
      termEnds: extendTermEnds(this.#start.termEnds, this.#termEnds.values()),
    };
  }

  get isComplete(): boolean {
    return this.gaps.length + this.uncertain.length === 0;
  }

  /** The index up to which nothing is missing. */
  get contiguousIndex(): number {
    return this.gaps[0]?.after ?? this.index;
  }

  async #visitLogUpTo(limit: number): Promise<void> {
    for (
      let entry = this.#unread.at(-1);
      entry && entry.index <= limit;
      entry = this.#unread.at(-1)
    ) {
      this.#noteGapUpTo(entry.index - 1);
      if (!this.#visit(entry.index, getCommand(entry))) return;
      this.#unread.pop();
      this.#previous = this.#logSources;
      if (this.#options.log.uncertain.has(entry.index)) this.uncertain.push(entry.index);
      if (this.isComplete) this.#termEnds.set(entry.term, entry);
      if (entry.index % ENTRIES_PER_PAUSE === 0) await this.#options.pause();
    }
  }

  async #visitFrame({ source, after, last, decode }: SourcedFrame): Promise<void> {
    const { commands, trailer } = await decode();
    const byIndex = new Map(commands.map(({ index, data }) => [index, data]));
    for (const index of this.#recent.keys()) {
      if (index > after) break;
      this.#recent.delete(index);
    }
    for (let index = after + 1; index <= last; index++) {
      const data = byIndex.get(index);
      const copy = this.#recent.get(index);
      if (copy !== undefined && !isSameCommand(copy.data, data))
        throw new ForkError(index, [copy.source], [source]);
      if (index <= this.index) continue;
      if (!this.#visit(index, data)) return;
      this.#recent.set(index, { data, source });
      if (this.isComplete) this.#committedIndex = index;
      this.#compareWithLog(data, source, trailer?.term ?? 0);
      if (index % ENTRIES_PER_PAUSE === 0) await this.#options.pause();
    }
    if (last !== this.index) return;
    this.#hash ??= trailer?.logHash;
    if (trailer !== undefined && trailer.logHash !== this.#hash)
      throw new ForkError(last, this.#previous, [source]);
    this.#previous = [source];
  }

  /** Compares a command from the backup with the log entry at the same index. Throws on a fork. */
  #compareWithLog(data: Uint8Array | undefined, source: Source, leaderTerm: number): void {
    const entry = this.#unread.at(-1);
    if (entry?.index !== this.index) return;
    if (isSameCommand(getCommand(entry), data)) this.#unread.pop();
    else if (this.#isLogOlderThan(leaderTerm)) this.#dropLog();
    else throw new ForkError(entry.index, this.#logSources, [source]);
  }

  #isLogOlderThan(term: number): boolean {
    return (this.#unread[0]?.term ?? term) < term;
  }

  /** Ignores the rest of the log, which a later leader has overwritten. */
  #dropLog(): void {
    this.#unread = [];
    this.#logEnd = 0;
  }

  /** Advances to an entry. Returns false if it is after the stop point. */
  #visit(index: number, data: Uint8Array | undefined): boolean {
    const timeMs = (data && readStamp(data).timeMs) || this.timeMs;
    this.hasPassedPoint ||= isAfter(this.#options.at, index, timeMs);
    if (this.hasPassedPoint) return false;
    this.index = index;
    this.timeMs = timeMs;
    if (data === undefined) return true;
    this.commands++;
    if (this.#hash !== undefined) this.#hash = extendLogHash(this.#hash, data);
    this.#options.apply?.(index, data, this.gaps.length > 0);
    return true;
  }

  #noteGapUpTo(index: number): void {
    const last = Math.min(index, this.#options.at.index ?? index);
    if (this.hasPassedPoint || last <= Math.max(this.index, this.gaps.at(-1)?.last ?? 0)) return;
    this.gaps.push({ after: this.index, last, timeMs: this.timeMs });
    this.#hash = undefined;
  }
}

interface SourcedFrame extends BackupFrame {
  readonly source: Source;
}

/** Yields the frames that end after `index`, by their start. Reads an object only when it is due. */
async function* mergeFrames(
  sources: readonly Source[],
  index: number,
): AsyncGenerator<SourcedFrame> {
  const logs = sources
    .flatMap((source) => (source.listLogs?.(index) ?? []).map((log) => ({ ...log, source })))
    .sort((a, b) => a.after - b.after);
  let pending: SourcedFrame[] = [];
  for (const { after, source, read } of logs) {
    yield* pending.filter((frame) => frame.after < after);
    const frames = (await read()).filter(({ last }) => last > index);
    pending = [
      ...pending.filter((frame) => frame.after >= after),
      ...frames.map((frame) => ({ ...frame, source })),
    ].sort((a, b) => a.after - b.after);
  }
  yield* pending;
}

function getCommand(entry: RaftLogEntry): Uint8Array | undefined {
  return entry.kind === "command" ? entry.data : undefined;
}

function isSameCommand(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0;
}
