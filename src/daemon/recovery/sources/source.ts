// Every index in these types is an index of the Raft log, not of the state.

import type { LogPosition, RaftConfiguration } from "../../../cluster/raft/index.ts";
import type { EntryRecord, IntactData, SnapshotContent } from "../../../cluster/storage/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { FrameContent, FrameRange } from "../../backup/index.ts";

/** What a running server does with its current files. */
export type ServerCondition = "leader" | "intact" | "mismatch" | "unused";

/** The description of a source, which one server can send to another. */
export interface SourceSummary {
  /** The name that `-keep` accepts. */
  readonly name: string;
  readonly kind: "server" | "directory" | "set-aside" | "backup" | "snapshot";
  /** The log's epoch, or `undefined` if it is unreadable. */
  readonly epoch: string | undefined;
  readonly configuration: RaftConfiguration | undefined;
  /** The last readable command or snapshot. A backup has no terms, so its term is 0. */
  readonly end: LogPosition;
  /** The Unix time of the last command in milliseconds, or 0 if it is unknown. */
  readonly lastWriteMs: number;
  readonly damage: readonly string[];
  /** Whether it has committed writes that a leader of its epoch has contradicted. */
  readonly hasDiverged?: boolean;
  /** Set for a source that has a Raft log. */
  readonly log?: LogSummary | undefined;
  /** Set for the current files of a running server. */
  readonly condition?: ServerCondition | undefined;
  /** The leader with which a running server is in contact. */
  readonly leaderId?: string | undefined;
}

interface LogSummary extends Pick<IntactData, "nodeId" | "head" | "isEndKnown"> {
  /** The last readable entry of any kind, by which an election would rank this log. */
  readonly last: LogPosition;
  /** The hash of the command at `end`, unless a snapshot has replaced it. */
  readonly endHash: number | undefined;
  /** The log version of the directory's format. */
  readonly version?: number | undefined;
  /** The newest epoch that the server has seen. */
  readonly newestEpoch: string | undefined;
}

export interface Source extends SourceSummary {
  readonly snapshots: readonly SourceSnapshot[];
  /** For a backup, the ID in the names of its objects. */
  readonly stateEpoch?: string;
  /** Reads the log in batches, so that the caller can drop the entries that it already has. */
  readRecords?(): AsyncIterable<readonly EntryRecord[]>;
  /** Lists the objects of a continuous backup that can have commands after `index`. */
  listLogs?(index: number): readonly BackupLog[];
}

export interface SnapshotSummary extends LogPosition {
  readonly path: string;
  readonly termEnds: readonly LogPosition[];
  /** Whether a recovery wrote this snapshot, so that no earlier entry leads up to it. */
  readonly startsEpoch?: boolean;
  readonly contentId?: string | undefined;
  /** Why the content may be wrong, even if no block is damaged. */
  readonly doubt?: string | undefined;
  /** The time at which the backup of this snapshot began. */
  readonly savedAtMs?: number;
}

export interface SourceSnapshot extends SnapshotSummary {
  read(): Promise<SourceSnapshotContent>;
}

export interface SourceSnapshotContent extends SnapshotContent {
  /** Why a backup is unreadable. */
  readonly error?: string;
  /** A time at or after the last command of a backup. */
  readonly timeMs?: number;
  /** The term of the leader that saved a backup. Later commands have at least this term. */
  readonly leaderTerm?: number;
  /** Whether the snapshot comes from a salvage that lacked some earlier writes. */
  readonly hasGaps?: boolean | undefined;
}

interface BackupLog {
  /** The index before the object's first command. */
  readonly after: number;
  read(): Promise<readonly BackupFrame[]>;
}

export interface BackupFrame extends FrameRange {
  decode(): Promise<FrameContent>;
}

/** A server or a location that could not be examined. */
export interface UnseenSource {
  readonly name: string;
  readonly reason: string;
  /** Whether the data probably becomes readable once the operator has fixed the cause. */
  readonly isWithinReach: boolean;
}

export interface Survey {
  readonly sources: readonly Source[];
  readonly unseen: readonly UnseenSource[];
}

export function joinSurveys(surveys: readonly Survey[]): Survey {
  return {
    sources: surveys.flatMap(({ sources }) => sources),
    unseen: surveys.flatMap(({ unseen }) => unseen),
  };
}

/** Returns the survey of a source that failed with an operational error. Rethrows other errors. */
export function describeUnseen(name: string, error: unknown, isWithinReach: boolean): Survey {
  if (!(error instanceof KvorumError)) throw error;
  return { sources: [], unseen: [{ name, reason: error.message, isWithinReach }] };
}
