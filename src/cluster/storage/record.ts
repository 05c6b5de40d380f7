import { crc32 } from "node:zlib";
import { assert, assertNever } from "../../lib/util/assert.ts";
import { asLogIndex, asNodeId, asTerm, type LogIndex, type NodeId } from "../../lib/util/ids.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  type HardState,
  lineageSchema,
  type RaftConfiguration,
  type RaftConfigurationServer,
  type RaftLogEntry,
} from "../raft/index.ts";

/*
 * A segment is a sequence of entries, each prefixed with its length (u32).
 *
 * Entry: crc u32 | previous crc u32 | kind u8 | term u48 | index u48 | payload
 *
 * Head record: crc u32 | sequence u48 | term u48 | last index u48 | last crc u32 | compacted to u48
 * | vote (UTF-8, remaining bytes). The term and index of a vote floor, if there is one, and the
 * commit index follow the vote, after spaces.
 * Earlier ones read the whole text as a vote for an unknown server.
 *
 * Each CRC covers the rest of its record. Each entry stores the CRC of the previous entry, and the
 * head record stores the CRC of the last entry. This chain detects a lost entry, or a stale one
 * that reappears after a truncation.
 */

const KIND = { noop: 0, command: 1, config: 2 } as const;
const LENGTH_BYTES = 4;
const ENTRY_HEADER_BYTES = 21;
const HEAD_HEADER_BYTES = 32;
const NO_BYTES = Buffer.alloc(0);

/** A decoded entry that has been verified only against its own checksum. */
export interface EntryRecord {
  readonly entry: RaftLogEntry;
  readonly crc: number;
  readonly previousCrc: number;
}

/** Log metadata, which is rewritten with every batch and describes the log as of that batch. */
export interface LogMetadata {
  /** Incremented with every batch. */
  readonly sequence: number;
  readonly hardState: HardState;
  /** A lower bound on the commit index. */
  readonly commitIndex: number;
  readonly lastIndex: LogIndex;
  /** The checksum of the entry at `lastIndex`; 0 before the first entry. */
  readonly lastCrc: number;
  /** Entries up to this index may have been deleted. */
  readonly compactedTo: LogIndex;
}

/** Encodes consecutive entries into one new buffer, copying each payload once. */
export function encodeSegment(
  entries: readonly RaftLogEntry[],
  previousCrc: number,
): { readonly bytes: Buffer; readonly crcs: readonly number[] } {
  const payloads = entries.map(encodePayload);
  const sizeBytes = payloads.reduce(
    (sum, payload) => sum + LENGTH_BYTES + ENTRY_HEADER_BYTES + payload.length,
    0,
  );
  const bytes = Buffer.allocUnsafe(sizeBytes);
  const crcs: number[] = [];
  let at = 0;
  let previous = previousCrc;
  entries.forEach((entry, number) => {
    const payload = payloads[number] ?? NO_BYTES;
    const length = ENTRY_HEADER_BYTES + payload.length;
    bytes.writeUInt32BE(length, at);
    const record = bytes.subarray(at + LENGTH_BYTES, at + LENGTH_BYTES + length);
    previous = encodeEntry(record, entry, { payload, previousCrc: previous });
    crcs.push(previous);
    at += LENGTH_BYTES + length;
  });
  return { bytes, crcs };
}

/**
 * Yields a segment's entries in order. At the first invalid checksum or length, yields `undefined`
 * and stops.
 */
export function* decodeSegment(bytes: Buffer): Generator<EntryRecord | undefined> {
  for (let at = 0; at < bytes.length; ) {
    const length =
      at + LENGTH_BYTES <= bytes.length ? bytes.readUInt32BE(at) : Number.POSITIVE_INFINITY;
    at += LENGTH_BYTES + length;
    const record = at <= bytes.length ? decodeEntry(bytes.subarray(at - length, at)) : undefined;
    yield record;
    if (record === undefined) return;
  }
}

/** Yields the intact entries that start anywhere in damaged bytes, but not inside another one. */
export function* findEntries(bytes: Buffer): Generator<EntryRecord> {
  for (let at = LENGTH_BYTES; at + ENTRY_HEADER_BYTES <= bytes.length; at++) {
    const length = bytes.readUInt32BE(at - LENGTH_BYTES);
    if (length < ENTRY_HEADER_BYTES || at + length > bytes.length) continue;
    // Most offsets fail this test of the kind and the term, which is cheaper than the checksum.
    if (bytes.readUInt8(at + 8) > KIND.config || bytes.readUInt16BE(at + 9) !== 0) continue;
    const record = decodeEntry(bytes.subarray(at, at + length));
    if (record === undefined) continue;
    yield record;
    at += LENGTH_BYTES + length - 1;
  }
}

/** Encodes an entry into `record`, which must have the exact length, and returns its checksum. */
function encodeEntry(
  record: Buffer,
  entry: RaftLogEntry,
  from: { readonly payload: Uint8Array; readonly previousCrc: number },
): number {
  record.writeUInt32BE(from.previousCrc, 4);
  record[8] = KIND[entry.kind];
  record.writeUIntBE(entry.term, 9, 6);
  record.writeUIntBE(entry.index, 15, 6);
  record.set(from.payload, ENTRY_HEADER_BYTES);
  return writeChecksum(record);
}

/**
 * Decodes an entry, or returns `undefined` if its checksum fails. The entry's data is a view of
 * `bytes`.
 */
