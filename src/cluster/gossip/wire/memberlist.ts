import { assertNever } from "../../../lib/util/assert.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import type {
  DatagramMessage,
  PushPullMessage,
  PushPullNode,
  StreamMessage,
  WireMemberState,
} from "../core/index.ts";
import { TruncatedMessageError, WireError } from "./error.ts";
import { MAX_PUSH_PULL_NODES } from "./limits.ts";
import { GossipMsgpackWriter } from "./pack.ts";
import {
  boolCodec,
  bytesCodec,
  type Codec,
  encodeWithType,
  safeUintCodec,
  stringCodec,
  structCodec,
  uint16Codec,
  uint32Codec,
} from "./schema.ts";
import { GossipMsgpackReader } from "./unpack.ts";

/** Message types of memberlist 0.2.2, the first byte of every message. Append only. */
export const MESSAGE_TYPE = {
  ping: 0,
  indirectPing: 1,
  ack: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  compound: 7,
  user: 8,
  compress: 9,
  encrypt: 10,
  nack: 11,
  hasCrc: 12,
  error: 13,
} as const;

type Body<T> = Omit<T, "kind">;
type Of<K extends DatagramMessage["kind"]> = Body<Extract<DatagramMessage, { kind: K }>>;

const source = {
  sourceAddr: { wire: "SourceAddr", codec: bytesCodec, optional: true },
  sourcePort: { wire: "SourcePort", codec: uint16Codec, optional: true },
  sourceNode: { wire: "SourceNode", codec: stringCodec, optional: true },
} as const;
const accusation = {
  incarnation: { wire: "Incarnation", codec: uint32Codec },
  node: { wire: "Node", codec: stringCodec },
  from: { wire: "From", codec: stringCodec },
} as const;

const ping: Codec<Of<"ping">> = structCodec({
  seqNo: { wire: "SeqNo", codec: uint32Codec },
  node: { wire: "Node", codec: stringCodec },
  ...source,
});
const indirectPing: Codec<Of<"indirect-ping">> = structCodec({
  seqNo: { wire: "SeqNo", codec: uint32Codec },
  target: { wire: "Target", codec: bytesCodec },
  port: { wire: "Port", codec: uint16Codec },
  node: { wire: "Node", codec: stringCodec },
  nack: { wire: "Nack", codec: boolCodec },
  ...source,
});
const ack: Codec<Of<"ack">> = structCodec({
  seqNo: { wire: "SeqNo", codec: uint32Codec },
  payload: { wire: "Payload", codec: bytesCodec },
});
const nack: Codec<Of<"nack">> = structCodec({ seqNo: { wire: "SeqNo", codec: uint32Codec } });
const suspect: Codec<Of<"suspect">> = structCodec(accusation);
const dead: Codec<Of<"dead">> = structCodec(accusation);
const alive: Codec<Of<"alive">> = structCodec({
  incarnation: { wire: "Incarnation", codec: uint32Codec },
  node: { wire: "Node", codec: stringCodec },
  addr: { wire: "Addr", codec: bytesCodec },
  port: { wire: "Port", codec: uint16Codec },
  meta: { wire: "Meta", codec: bytesCodec },
  versions: { wire: "Vsn", codec: bytesCodec },
});
const error: Codec<{ error: string }> = structCodec({
  error: { wire: "Error", codec: stringCodec },
});
const userHeader: Codec<{ length: number }> = structCodec({
  length: { wire: "UserMsgLen", codec: safeUintCodec },
});
const pushPullHeader: Codec<{ nodes: number; userStateLength: number; join: boolean }> =
  structCodec({
    nodes: { wire: "Nodes", codec: safeUintCodec },
    userStateLength: { wire: "UserStateLen", codec: safeUintCodec },
    join: { wire: "Join", codec: boolCodec },
  });
const STATES: readonly WireMemberState[] = ["alive", "suspect", "dead", "left"];
const state: Codec<WireMemberState> = {
  zero: "alive",
  write: (out, value) => out.int(STATES.indexOf(value)),
  read(from) {
    const number = safeUintCodec.read(from);
    const value = STATES[number];
    if (value === undefined)
      throw new WireError(`Cannot read push/pull: state ${number} is unknown`);
    return value;
  },
};
const pushPullNode: Codec<PushPullNode> = structCodec({
  name: { wire: "Name", codec: stringCodec },
  addr: { wire: "Addr", codec: bytesCodec },
  port: { wire: "Port", codec: uint16Codec },
  meta: { wire: "Meta", codec: bytesCodec },
  incarnation: { wire: "Incarnation", codec: uint32Codec },
  state: { wire: "State", codec: state },
  versions: { wire: "Vsn", codec: bytesCodec },
});

/** Encodes one datagram message with its type byte and no outer layers. */
export function encodeMessage(message: DatagramMessage): Buffer {
  switch (message.kind) {
    case "ping":
      return encodeWithType(MESSAGE_TYPE.ping, ping, message);
    case "indirect-ping":
      return encodeWithType(MESSAGE_TYPE.indirectPing, indirectPing, message);
    case "ack":
      return encodeWithType(MESSAGE_TYPE.ack, ack, message);
    case "nack":
      return encodeWithType(MESSAGE_TYPE.nack, nack, message);
    case "suspect":
      return encodeWithType(MESSAGE_TYPE.suspect, suspect, message);
    case "dead":
      return encodeWithType(MESSAGE_TYPE.dead, dead, message);
    case "alive":
      return encodeWithType(MESSAGE_TYPE.alive, alive, message);
    case "user":
      return Buffer.concat([Uint8Array.of(MESSAGE_TYPE.user), message.payload]);
    default:
      return assertNever(message);
  }
}

