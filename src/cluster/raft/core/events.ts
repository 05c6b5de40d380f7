import type { LogIndex, NodeId } from "../../../lib/util/ids.ts";
import type { RaftMessage } from "./messages.ts";
import type {
  LogPosition,
  MembershipChange,
  RaftConfigurationServer,
  SnapshotMeta,
} from "./types.ts";

/** An input to the Raft core. */
export type RaftEvent =
  /** Must be sent once, before any other event. */
  | { readonly kind: "start" }
  /**
   * Advances time. `elapsed` is the number of ticks that actually passed (at least 1). `counted`
   * (default 1) excludes the ticks lost to an event-loop stall. Election timers use `counted`, so
   * that a stall does not trigger an election. Leases use `elapsed`.
   */
  | { readonly kind: "tick"; readonly elapsed: number; readonly counted?: number }
  | { readonly kind: "receive"; readonly from: NodeId; readonly message: RaftMessage }
  /**
   * Proposes commands. The core responds in the same step with an `accepted` or `refused` effect,
   * as it does for `change`, `bootstrap` and `transfer` events. For a `read` event, only a
   * rejection is reported in the same step.
   */
  | { readonly kind: "propose"; readonly commands: readonly Uint8Array[] }
  | { readonly kind: "change"; readonly change: MembershipChange }
  | {
      readonly kind: "bootstrap";
      readonly servers: readonly RaftConfigurationServer[];
      readonly epoch?: string | undefined;
    }
  /** This server may have forgotten votes or entries, and must not campaign until `admitted`. */
  | { readonly kind: "forgot" }
  /** A peer asks this leader for admission. The core accepts with the index of the peer's floor. */
  | { readonly kind: "admit"; readonly id: NodeId }
  | { readonly kind: "admitted"; readonly leader: NodeId; readonly floor: LogPosition }
  /**
   * Requests a read index. Each request must use the next batch number. The core later emits
   * `read-ready`, unless this server loses leadership first.
   */
  | { readonly kind: "read"; readonly batch: number }
  /**
   * Transfers leadership to the server `to`, or by default to the most up-to-date voter. Either the
   * leader changes or the core emits `transfer-failed`.
   */
  | { readonly kind: "transfer"; readonly to: NodeId | undefined }
  /** All writes up to this sequence number are on stable storage. */
  | { readonly kind: "persisted"; readonly sequence: number }
  /** A connection to the server was refused or closed. */
  | { readonly kind: "unreachable"; readonly id: NodeId }
  /** This server's event loop was blocked, so it must read its messages before it campaigns. */
  | { readonly kind: "stalled" }
  /**
   * Starts a leadership transfer and halts the core without waiting for the result. The driver
   * sends this event on shutdown or disk failure.
   */
  | { readonly kind: "resign" }
  /** A snapshot of the applied state is stored. */
  | { readonly kind: "snapshot-saved"; readonly meta: SnapshotMeta; readonly sizeBytes: number }
  /** Compacts the log as far as the snapshot and the peers allow, down to `tailBytes`. */
  | { readonly kind: "trim"; readonly tailBytes: number }
  /** The incoming snapshot at `index` has been written to disk up to byte `offset`. */
  | { readonly kind: "chunk-written"; readonly index: LogIndex; readonly offset: number }
  /** The incoming snapshot has been stored and restored. */
  | { readonly kind: "installed"; readonly meta: SnapshotMeta; readonly sizeBytes: number }
  | { readonly kind: "install-failed"; readonly index: LogIndex }
  /** The snapshot requested by `send-chunk` no longer exists. */
  | { readonly kind: "snapshot-missing"; readonly to: NodeId; readonly index: LogIndex };
