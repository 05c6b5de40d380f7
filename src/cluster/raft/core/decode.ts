import { BadRequestError } from "../../../lib/util/errors.ts";
import {
  MAX_ENTRIES_PER_RECEIVED_MESSAGE,
  MAX_RECEIVED_CHUNK_BYTES,
  MAX_SERVERS,
} from "./limits.ts";
import { lineageSchema, termEndsSchema } from "./lineage.ts";
import type { WireMessage } from "./messages.ts";
import type { RaftConfiguration, RaftLogEntry, SnapshotMeta } from "./types.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * Validates a received Raft message and returns the same object. Throws `BadRequestError` naming
 * the invalid field. Unknown fields are ignored.
 */
export function decodeRaftMessage(raw: unknown): WireMessage {
  const message = expectObject(raw, "message");
  expectUint(message, "term");
  if (message["epoch"] !== undefined) expectString(message, "epoch");
  switch (message["kind"]) {
    case "append":
      checkAppend(message);
      break;
    case "append-ok":
      expectUint(message, "match");
      break;
    case "append-reject":
      expectUint(message, "prevIndex");
      expectUint(message, "conflictIndex");
      expectUint(message, "conflictTerm");
      break;
    case "heartbeat":
      expectUint(message, "commit");
      expectUint(message, "sent");
      expectUint(message, "read");
      expectUint(message, "silentMs");
      if (message["leaderCommit"] !== undefined) expectUint(message, "leaderCommit");
      if (message["lowDisks"] !== undefined) checkServerIds(message, "lowDisks");
      break;
    case "heartbeat-ok":
      expectUint(message, "sent");
      expectUint(message, "read");
      expectUint(message, "leaseMs");
      if (message["lowDisk"] !== undefined) expectBoolean(message, "lowDisk");
      break;
    case "commit":
      expectUint(message, "commit");
      break;
    case "vote-request":
      expectBoolean(message, "pre");
      expectBoolean(message, "force");
      expectUint(message, "lastIndex");
      expectUint(message, "lastTerm");
      break;
    case "vote-response":
      expectBoolean(message, "pre");
      expectBoolean(message, "granted");
      break;
    case "snapshot":
      checkChunk(message);
      break;
    case "snapshot-ack":
      expectUint(message, "index");
      expectUint(message, "offset");
      expectBoolean(message, "failed");
      break;
    case "timeout-now":
      expectUint(message, "sent");
      break;
    case "probe":
    case "probe-ok":
      expectUint(message, "round");
      if (message["delayMs"] !== undefined) expectUint(message, "delayMs");
      break;
    case "wrong-epoch":
      break;
    case "admission-request":
      expectString(message, "nonce");
      break;
    case "admission":
      expectString(message, "nonce");
      expectUint(message, "index");
      break;
    default:
      throw new BadRequestError("Invalid raft message: unknown kind");
  }
  return raw as WireMessage;
}

/** Validates a stored or received log entry. */
function decodeEntry(raw: unknown): RaftLogEntry {
  const entry = expectObject(raw, "entry");
  expectUint(entry, "term");
  expectUint(entry, "index");
  switch (entry["kind"]) {
    case "command":
      if (!(entry["data"] instanceof Uint8Array)) throwInvalid("data");
      break;
    case "config":
      decodeConfiguration(entry["configuration"]);
      break;
    case "noop":
      break;
    default:
      throwInvalid("entry kind");
  }
  return raw as RaftLogEntry;
}

/** Validates a configuration: unique IDs, known suffrage and at most `MAX_SERVERS` servers. */
export function decodeConfiguration(raw: unknown): RaftConfiguration {
  const fields = expectObject(raw, "configuration");
  if (fields["epoch"] !== undefined) expectString(fields, "epoch");
  if (fields["recoveredAt"] !== undefined) expectUint(fields, "recoveredAt");
  if (fields["lineage"] !== undefined) lineageSchema(fields["lineage"], "lineage");
  const servers = fields["servers"];
  if (!Array.isArray(servers) || servers.length > MAX_SERVERS) return throwInvalid("servers");
  const seen = new Set<unknown>();
  for (const server of servers) {
    const entry = expectObject(server, "server");
    expectString(entry, "id");
    expectString(entry, "address");
    expectString(entry, "name");
    if (entry["id"] === "" || seen.has(entry["id"])) throwInvalid("id");
    seen.add(entry["id"]);
    if (entry["suffrage"] !== "voter" && entry["suffrage"] !== "learner") throwInvalid("suffrage");
  }
  return raw as RaftConfiguration;
}

/** Validates snapshot metadata. */
function decodeSnapshotMeta(raw: unknown): SnapshotMeta {
  const meta = expectObject(raw, "meta");
  expectUint(meta, "index");
  expectUint(meta, "term");
  expectUint(meta, "configurationIndex");
  if (meta["termEnds"] !== undefined) termEndsSchema(meta["termEnds"], "termEnds");
  decodeConfiguration(meta["configuration"]);
  return raw as SnapshotMeta;
}

function checkServerIds(message: Fields, name: string): void {
  const ids = message[name];
  const isList = Array.isArray(ids) && ids.length <= MAX_SERVERS;
  if (!isList || ids.some((id) => typeof id !== "string")) throwInvalid(name);
}

function checkAppend(message: Fields): void {
  const prevIndex = expectUint(message, "prevIndex");
  let term = expectUint(message, "prevTerm");
  expectUint(message, "commit");
  const entries = message["entries"];
  if (!Array.isArray(entries) || entries.length > MAX_ENTRIES_PER_RECEIVED_MESSAGE)
    return throwInvalid("entries");
  const own = expectUint(message, "term");
  for (let at = 0; at < entries.length; at++) {
    const entry = decodeEntry(entries[at]);
    if (entry.index !== prevIndex + 1 + at) throwInvalid("index");
    if (entry.term < term || entry.term > own) throwInvalid("term");
    term = entry.term;
  }
}

function checkChunk(message: Fields): void {
  decodeSnapshotMeta(message["meta"]);
  const size = expectUint(message, "sizeBytes");
  const offset = expectUint(message, "offset");
  const data = message["data"];
  if (!(data instanceof Uint8Array) || data.length > MAX_RECEIVED_CHUNK_BYTES)
    return throwInvalid("data");
  if (offset + data.length > size) throwInvalid("offset");
}

function expectObject(raw: unknown, what: string): Fields {
  if (typeof raw !== "object" || raw === null) throwInvalid(what);
  return raw as Fields;
}

function expectUint(from: Fields, name: string): number {
  const value = from[name];
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throwInvalid(name);
  return value as number;
}

function expectBoolean(from: Fields, name: string): void {
  if (typeof from[name] !== "boolean") throwInvalid(name);
}

function expectString(from: Fields, name: string): void {
  const value = from[name];
  if (typeof value !== "string" || value.length > 1024) throwInvalid(name);
}

function throwInvalid(name: string): never {
  throw new BadRequestError(`Invalid raft message: bad ${name}`);
}
