import type { AliveMessage, DatagramMessage, PingMessage, PushPullNode } from "./messages.ts";
import type { GossipTiming } from "./timing.ts";

export interface GossipAddress {
  /** 4 or 16 bytes. */
  readonly ip: Uint8Array;
  readonly port: number;
}

export type MemberState = "alive" | "suspect" | "dead" | "left";

/** This node's view of a member. */
export interface Member extends GossipAddress {
  readonly name: string;
  readonly meta: Uint8Array | undefined;
  readonly versions: Uint8Array | undefined;
  readonly incarnation: number;
  readonly state: MemberState;
  /** Local time of the last state change. */
  readonly sinceMs: number;
  /** Members that suspect this one, in order. Empty unless the state is suspect. */
  readonly accusers: readonly string[];
}

export type ProbeTarget = Pick<Member, "name" | "ip" | "port" | "versions">;

export interface GossipOptions {
  readonly name: string;
  readonly address: GossipAddress;
  /** The initial incarnation number. Defaults to 1. */
  readonly incarnation?: number;
  /** Node metadata, at most 512 bytes. */
  readonly meta: Uint8Array;
  /**
   * Six protocol version bytes: the minimum, maximum and current memberlist versions, followed by
   * the same three for Serf.
   */
  readonly versions: Uint8Array;
  readonly timing: GossipTiming;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  readonly encode: (message: DatagramMessage) => Uint8Array;
  /** Returns the payload for direct acks: this node's coordinate. */
  readonly ackPayload: () => Uint8Array | undefined;
  /**
   * Returns additional encoded messages for the space that remains in a datagram after the
   * membership broadcasts.
   */
  readonly moreBroadcasts: (limitBytes: number) => readonly Uint8Array[];
  /**
   * Returns the reason to reject a member, or `undefined` to admit it. Called for every alive
   * message and every entry in a join, unless it repeats the record of a live member.
   */
  readonly refuse?: (member: AliveMessage | PushPullNode) => string | undefined;
  /**
   * Validates the complete member list received during a join, and returns a rejection reason if
   * there is one. It is called after `refuse` has accepted every member.
   */
  readonly refuseList?: (members: readonly PushPullNode[]) => string | undefined;
  /**
   * Members assumed alive at startup, without broadcasts. Lets simulations start with an
   * established pool.
   */
  readonly known?: readonly PushPullNode[];
  /** Returns the bytes reserved per datagram for encryption, or 0 if it is off. */
  readonly reservedBytes: () => number;
}

export type GossipEvent =
  /** Runs any timers that are due. */
  | { readonly kind: "tick" }
  /** Messages of one datagram, in order. */
  | {
      readonly kind: "datagram";
      readonly from: GossipAddress;
      readonly messages: readonly DatagramMessage[];
    }
  /** A peer's member list from a push/pull. */
  | { readonly kind: "merge"; readonly join: boolean; readonly nodes: readonly PushPullNode[] }
  /** A TCP ping was acknowledged. */
  | { readonly kind: "stream-ack"; readonly seqNo: number }
  /**
   * The process was stalled for `ms` milliseconds. That time does not count toward probe and
   * suspicion timeouts.
   */
  | { readonly kind: "stalled"; readonly ms: number }
  | { readonly kind: "update-meta"; readonly meta: Uint8Array }
  /** Speed up gossip because this node is about to leave. */
  | { readonly kind: "hurry" }
  /** Broadcast that this node is leaving. A `left` effect follows. */
  | { readonly kind: "leave" }
  /** Declare a member dead without waiting for probes. */
  | { readonly kind: "declare-dead"; readonly name: string }
  /** Probe a member, whatever its state. A `probed` effect with the same target follows. */
  | { readonly kind: "probe"; readonly target: ProbeTarget }
  /** Remove a dead or departed member. */
  | { readonly kind: "forget"; readonly name: string };

export type GossipEffect =
  | {
      readonly kind: "send";
      readonly to: GossipAddress;
      readonly messages: readonly Uint8Array[];
      readonly crc: boolean;
    }
  /** Send the ping over TCP, and report `stream-ack` if it is acknowledged before the deadline. */
  | {
      readonly kind: "stream-ping";
      readonly to: GossipAddress;
      readonly ping: PingMessage;
      readonly deadlineMs: number;
    }
  | { readonly kind: "push-pull"; readonly to: GossipAddress; readonly name: string }
  | {
      readonly kind: "member";
      readonly change: "join" | "leave" | "update";
      readonly member: Member;
    }
  /** Another node claims a name that is already in use. */
  | { readonly kind: "conflict"; readonly existing: Member; readonly other: AliveMessage }
  | { readonly kind: "refused"; readonly name: string; readonly reason: string }
  /** A push/pull was rejected and nothing was merged. */
  | { readonly kind: "merge-refused"; readonly name: string; readonly reason: string }
  /** The user messages of one datagram, in packet order rather than send order. */
  | { readonly kind: "user"; readonly payloads: readonly Uint8Array[] }
  /** The round-trip time and payload of a direct ack. */
  | {
      readonly kind: "round-trip";
      readonly name: string;
      readonly rttMs: number;
      readonly payload: Uint8Array | undefined;
    }
  | { readonly kind: "probed"; readonly target: ProbeTarget; readonly isReachable: boolean }
  | { readonly kind: "left" }
  /** Reports a failure detector event, which is used only for logs and metrics. */
  | {
      readonly kind: "note";
      readonly note:
        | "suspected"
        | "refuted"
        | "confirmed"
        | "probe-failed"
        | "only-stream-works"
        | "degraded"
        | "held-back";
      readonly name: string;
    };
