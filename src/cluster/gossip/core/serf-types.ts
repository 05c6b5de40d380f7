import type {
  LamportTime,
  SerfMessage,
  SerfQueryMessage,
  SerfState,
  SerfStatus,
  UserEvent,
} from "./messages.ts";
import type { GossipAddress, Member } from "./types.ts";

/** A Serf member, whose status reflects join and leave intents as well as failure detection. */
export interface SerfMember extends GossipAddress {
  readonly name: string;
  readonly tags: ReadonlyMap<string, string>;
  readonly status: SerfStatus;
  readonly statusLTime: LamportTime;
  /** The six protocol version bytes, if known. */
  readonly versions: Uint8Array | undefined;
  /** Local time at which the member failed or left, or 0 while it is alive. */
  readonly goneMs: number;
}

export interface SerfOptions {
  readonly name: string;
  readonly address: GossipAddress;
  /** How long until a failed member is reaped. Serf uses 24 h, Consul 72 h. */
  readonly reconnectTimeoutMs: number;
  /** Returns the reconnect timeout that a member advertises for itself, if any. */
  readonly getReconnectTimeoutMs?: (tags: ReadonlyMap<string, string>) => number | undefined;
  /** How long until a departed member is reaped, normally 24 h. */
  readonly tombstoneTimeoutMs: number;
  /**
   * Interval between reconnect attempts, normally 30 s. Attempts are ten times as frequent during
   * the first five minutes after a member fails.
   */
  readonly reconnectIntervalMs: number;
  readonly retransmitMult: number;
  readonly random: (below: number) => number;
  /** Encodes a Serf message as a memberlist user message. */
  readonly wrap: (message: SerfMessage) => Uint8Array;
  readonly decodeTags: (meta: Uint8Array | undefined) => ReadonlyMap<string, string>;
  /** Returns the number of known members, including dead and departed ones. */
  readonly poolSize: () => number;
  /** Lamport clocks saved by the previous run. */
  readonly clocks?: LamportClocks;
  /** Returns whether a query's filters match this node. */
  readonly matches: (filters: SerfQueryMessage["filters"]) => boolean;
}

export type SerfEvent =
  | { readonly kind: "tick" }
  /** A membership change reported by the gossip core. */
  | {
      readonly kind: "member";
      readonly change: "join" | "leave" | "update";
      readonly member: Member;
    }
  | { readonly kind: "message"; readonly message: SerfMessage }
  /**
   * Merges the Serf state received in a push/pull. If `ignoreOld` is set, user events that were
   * fired before this node joined are not delivered.
   */
  | { readonly kind: "merge"; readonly state: SerfState; readonly ignoreOld: boolean }
  /** Reports that this node has joined a pool. The core then broadcasts a join intent. */
  | { readonly kind: "joined" }
  /** Broadcast a leave intent. The core emits `leave-told` when the broadcast has finished. */
  | { readonly kind: "leave" }
  /** Mark a failed member as left on all nodes. `prune` also removes it. */
  | { readonly kind: "force-leave"; readonly node: string; readonly prune: boolean }
  | {
      readonly kind: "fire";
      readonly name: string;
      readonly payload: Uint8Array;
      readonly coalesce: boolean;
    }
  | { readonly kind: "ask"; readonly query: OutgoingQuery }
  /** Respond to a received query. */
  | { readonly kind: "answer"; readonly query: SerfQueryMessage; readonly payload: Uint8Array };

export interface OutgoingQuery {
  /** A random 31-bit ID chosen by the sender. */
  readonly id: number;
  readonly name: string;
  readonly payload: Uint8Array | undefined;
  readonly relayFactor: number;
  readonly timeoutMs: number;
}

export type SerfEffect =
  | {
      readonly kind: "member";
      readonly change: "join" | "leave" | "failed" | "update" | "reap";
      readonly member: SerfMember;
    }
  | { readonly kind: "event"; readonly event: UserEvent }
  /** A query that matches this node was received. The caller must respond before the deadline. */
  | { readonly kind: "asked"; readonly query: SerfQueryMessage; readonly deadlineMs: number }
  /** Send a user message directly to one member. */
  | { readonly kind: "send"; readonly to: GossipAddress; readonly message: Uint8Array }
  /** Send a message through other members, in case the direct path is down. */
  | {
      readonly kind: "relay";
      readonly to: GossipAddress;
      readonly toName: string;
      readonly message: SerfMessage;
      readonly factor: number;
    }
  | {
      readonly kind: "answered";
      readonly id: number;
      readonly from: string;
      readonly payload: Uint8Array | undefined;
    }
  | { readonly kind: "asking-done"; readonly id: number }
  /** Try to join this failed member again. */
  | { readonly kind: "reconnect"; readonly member: SerfMember }
  | { readonly kind: "forget"; readonly name: string }
  | { readonly kind: "leave-told" };

export interface LamportClocks {
  readonly member: LamportTime;
  readonly event: LamportTime;
  readonly query: LamportTime;
}
