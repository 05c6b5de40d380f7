// The compact forms of results. Like all responses of servers, they are not validated.
import {
  type ByteString,
  byteStringToBytes,
  bytesToByteString,
  EMPTY_BYTES,
} from "../../../lib/util/byte-string.ts";
import type {
  CatalogNode,
  Check,
  InstanceWithChecks,
  KvEntry,
  ReadMeta,
  ServiceInstance,
  TxnResponse,
  TxnResult,
} from "../../../model/index.ts";
import type { AllFields } from "./form.ts";

/** The values of the fields `Keys` of `T`, in that order. */
type Values<T, Keys extends readonly (keyof T)[]> = { readonly [At in keyof Keys]: T[Keys[At]] };
type Mutable<T> = { -readonly [K in keyof T]: T[K] };

type PackedMeta = Values<
  ReadMeta,
  [
    "index",
    "lastContactMs",
    "knownLeader",
    "dataIndex",
    "filteredByAcls",
    "penultimateKey",
    "epoch",
    "isTracked",
  ]
>;

export function packMeta(row: ReadMeta): PackedMeta {
  return toTuple(
    row.index,
    row.lastContactMs,
    row.knownLeader,
    row.dataIndex,
    row.filteredByAcls,
    row.penultimateKey,
    row.epoch,
    row.isTracked,
  );
}

/** A response with `changes` never has a compact form. */
export function unpackMeta(fields: PackedMeta): ReadMeta {
  const row: Mutable<ReadMeta> = {
    index: fields[0],
    lastContactMs: fields[1],
    knownLeader: fields[2],
  } satisfies AllFields<
    Omit<
      ReadMeta,
      "dataIndex" | "filteredByAcls" | "penultimateKey" | "epoch" | "isTracked" | "changes"
    >
  >;
  if (fields[3] !== undefined) row.dataIndex = fields[3];
  if (fields[4] !== undefined) row.filteredByAcls = fields[4];
  if (fields[5] !== undefined) row.penultimateKey = fields[5];
  if (fields[6] !== undefined) row.epoch = fields[6];
  if (fields[7] !== undefined) row.isTracked = fields[7];
  return row;
}

/** Below this length, converting a value to bytes costs more than it saves. */
const MIN_BINARY_VALUE_BYTES = 256;

/** Returns the bytes of a long value that is not ASCII, whose UTF-8 is slow to decode. */
function packValue(value: ByteString): ByteString | Uint8Array {
  const isBinary =
    value.length >= MIN_BINARY_VALUE_BYTES && Buffer.byteLength(value) > value.length;
  return isBinary ? byteStringToBytes(value) : value;
}

type PackedEntry = Values<
  Omit<KvEntry, "value"> & { readonly value: ByteString | Uint8Array },
  ["key", "value", "flags", "lockIndex", "session", "createIndex", "modifyIndex", "expiresAfterMs"]
>;

export function packEntry(row: KvEntry): PackedEntry {
  return toTuple(
    row.key,
    packValue(row.value),
    row.flags,
    row.lockIndex,
    row.session,
    row.createIndex,
    row.modifyIndex,
    row.expiresAfterMs,
  );
}

export function unpackEntry(fields: PackedEntry): KvEntry {
  const row: Mutable<KvEntry> = {
    key: fields[0],
    value: typeof fields[1] === "string" ? fields[1] : bytesToByteString(fields[1]),
    flags: fields[2],
    lockIndex: fields[3],
    session: fields[4],
    createIndex: fields[5],
    modifyIndex: fields[6],
  } satisfies AllFields<Omit<KvEntry, "expiresAfterMs">>;
  if (fields[7] !== undefined) row.expiresAfterMs = fields[7];
  return row;
}

type PackedTxnResult = readonly [entry: PackedEntry, withValue: boolean] | TxnResult;
type PackedTxnResponse = readonly [
  results: readonly PackedTxnResult[],
  ...Values<TxnResponse, ["errors", "index"]>,
];

/** Packs a response that has no further pages. Omits the values that its writes have sent. */
export function packTxnResponse({ results, errors, index }: TxnResponse): PackedTxnResponse {
  const rows = results.map((result): PackedTxnResult => {
    if (result.kind !== "kv") return result;
    const { entry, withValue } = result;
    return [packEntry(withValue ? entry : { ...entry, value: EMPTY_BYTES }), withValue];
  });
  return [rows, errors, index];
}