function decodeEntry(bytes: Buffer): EntryRecord | undefined {
  if (!hasValidChecksum(bytes, ENTRY_HEADER_BYTES)) return undefined;
  const term = asTerm(bytes.readUIntBE(9, 6));
  const index = asLogIndex(bytes.readUIntBE(15, 6));
  const payload = bytes.subarray(ENTRY_HEADER_BYTES);
  const base = { crc: bytes.readUInt32BE(0), previousCrc: bytes.readUInt32BE(4) };
  switch (bytes[8]) {
    case KIND.noop:
      return { ...V8_SPREAD_WORKAROUND, ...base, entry: { kind: "noop", term, index } };
    case KIND.command:
      return {
        ...V8_SPREAD_WORKAROUND,
        ...base,
        entry: { kind: "command", term, index, data: payload },
      };
    case KIND.config:
      return {
        ...V8_SPREAD_WORKAROUND,
        ...base,
        entry: {
          kind: "config",
          term,
          index,
          configuration: decodeConfiguration(JSON.parse(payload.toString("utf8"))),
        },
      };
    default:
      return undefined;
  }
}

export function encodeLogMetadata(head: LogMetadata): Buffer {
  const { votedFor = "", floor } = head.hardState;
  const text = floor === undefined ? votedFor : `${votedFor} ${floor.term} ${floor.index}`;
  const vote = Buffer.from(head.commitIndex > 0 ? `${text} ${head.commitIndex}` : text, "utf8");
  const bytes = Buffer.allocUnsafe(HEAD_HEADER_BYTES + vote.length);
  bytes.writeUIntBE(head.sequence, 4, 6);
  bytes.writeUIntBE(head.hardState.term, 10, 6);
  bytes.writeUIntBE(head.lastIndex, 16, 6);
  bytes.writeUInt32BE(head.lastCrc, 22);
  bytes.writeUIntBE(head.compactedTo, 26, 6);
  bytes.set(vote, HEAD_HEADER_BYTES);
  writeChecksum(bytes);
  return bytes;
}

/** Decodes the head record, or returns `undefined` if its checksum fails. */
export function decodeLogMetadata(bytes: Buffer): LogMetadata | undefined {
  if (!hasValidChecksum(bytes, HEAD_HEADER_BYTES)) return undefined;
  const [vote = "", ...numbers] = bytes.toString("utf8", HEAD_HEADER_BYTES).split(" ");
  const commitIndex = numbers.length % 2 === 1 ? Number(numbers.pop()) : 0;
  const [floorTerm, floorIndex] = numbers;
  return {
    sequence: bytes.readUIntBE(4, 6),
    hardState: {
      term: asTerm(bytes.readUIntBE(10, 6)),
      votedFor: vote === "" ? undefined : asNodeId(vote),
      ...(floorIndex !== undefined && {
        floor: { term: asTerm(Number(floorTerm)), index: asLogIndex(Number(floorIndex)) },
      }),
    },
    commitIndex,
    lastIndex: asLogIndex(bytes.readUIntBE(16, 6)),
    lastCrc: bytes.readUInt32BE(22),
    compactedTo: asLogIndex(bytes.readUIntBE(26, 6)),
  };
}

/** Decodes a configuration from parsed JSON. Throws a plain `Error` if it is malformed. */
export function decodeConfiguration(json: unknown): RaftConfiguration {
  const servers = field(json, "servers");
  if (!Array.isArray(servers)) throw new Error("servers is not a list");
  const [epoch, recoveredAt] = [field(json, "epoch"), field(json, "recoveredAt")];
  const lineage = field(json, "lineage");
  return {
    servers: servers.map(decodeServer),
    ...(typeof epoch === "string" && { epoch }),
    ...(typeof recoveredAt === "number" && { recoveredAt }),
    ...(lineage !== undefined && { lineage: lineageSchema(lineage, "lineage") }),
  };
}

function decodeServer(json: unknown): RaftConfigurationServer {
  const suffrage = field(json, "suffrage");
  if (suffrage !== "voter" && suffrage !== "learner")
    throw new Error("suffrage is neither voter nor learner");
  return {
    id: nodeId(textField(json, "id")),
    address: textField(json, "address"),
    suffrage,
    name: textField(json, "name"),
  };
}

function nodeId(text: string): NodeId {
  if (text === "") throw new Error("id is empty");
  return asNodeId(text);
}

function textField(json: unknown, name: string): string {
  const value = field(json, name);
  if (typeof value !== "string") throw new Error(`${name} is not text`);
  return value;
}

function field(json: unknown, name: string): unknown {
  if (typeof json !== "object" || json === null) throw new Error("not an object");
  return (json as Readonly<Record<string, unknown>>)[name];
}

function encodePayload(entry: RaftLogEntry): Uint8Array {
  switch (entry.kind) {
    case "noop":
      return NO_BYTES;
    case "command":
      return entry.data;
    case "config":
      return Buffer.from(JSON.stringify(entry.configuration), "utf8");
    default:
      return assertNever(entry);
  }
}

function writeChecksum(bytes: Buffer): number {
  const crc = crc32(bytes.subarray(4));
  bytes.writeUInt32BE(crc, 0);
  return crc;
}

function hasValidChecksum(bytes: Buffer, minBytes: number): boolean {
  assert(minBytes >= 4, "a record has room for its checksum");
  return bytes.length >= minBytes && crc32(bytes.subarray(4)) === bytes.readUInt32BE(0);
}
