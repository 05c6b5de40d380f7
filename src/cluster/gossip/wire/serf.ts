import { assertNever } from "../../../lib/util/assert.ts";
import type { Coordinate } from "../../../lib/util/net/network-coordinate.ts";
import type {
  KeyResponse,
  MemberRecord,
  QueryFilter,
  QueryResponse,
  SerfMessage,
  SerfQueryMessage,
  SerfState,
  UserEvent,
  UserEventSlot,
} from "../core/index.ts";
import { WireError } from "./error.ts";
import {
  boolCodec,
  bytesCodec,
  type Codec,
  encodeWithType,
  floatCodec,
  int64Codec,
  listCodec,
  mapCodec,
  nullableCodec,
  safeUintCodec,
  stringCodec,
  structCodec,
  uint8Codec,
  uint16Codec,
  uint32Codec,
  uint64Codec,
} from "./schema.ts";
import { GossipMsgpackReader } from "./unpack.ts";

type Body<T> = Omit<T, "kind">;

/** Message types of Serf 0.9.4, the first byte inside a user message. Append only. */
const TYPE = {
  leave: 0,
  join: 1,
  state: 2,
  event: 3,
  query: 4,
  response: 5,
  conflict: 6,
  keyRequest: 7,
  keyResponse: 8,
  relay: 9,
} as const;
const META_MAGIC = 0xff;
const COORDINATE_VERSION = 1;
const FILTER = { nodes: 0, tag: 1 } as const;

const ltime = { wire: "LTime", codec: uint64Codec } as const;
const node = { wire: "Node", codec: stringCodec } as const;
const payload = { wire: "Payload", codec: bytesCodec } as const;
const name = { wire: "Name", codec: stringCodec } as const;

const leave: Codec<{ ltime: bigint; node: string; prune: boolean }> = structCodec({
  ltime,
  node,
  prune: { wire: "Prune", codec: boolCodec },
});
const join: Codec<{ ltime: bigint; node: string }> = structCodec({ ltime, node });
const slotEvent: Codec<{ name: string; payload: Uint8Array | undefined }> = structCodec({
  name,
  payload,
});
const slot: Codec<UserEventSlot> = structCodec({
  ltime,
  events: { wire: "Events", codec: listCodec(slotEvent) },
});
const serfState: Codec<Body<SerfState>> = structCodec({
  ltime,
  statusLTimes: { wire: "StatusLTimes", codec: mapCodec(uint64Codec) },
  leftMembers: { wire: "LeftMembers", codec: listCodec(stringCodec) },
  eventLTime: { wire: "EventLTime", codec: uint64Codec },
  events: { wire: "Events", codec: listCodec(nullableCodec(slot)) },
  queryLTime: { wire: "QueryLTime", codec: uint64Codec },
});
const userEvent: Codec<Body<UserEvent>> = structCodec({
  ltime,
  name,
  payload,
  coalesce: { wire: "CC", codec: boolCodec },
});
const query: Codec<Body<SerfQueryMessage>> = structCodec({
  ltime,
  id: { wire: "ID", codec: uint32Codec },
  addr: { wire: "Addr", codec: bytesCodec },
  port: { wire: "Port", codec: uint16Codec },
  sourceNode: { wire: "SourceNode", codec: stringCodec },
  filters: { wire: "Filters", codec: listCodec(bytesCodec) },
  flags: { wire: "Flags", codec: uint32Codec },
  relayFactor: { wire: "RelayFactor", codec: uint8Codec },
  timeoutNs: { wire: "Timeout", codec: int64Codec },
  name,
  payload,
});
const response: Codec<Body<QueryResponse>> = structCodec({
  ltime,
  id: { wire: "ID", codec: uint32Codec },
  from: { wire: "From", codec: stringCodec },
  flags: { wire: "Flags", codec: uint32Codec },
  payload,
});
const member: Codec<MemberRecord> = structCodec({
  name,
  addr: { wire: "Addr", codec: bytesCodec },
  port: { wire: "Port", codec: uint16Codec },
  tags: { wire: "Tags", codec: mapCodec(stringCodec) },
  status: { wire: "Status", codec: safeUintCodec },
  protocolMin: { wire: "ProtocolMin", codec: uint8Codec },
  protocolMax: { wire: "ProtocolMax", codec: uint8Codec },
  protocolCur: { wire: "ProtocolCur", codec: uint8Codec },
  delegateMin: { wire: "DelegateMin", codec: uint8Codec },
  delegateMax: { wire: "DelegateMax", codec: uint8Codec },
  delegateCur: { wire: "DelegateCur", codec: uint8Codec },
});
const conflictMember = nullableCodec(member);
const keyRequest: Codec<{ key: Uint8Array | undefined }> = structCodec({
  key: { wire: "Key", codec: bytesCodec },
});
const keyResponse: Codec<Omit<KeyResponse, "kind">> = structCodec({
  result: { wire: "Result", codec: boolCodec },
  message: { wire: "Message", codec: stringCodec },
  keys: { wire: "Keys", codec: listCodec(stringCodec) },
  primaryKey: { wire: "PrimaryKey", codec: stringCodec },
});
const udpAddress: Codec<{ ip: Uint8Array | undefined; port: number; zone: string }> = structCodec({
  ip: { wire: "IP", codec: bytesCodec },
  port: { wire: "Port", codec: safeUintCodec },
  zone: { wire: "Zone", codec: stringCodec },
});
const relayHeader: Codec<{
  address: { ip: Uint8Array | undefined; port: number; zone: string };
  name: string;
}> = structCodec({
  address: { wire: "DestAddr", codec: udpAddress },
  name: { wire: "DestName", codec: stringCodec },
});
const coordinate: Codec<{
  vec: readonly number[] | undefined;
  error: number;
  adjustment: number;
  height: number;
}> = structCodec({
  vec: { wire: "Vec", codec: listCodec(floatCodec) },
  error: { wire: "Error", codec: floatCodec },
  adjustment: { wire: "Adjustment", codec: floatCodec },
  height: { wire: "Height", codec: floatCodec },
});
const tagFilter: Codec<{ tag: string; expression: string }> = structCodec({
  tag: { wire: "Tag", codec: stringCodec },
  expression: { wire: "Expr", codec: stringCodec },
});
const names = listCodec(stringCodec);
const tagMap = mapCodec(stringCodec);

