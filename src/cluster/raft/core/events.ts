import type { Index, NodeId } from "../../../lib/util/ids.ts";
import type { RaftMessage } from "./messages.ts";
import type { MembershipChange, ServerEntry, SnapshotMeta } from "./types.ts";

/** An input to the Raft core. */
export type RaftEvent =
  /** Must be sent once, before any other event. */
  | { readonly kind: "start" }
  /**
   * Advances time. `elapsed` is the real number of ticks (at least 1), and `counted` (default 1) is
   * how many the driver scheduled. Election timers use `counted` so that a stall does not trigger
   * them; leases use `elapsed`.
   */
  | { readonly kind: "tick"; readonly elapsed: number; readonly counted?: number }
  | { readonly kind: "receive"; readonly from: NodeId; readonly message: RaftMessage }
  /**
   * Proposes commands. The same step emits an `accepted` or `refused` effect, as it does for
   * `change`, `bootstrap` and `transfer`. For `read`, it can emit only `refused`.
   */
  | { readonly kind: "propose"; readonly commands: readonly Uint8Array[] }
  | { readonly kind: "change"; readonly change: MembershipChange }
  | { readonly kind: "bootstrap"; readonly servers: readonly ServerEntry[] }
  /**
   * Requests a read index; batch numbers increase by one. Yields `read-ready` later, unless
   * leadership is lost.
   */
  | { readonly kind: "read"; readonly batch: number }
  /**
   * Transfers leadership to `to`, or to the most up-to-date voter. Ends with a leader change or
   * `transfer-failed`.
   */
  | { readonly kind: "transfer"; readonly to: NodeId | undefined }
  /** All writes up to this sequence number are on stable storage. */
  | { readonly kind: "persisted"; readonly sequence: number }
  /** A connection to the server was refused or closed. */
  | { readonly kind: "unreachable"; readonly id: NodeId }
  /** A disk write or event-loop tick on this server exceeded its time limit. */
  | { readonly kind: "stalled"; readonly what: "disk" | "loop" }
  /** Hands off leadership without waiting and halts. Used on shutdown or disk failure. */
  | { readonly kind: "resign" }
  /** A snapshot of the applied state is stored. */
  | { readonly kind: "snapshot-saved"; readonly meta: SnapshotMeta; readonly sizeBytes: number }
  /** The bytes of the incoming snapshot at `index` are written up to `offset`. */
  | { readonly kind: "chunk-written"; readonly index: Index; readonly offset: number }
  /** The incoming snapshot has been stored and restored. */
  | { readonly kind: "installed"; readonly meta: SnapshotMeta; readonly sizeBytes: number }
  | { readonly kind: "install-failed"; readonly index: Index }
  /** The snapshot requested by `send-chunk` no longer exists. */
  | { readonly kind: "snapshot-missing"; readonly to: NodeId; readonly index: Index };
