import type { Level } from "level";
import type { Logger } from "../../lib/platform/index.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import type { SnapshotMeta } from "../raft/index.ts";
import type { SyncedMark } from "./synced-mark.ts";

/** Encrypts records for their place and decrypts them: `DataKeys`. */
export interface RecordCipher {
  /** The number of the key that new records get; 0: none. */
  readonly current: number;
  seal(place: string, bytes: Buffer): Buffer;
  open(place: string, bytes: Buffer): Buffer | undefined;
}

export type LogDatabase = Level<Buffer, Buffer>;

export interface LevelLogOptions {
  readonly database: LogDatabase;
  readonly folder: string;
  readonly mark: SyncedMark;
  /** What the mark said when it was opened. */
  readonly markedSequence: number | undefined;
  /** The whole snapshots on this disk, the newest first. */
  readonly snapshots: readonly SnapshotMeta[];
  readonly logger: Logger;
  readonly cipher: RecordCipher;
  /** Finds out which file is to blame when something is wrong. */
  readonly blame: (fault: string, cause?: unknown) => Promise<KvorumError>;
  /** Called after the log was cut, and after space was given back. */
  readonly onSpaceChanged: () => Promise<void>;
}