/** Decodes one datagram message. Throws `WireError` if it is incomplete or of an unknown type. */
export function decodeMessage(bytesIn: Uint8Array): DatagramMessage {
  const from = new GossipMsgpackReader(bytesIn, 1);
  switch (bytesIn[0]) {
    case MESSAGE_TYPE.ping:
      return { kind: "ping", ...ping.read(from) };
    case MESSAGE_TYPE.indirectPing:
      return { kind: "indirect-ping", ...indirectPing.read(from) };
    case MESSAGE_TYPE.ack:
      return { kind: "ack", ...ack.read(from) };
    case MESSAGE_TYPE.nack:
      return { kind: "nack", ...nack.read(from) };
    case MESSAGE_TYPE.suspect:
      return { kind: "suspect", ...suspect.read(from) };
    case MESSAGE_TYPE.dead:
      return { kind: "dead", ...dead.read(from) };
    case MESSAGE_TYPE.alive:
      return { kind: "alive", ...alive.read(from) };
    case MESSAGE_TYPE.user:
      return { kind: "user", payload: Uint8Array.from(bytesIn.subarray(1)) };
    default:
      throw new WireError(
        `Cannot read datagram: message type ${bytesIn[0] ?? "nothing"} is unknown`,
      );
  }
}

/** Encodes a stream message without compression or encryption. */
export function encodeStreamMessage(message: StreamMessage): Buffer {
  switch (message.kind) {
    case "ping":
    case "ack":
      return encodeMessage(message);
    case "error":
      return encodeWithType(MESSAGE_TYPE.error, error, message);
    case "user": {
      const out = new GossipMsgpackWriter(message.payload.length + 32);
      out.byte(MESSAGE_TYPE.user);
      userHeader.write(out, { length: message.payload.length });
      out.append(message.payload);
      return out.bytes();
    }
    case "push-pull":
      return encodePushPull(message);
    default:
      return assertNever(message);
  }
}

/** The part of a truncated push/pull that earlier attempts have decoded. */
export interface PushPullProgress {
  readonly nodes: PushPullNode[];
  /** The offset after the last of `nodes`. */
  offset: number;
}

/**
 * Decodes a plain stream message. Throws `TruncatedMessageError` if more bytes are needed, or
 * `WireError` if it is malformed. An attempt with more bytes resumes at `progress`.
 */
export function decodeStreamMessage(
  bytesIn: Uint8Array,
  progress: PushPullProgress = { nodes: [], offset: 0 },
): StreamMessage {
  const from = new GossipMsgpackReader(bytesIn, 1);
  switch (bytesIn[0]) {
    case MESSAGE_TYPE.ping:
      return { kind: "ping", ...ping.read(from) };
    case MESSAGE_TYPE.ack:
      return { kind: "ack", ...ack.read(from) };
    case MESSAGE_TYPE.error:
      return { kind: "error", ...error.read(from) };
    case MESSAGE_TYPE.user: {
      const { length } = userHeader.read(from);
      return { kind: "user", payload: tail(bytesIn, from.position, length) };
    }
    case MESSAGE_TYPE.pushPull: {
      const header = pushPullHeader.read(from);
      if (header.nodes > MAX_PUSH_PULL_NODES)
        throw new WireError(
          `Cannot read push/pull: ${header.nodes} nodes are more than ${MAX_PUSH_PULL_NODES}`,
        );
      const { nodes } = progress;
      const rest = new GossipMsgpackReader(bytesIn, Math.max(from.position, progress.offset));
      while (nodes.length < header.nodes) {
        nodes.push(pushPullNode.read(rest));
        progress.offset = rest.position;
      }
      return {
        kind: "push-pull",
        join: header.join,
        nodes,
        userState: tail(bytesIn, rest.position, header.userStateLength),
      };
    }
    case undefined:
      throw new TruncatedMessageError(1);
    default:
      throw new WireError(`Cannot read stream: message type ${bytesIn[0]} is unknown`);
  }
}

function encodePushPull(message: PushPullMessage): Buffer {
  const out = new GossipMsgpackWriter(message.nodes.length * 256 + message.userState.length + 64);
  out.byte(MESSAGE_TYPE.pushPull);
  pushPullHeader.write(out, {
    nodes: message.nodes.length,
    userStateLength: message.userState.length,
    join: message.join,
  });
  for (const node of message.nodes) out.append(encodeNode(node));
  out.append(message.userState);
  return out.bytes();
}

/** Encodes a node once. In a large pool, each join resends thousands of unchanged members. */
const encodeNode = memoizeByObject((node: PushPullNode): Uint8Array => {
  const out = new GossipMsgpackWriter();
  pushPullNode.write(out, node);
  return Uint8Array.from(out.bytes());
});

function tail(bytesIn: Uint8Array, at: number, length: number): Uint8Array {
  if (at + length > bytesIn.length) throw new TruncatedMessageError(at + length);
  return new Uint8Array(bytesIn.subarray(at, at + length));
}