export function unpackTxnResponse([rows, errors, index]: PackedTxnResponse): TxnResponse {
  const results = rows.map(
    (row): TxnResult =>
      "kind" in row ? row : { kind: "kv", entry: unpackEntry(row[0]), withValue: row[1] },
  );
  const response = { results, errors } satisfies AllFields<Omit<TxnResponse, "index" | "more">>;
  return index === undefined ? response : { results, errors, index };
}

type PackedInstance = readonly [PackedNode, PackedService, readonly PackedCheck[]];

export function packInstance({ node, service, checks }: InstanceWithChecks): PackedInstance {
  return toTuple(packNode(node), packService(service), checks.map(packCheck));
}

export function unpackInstance(fields: PackedInstance): InstanceWithChecks {
  return {
    node: unpackNode(fields[0]),
    service: unpackService(fields[1]),
    checks: fields[2].map(unpackCheck),
  } satisfies AllFields<InstanceWithChecks>;
}

type PackedNode = Values<
  CatalogNode,
  ["id", "node", "address", "datacenter", "taggedAddresses", "meta", "createIndex", "modifyIndex"]
>;

function packNode(row: CatalogNode): PackedNode {
  return toTuple(
    row.id,
    row.node,
    row.address,
    row.datacenter,
    row.taggedAddresses,
    row.meta,
    row.createIndex,
    row.modifyIndex,
  );
}

function unpackNode(fields: PackedNode): CatalogNode {
  return {
    id: fields[0],
    node: fields[1],
    address: fields[2],
    datacenter: fields[3],
    taggedAddresses: fields[4],
    meta: fields[5],
    createIndex: fields[6],
    modifyIndex: fields[7],
  } satisfies AllFields<CatalogNode>;
}

type PackedService = Values<
  ServiceInstance,
  [
    "node",
    "id",
    "kind",
    "service",
    "tags",
    "address",
    "taggedAddresses",
    "meta",
    "port",
    "weights",
    "enableTagOverride",
    "proxy",
    "connect",
    "createIndex",
    "modifyIndex",
    "ports",
    "socketPath",
  ]
>;

function packService(row: ServiceInstance): PackedService {
  return toTuple(
    row.node,
    row.id,
    row.kind,
    row.service,
    row.tags,
    row.address,
    row.taggedAddresses,
    row.meta,
    row.port,
    row.weights,
    row.enableTagOverride,
    row.proxy,
    row.connect,
    row.createIndex,
    row.modifyIndex,
    row.ports,
    row.socketPath,
  );
}

function unpackService(fields: PackedService): ServiceInstance {
  const row: Mutable<ServiceInstance> = {
    node: fields[0],
    id: fields[1],
    kind: fields[2],
    service: fields[3],
    tags: fields[4],
    address: fields[5],
    taggedAddresses: fields[6],
    meta: fields[7],
    port: fields[8],
    weights: fields[9],
    enableTagOverride: fields[10],
    proxy: fields[11],
    connect: fields[12],
    createIndex: fields[13],
    modifyIndex: fields[14],
  } satisfies AllFields<Omit<ServiceInstance, "ports" | "socketPath">>;
  if (fields[15] !== undefined) row.ports = fields[15];
  if (fields[16] !== undefined) row.socketPath = fields[16];
  return row;
}

type PackedCheck = Values<
  Check,
  [
    "node",
    "checkId",
    "name",
    "status",
    "notes",
    "output",
    "serviceId",
    "serviceName",
    "serviceTags",
    "type",
    "definition",
    "createIndex",
    "modifyIndex",
  ]
>;

function packCheck(row: Check): PackedCheck {
  return toTuple(
    row.node,
    row.checkId,
    row.name,
    row.status,
    row.notes,
    row.output,
    row.serviceId,
    row.serviceName,
    row.serviceTags,
    row.type,
    row.definition,
    row.createIndex,
    row.modifyIndex,
  );
}

function unpackCheck(fields: PackedCheck): Check {
  return {
    node: fields[0],
    checkId: fields[1],
    name: fields[2],
    status: fields[3],
    notes: fields[4],
    output: fields[5],
    serviceId: fields[6],
    serviceName: fields[7],
    serviceTags: fields[8],
    type: fields[9],
    definition: fields[10],
    createIndex: fields[11],
    modifyIndex: fields[12],
  } satisfies AllFields<Check>;
}

/** Avoids an array literal, which V8 may decide to allocate in the old generation from then on. */
function toTuple<Fields extends readonly unknown[]>(...fields: Fields): Fields {
  return fields;
}