/**
 * Encodes a Serf message with its type byte, for use in a user message, push/pull or query payload.
 */
export function encodeSerfMessage(message: SerfMessage): Buffer {
  switch (message.kind) {
    case "leave":
      return encodeWithType(TYPE.leave, leave, message);
    case "join":
      return encodeWithType(TYPE.join, join, message);
    case "state":
      return encodeWithType(TYPE.state, serfState, message);
    case "event":
      return encodeWithType(TYPE.event, userEvent, message);
    case "query":
      return encodeWithType(TYPE.query, query, message);
    case "response":
      return encodeWithType(TYPE.response, response, message);
    case "conflict":
      return encodeWithType(TYPE.conflict, conflictMember, message.member);
    case "key-request":
      return encodeWithType(TYPE.keyRequest, keyRequest, message);
    case "key-response":
      return encodeWithType(TYPE.keyResponse, keyResponse, message);
    case "relay": {
      const header = encodeWithType(TYPE.relay, relayHeader, {
        address: { ip: message.ip, port: message.port, zone: message.zone },
        name: message.name,
      });
      return Buffer.concat([header, message.inner]);
    }
    default:
      return assertNever(message);
  }
}

/** Decodes a Serf message. Throws `WireError` if it is malformed or of an unknown type. */
export function decodeSerfMessage(bytesIn: Uint8Array): SerfMessage {
  const from = new GossipMsgpackReader(bytesIn, 1);
  switch (bytesIn[0]) {
    case TYPE.leave:
      return { kind: "leave", ...leave.read(from) };
    case TYPE.join:
      return { kind: "join", ...join.read(from) };
    case TYPE.state:
      return { kind: "state", ...serfState.read(from) };
    case TYPE.event:
      return { kind: "event", ...userEvent.read(from) };
    case TYPE.query:
      return { kind: "query", ...query.read(from) };
    case TYPE.response:
      return { kind: "response", ...response.read(from) };
    case TYPE.conflict:
      return { kind: "conflict", member: conflictMember.read(from) };
    case TYPE.keyRequest:
      return { kind: "key-request", ...keyRequest.read(from) };
    case TYPE.keyResponse:
      return { kind: "key-response", ...keyResponse.read(from) };
    case TYPE.relay: {
      const { address, name: to } = relayHeader.read(from);
      return {
        kind: "relay",
        ...address,
        name: to,
        inner: Uint8Array.from(bytesIn.subarray(from.position)),
      };
    }
    default:
      throw new WireError(`Cannot read Serf message: type ${bytesIn[0] ?? "nothing"} is unknown`);
  }
}

/** Encodes tags as node metadata. The caller must enforce the 512-byte limit. */
export function encodeTags(tags: ReadonlyMap<string, string>): Buffer {
  return encodeWithType(META_MAGIC, tagMap, tags);
}

/**
 * Decodes node metadata into tags. Metadata that does not start with the magic byte is treated as
 * the `role` tag (Serf protocol 2). If the tag map is malformed, returns the tags decoded before
 * the error.
 */
export function decodeTags(meta: Uint8Array | undefined): ReadonlyMap<string, string> {
  if (meta === undefined || meta[0] !== META_MAGIC)
    return new Map([["role", Buffer.from(meta ?? []).toString("utf8")]]);
  const tags = new Map<string, string>();
  try {
    const from = new GossipMsgpackReader(meta, 1);
    for (let left = from.map(); left > 0; left--) tags.set(from.text(), from.text());
  } catch (problem) {
    if (!(problem instanceof WireError)) throw problem;
  }
  return tags;
}

/** Encodes a coordinate as the payload of a direct ack. */
export function encodeCoordinate(value: Coordinate): Buffer {
  return encodeWithType(COORDINATE_VERSION, coordinate, value);
}

/**
 * Decodes a coordinate. Returns `undefined` if it is absent or has an unknown version, and throws
 * `WireError` if it is malformed.
 */
export function decodeCoordinate(ackPayload: Uint8Array | undefined): Coordinate | undefined {
  if (ackPayload === undefined || ackPayload[0] !== COORDINATE_VERSION) return undefined;
  const read = coordinate.read(new GossipMsgpackReader(ackPayload, 1));
  return { ...read, vec: read.vec ?? [] };
}

export function encodeQueryFilter(filter: QueryFilter): Buffer {
  return filter.kind === "nodes"
    ? encodeWithType(FILTER.nodes, names, filter.names)
    : encodeWithType(FILTER.tag, tagFilter, filter);
}

/**
 * Decodes a query filter. Returns `undefined` for an unknown type, which matches no node, and
 * throws `WireError` if it is malformed.
 */
export function decodeQueryFilter(bytesIn: Uint8Array | undefined): QueryFilter | undefined {
  if (bytesIn?.[0] === FILTER.nodes)
    return { kind: "nodes", names: names.read(new GossipMsgpackReader(bytesIn, 1)) ?? [] };
  if (bytesIn?.[0] === FILTER.tag)
    return { kind: "tag", ...tagFilter.read(new GossipMsgpackReader(bytesIn, 1)) };
  return undefined;
}
