// The compact forms of the most frequent calls. Naming each field costs more than its value.

import type {
  KvEntry,
  KvWriteOp,
  MethodName,
  MethodRequest,
  ReadOptions,
  ReadResponse,
  TxnOp,
  WriteId,
  WriteOptions,
} from "../../../model/index.ts";
import { WRITER_KINDS } from "../../../model/index.ts";
import { createPageCodec, type PageCodec } from "../page-codec.ts";
import type { Packed } from "./form.ts";
import {
  packEntry,
  packInstance,
  packMeta,
  packTxnResponse,
  unpackEntry,
  unpackInstance,
  unpackMeta,
  unpackTxnResponse,
} from "./rows.ts";

/** An object with every field of `T`, whose values the method's schema has yet to validate. */
type Unchecked<T> = Readonly<Record<keyof T, unknown>>;

type SetOp = Extract<KvWriteOp, { readonly verb: "set" }>;

export interface ResponseForm {
  pack(response: unknown): Packed;
  unpack(fields: Packed): unknown;
  /** The form of the pages of a large list. */
  readonly pages?: PageCodec;
}

export interface CallForm {
  readonly method: MethodName;
  packRequest(request: unknown): Packed;
  /** Returns the request with its field names. The caller must validate it. */
  unpackRequest(fields: Packed): unknown;
  readonly response: ResponseForm | undefined;
}

/** A call names its form by the position in this list. */
export const CALL_FORMS: readonly CallForm[] = [
  defineCall({
    method: "KV.Get",
    packRequest: ({ key, options }) => [key, packReadOptions(options)],
    unpackRequest: (fields) => ({ key: fields[0], options: unpackReadOptions(fields[1]) }),
    response: defineRead(
      (entry: KvEntry | undefined) => entry && packEntry(entry),
      (fields) => fields && unpackEntry(fields),
    ),
  }),
  defineCall({
    method: "KV.List",
    packRequest: ({ prefix, range, options }) => [prefix, range, packReadOptions(options)],
    unpackRequest: (fields) => ({
      prefix: fields[0],
      range: fields[1],
      options: unpackReadOptions(fields[2]),
    }),
    response: defineList(packEntry, unpackEntry),
  }),
  defineCall({
    method: "KV.Apply",
    packRequest: ({ write, wantsIndex, options }) => [
      write.verb === "set" ? packSet(write) : write,
      wantsIndex,
      packWriteOptions(options),
    ],
    unpackRequest: (fields) => ({
      write: Array.isArray(fields[0]) ? unpackSet(fields[0]) : fields[0],
      wantsIndex: fields[1],
      options: unpackWriteOptions(fields[2]),
    }),
    response: undefined,
  }),
  defineCall({
    method: "Health.ServiceNodes",
    packRequest: ({ service, connect, tags, nodeMeta, near, options }) => [
      service,
      connect,
      tags,
      nodeMeta,
      near,
      packReadOptions(options),
    ],
    unpackRequest: (fields) => ({
      service: fields[0],
      connect: fields[1],
      tags: fields[2],
      nodeMeta: fields[3],
      near: fields[4],
      options: unpackReadOptions(fields[5]),
    }),
    response: defineList(packInstance, unpackInstance),
  }),
  defineCall({
    method: "Txn.Apply",
    packRequest: ({ ops, options }) => [ops.map(packTxnOp), packWriteOptions(options)],
    unpackRequest: (fields) => ({
      ops: Array.isArray(fields[0]) ? fields[0].map(unpackTxnOp) : fields[0],
      options: unpackWriteOptions(fields[1]),
    }),
    response: { pack: packTxnResponse, unpack: unpackTxnResponse },
  }),
];

function defineCall<M extends MethodName>(form: {
  readonly method: M;
  packRequest(request: MethodRequest<M>): Packed;
  unpackRequest(fields: Packed): Unchecked<MethodRequest<M>>;
  readonly response: ResponseForm | undefined;
}): CallForm {
  return form;
}

function defineRead<T, P>(pack: (value: T) => P, unpack: (fields: P) => T): ResponseForm {
  return {
    pack: ({ value, meta }: ReadResponse<T>) => [pack(value), packMeta(meta)],
    unpack: (fields: readonly [P, ReturnType<typeof packMeta>]) => ({
      value: unpack(fields[0]),
      meta: unpackMeta(fields[1]),
    }),
  };
}

function defineList<T, P>(pack: (row: T) => P, unpack: (fields: P) => T): ResponseForm {
  const packRows = (rows: readonly T[]): readonly P[] => rows.map(pack);
  const unpackRows = (rows: readonly P[]): readonly T[] => rows.map(unpack);
  return { ...defineRead(packRows, unpackRows), pages: createPageCodec(packRows, unpackRows) };
}

function packReadOptions(options: ReadOptions): Packed {
  return [
    options.datacenter,
    options.token,
    options.consistency,
    options.maxStaleMs,
    options.minIndex,
    options.minAppliedIndex,
    options.maxWaitMs,
    options.filter,
    options.acceptsPages,
    options.floorEpoch,
    options.tracking,
    options.held,
  ];
}

function unpackReadOptions(fields: unknown): Unchecked<ReadOptions> | undefined {
  if (!Array.isArray(fields)) return undefined;
  return {
    datacenter: fields[0],
    token: fields[1],
    consistency: fields[2],
    maxStaleMs: fields[3],
    minIndex: fields[4],
    minAppliedIndex: fields[5],
    maxWaitMs: fields[6],
    filter: fields[7],
    acceptsPages: fields[8],
    floorEpoch: fields[9],
    tracking: fields[10],
    held: fields[11],
  };
}

function packWriteOptions(options: WriteOptions): Packed {
  const { datacenter, token, acceptsPages, writeId, message } = options;
  return [datacenter, token, acceptsPages, writeId && packWriteId(writeId), message];
}

function unpackWriteOptions(
  fields: unknown,
): Unchecked<Omit<WriteOptions, "callerKey" | "expectedIndex">> | undefined {
  if (!Array.isArray(fields)) return undefined;
  return {
    datacenter: fields[0],
    token: fields[1],
    acceptsPages: fields[2],
    writeId: Array.isArray(fields[3]) ? unpackWriteId(fields[3]) : fields[3],
    message: fields[4],
  };
}

function packTxnOp(op: TxnOp): Packed | TxnOp {
  return op.kind === "kv" && op.op.verb === "set" ? packSet(op.op) : op;
}

function unpackTxnOp(fields: unknown): unknown {
  return Array.isArray(fields) ? { kind: "kv", op: unpackSet(fields) } : fields;
}

function packSet({ key, value, flags, expiresAfterMs }: SetOp): Packed {
  return [key, value, flags, expiresAfterMs];
}

function unpackSet(fields: Packed): Unchecked<SetOp> {
  return {
    verb: "set",
    key: fields[0],
    value: fields[1],
    flags: fields[2],
    expiresAfterMs: fields[3],
  };
}

function packWriteId(id: WriteId): Packed {
  return [WRITER_KINDS.indexOf(id.kind), id.writer, id.sequence, id.epoch, id.index, id.isRepeat];
}

function unpackWriteId(fields: Packed): Unchecked<WriteId> {
  return {
    kind: WRITER_KINDS[fields[0] as number],
    writer: fields[1],
    sequence: fields[2],
    epoch: fields[3],
    index: fields[4],
    isRepeat: fields[5],
  };
}
