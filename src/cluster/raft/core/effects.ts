import type { ErrorCode } from "../../../lib/util/errors.ts";
import type { LogIndex, NodeId, Term } from "../../../lib/util/ids.ts";
import type { RaftMessage } from "./messages.ts";
import type {
  HardState,
  RaftConfiguration,
  RaftLogEntry,
  RaftRole,
  SnapshotMeta,
} from "./types.ts";

/** An action that the driver must perform, in the order returned. */
export type RaftEffect =
  | PersistEffect
  /**
   * Send a message. With `when: "persisted"`, send it only after all earlier `persist` effects
   * complete (Raft paper, figure 2).
   */
  | {
      readonly kind: "send";
      readonly to: NodeId;
      readonly message: RaftMessage;
      readonly when: "now" | "persisted";
    }
  /** Apply the committed entries up to and including `upTo`. */
  | { readonly kind: "apply"; readonly upTo: LogIndex }
  /** The server's role, term or leader has changed. */
  | {
      readonly kind: "role";
      readonly role: RaftRole;
      readonly term: Term;
      readonly leader: NodeId | undefined;
    }
  /** This configuration is now in effect, whether or not it is committed. */
  | {
      readonly kind: "configuration";
      readonly configuration: RaftConfiguration;
      readonly index: LogIndex;
    }
  /**
   * The request was appended to the log at indexes `first` to `last`. For a no-op membership
   * change, nothing is appended and both fields hold the index of the current configuration.
   */
  | {
      readonly kind: "accepted";
      readonly first: LogIndex;
      readonly last: LogIndex;
      readonly term: Term;
    }
  | { readonly kind: "refused"; readonly code: ErrorCode; readonly reason: string }
  /** The linearizable reads in this batch can be served once `index` is applied. */
  | { readonly kind: "read-ready"; readonly batch: number; readonly index: LogIndex }
  | { readonly kind: "transfer-failed"; readonly to: NodeId; readonly reason: string }
  /**
   * Discard log entries up to and including `upTo`. The driver must not reorder this compaction
   * relative to log writes.
   */
  | { readonly kind: "compact"; readonly upTo: LogIndex }
  /** Read this range of the snapshot and send it in a `snapshot` message. */
  | {
      readonly kind: "send-chunk";
      readonly to: NodeId;
      readonly term: Term;
      readonly meta: SnapshotMeta;
      readonly sizeBytes: number;
      readonly offset: number;
      readonly length: number;
    }
  /**
   * Write a chunk of an incoming snapshot. A chunk at offset 0 starts a new snapshot and aborts any
   * snapshot in progress. After the `last` chunk, commit and restore the snapshot, then report
   * `installed`.
   */
  | {
      readonly kind: "receive-chunk";
      readonly meta: SnapshotMeta;
      readonly sizeBytes: number;
      readonly offset: number;
      readonly data: Uint8Array;
      readonly last: boolean;
    };

/**
 * Truncates the log from `truncateFrom`, then appends the entries. The driver reports `persisted`
 * with this sequence number once everything is synced.
 */
export interface PersistEffect {
  readonly kind: "persist";
  readonly sequence: number;
  readonly hardState: HardState | undefined;
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly RaftLogEntry[];
}
