/** A Serf Lamport time (uint64). */
export type LamportTime = bigint;

/**
 * The reply address of a ping. Acks are sent to this address rather than to the datagram's source
 * address. Memberlist always sets all three fields.
 */
interface ProbeSource {
  /** 4 or 16 bytes of an IP address. */
  readonly sourceAddr: Uint8Array | undefined;
  readonly sourcePort: number;
  readonly sourceNode: string;
}

export interface PingMessage extends ProbeSource {
  readonly kind: "ping";
  readonly seqNo: number;
  /** The intended recipient. Other nodes ignore the ping; an empty name matches any node. */
  readonly node: string;
}
export interface IndirectPing extends ProbeSource {
  readonly kind: "indirect-ping";
  readonly seqNo: number;
  readonly target: Uint8Array | undefined;
  readonly port: number;
  readonly node: string;
  /** Whether the sender wants a nack when the target does not answer in time. Lifeguard §IV. */
  readonly nack: boolean;
}
export interface AckMessage {
  readonly kind: "ack";
  readonly seqNo: number;
  /**
   * In a direct ack, the payload is a version byte (1) followed by the sender's network coordinate.
   */
  readonly payload: Uint8Array | undefined;
}
export interface NackMessage {
  readonly kind: "nack";
  readonly seqNo: number;
}
export interface SuspectMessage {
  readonly kind: "suspect";
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}
/** Declares a member dead. If `from` equals `node`, the member left gracefully. */
export interface DeadMessage {
  readonly kind: "dead";
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}
export interface AliveMessage {
  readonly kind: "alive";
  readonly incarnation: number;
  readonly node: string;
  readonly addr: Uint8Array | undefined;
  readonly port: number;
  readonly meta: Uint8Array | undefined;
  /**
   * Six protocol version bytes: the minimum, maximum and current memberlist versions, followed by
   * the same three for Serf.
   */
  readonly versions: Uint8Array | undefined;
}
/** An opaque payload for the Serf layer. */
export interface UserMessage {
  readonly kind: "user";
  readonly payload: Uint8Array;
}
export type DatagramMessage =
  | PingMessage
  | IndirectPing
  | AckMessage
  | NackMessage
  | SuspectMessage
  | DeadMessage
  | AliveMessage
  | UserMessage;

/** Member states in a push/pull message. */
export type WireMemberState = "alive" | "suspect" | "dead" | "left";

export interface PushPullNode {
  readonly name: string;
  readonly addr: Uint8Array | undefined;
  readonly port: number;
  readonly meta: Uint8Array | undefined;
  readonly incarnation: number;
  readonly state: WireMemberState;
  readonly versions: Uint8Array | undefined;
}
export interface PushPullMessage {
  readonly kind: "push-pull";
  readonly join: boolean;
  readonly nodes: readonly PushPullNode[];
  /** The encoded Serf state. */
  readonly userState: Uint8Array;
}
interface StreamError {
  readonly kind: "error";
  readonly error: string;
}
export type StreamMessage = PushPullMessage | PingMessage | AckMessage | UserMessage | StreamError;

/** Serf member statuses, encoded as 0 to 4 on the wire. */
export type SerfStatus = "none" | "alive" | "leaving" | "left" | "failed";

export interface MemberRecord {
  readonly name: string;
  readonly addr: Uint8Array | undefined;
  readonly port: number;
  readonly tags: ReadonlyMap<string, string> | undefined;
  readonly status: number;
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly protocolCur: number;
  readonly delegateMin: number;
  readonly delegateMax: number;
  readonly delegateCur: number;
}

export interface LeaveIntent {
  readonly kind: "leave";
  readonly ltime: LamportTime;
  readonly node: string;
  readonly prune: boolean;
}
export interface JoinIntent {
  readonly kind: "join";
  readonly ltime: LamportTime;
  readonly node: string;
}
export interface UserEventSlot {
  readonly ltime: LamportTime;
  readonly events:
    | readonly { readonly name: string; readonly payload: Uint8Array | undefined }[]
    | undefined;
}
export interface SerfState {
  readonly kind: "state";
  readonly ltime: LamportTime;
  readonly statusLTimes: ReadonlyMap<string, LamportTime> | undefined;
  readonly leftMembers: readonly string[] | undefined;
  readonly eventLTime: LamportTime;
  /** One entry per slot of the sender's event buffer, `undefined` if the slot is empty. */
  readonly events: readonly (UserEventSlot | undefined)[] | undefined;
  readonly queryLTime: LamportTime;
}
export interface UserEvent {
  readonly kind: "event";
  readonly ltime: LamportTime;
  readonly name: string;
  readonly payload: Uint8Array | undefined;
  readonly coalesce: boolean;
}
export interface SerfQueryMessage {
  readonly kind: "query";
  readonly ltime: LamportTime;
  readonly id: number;
  readonly addr: Uint8Array | undefined;
  readonly port: number;
  readonly sourceNode: string;
  readonly filters: readonly (Uint8Array | undefined)[] | undefined;
  /** Bit 0 requests acks; bit 1 disables rebroadcast. */
  readonly flags: number;
  readonly relayFactor: number;
  readonly timeoutNs: bigint;
  readonly name: string;
  readonly payload: Uint8Array | undefined;
}
export interface QueryResponse {
  readonly kind: "response";
  readonly ltime: LamportTime;
  readonly id: number;
  readonly from: string;
  /** Bit 0 marks an ack. */
  readonly flags: number;
  readonly payload: Uint8Array | undefined;
}
/** Response to `_serf_conflict`: the responder's record for the name. */
interface ConflictResponse {
  readonly kind: "conflict";
  readonly member: MemberRecord | undefined;
}
interface KeyRequest {
  readonly kind: "key-request";
  readonly key: Uint8Array | undefined;
}
export interface KeyResponse {
  readonly kind: "key-response";
  readonly result: boolean;
  readonly message: string;
  readonly keys: readonly string[] | undefined;
  readonly primaryKey: string;
}
/** Asks the recipient to forward `inner` to `ip`:`port` as a user message. */
export interface RelayMessage {
  readonly kind: "relay";
  readonly ip: Uint8Array | undefined;
  readonly port: number;
  readonly zone: string;
  readonly name: string;
  readonly inner: Uint8Array;
}
export type SerfMessage =
  | LeaveIntent
  | JoinIntent
  | SerfState
  | UserEvent
  | SerfQueryMessage
  | QueryResponse
  | ConflictResponse
  | KeyRequest
  | KeyResponse
  | RelayMessage;

/** Selects the nodes that a query applies to. */
export type QueryFilter =
  | { readonly kind: "nodes"; readonly names: readonly string[] }
  | { readonly kind: "tag"; readonly tag: string; readonly expression: string };
