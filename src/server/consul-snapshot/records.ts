import { KvorumError } from "../../lib/util/errors.ts";
import { MAX_RECORD_BYTES, RECORD_BATCH_BYTES } from "./limits.ts";
import { IncompleteValueError, MsgpackReader, type MsgpackValue } from "./msgpack.ts";

/** The record types by number, named as `consul snapshot inspect` prints them. */
export const RECORD_NAMES = {
  0: "Register",
  2: "KVS",
  3: "Session",
  4: "ACL",
  5: "Tombstone",
  6: "CoordinateBatchUpdate",
  7: "PreparedQuery",
  9: "Autopilot",
  10: "Area",
  11: "ACLBootstrap",
  12: "Intention",
  13: "ConnectCA",
  14: "ConnectCAProviderState",
  15: "ConnectCAConfig",
  16: "Index",
  17: "ACLToken",
  19: "ACLPolicy",
  22: "ConfigEntry",
  23: "ACLRole",
  25: "ACLBindingRule",
  27: "ACLAuthMethod",
  29: "ChunkingState",
  30: "FederationState",
  31: "SystemMetadata",
  32: "ServiceVirtualIP",
  33: "FreeVirtualIP",
  34: "KindServiceName",
  35: "Peering",
  38: "PeeringTrustBundle",
  40: "PeeringSecret",
  42: "Resource",
  45: "FeatureGate",
} as const;
export type ConsulRecordName = (typeof RECORD_NAMES)[keyof typeof RECORD_NAMES];

/**
 * The record type assigned to the header. The header is the first value in the state and has no
 * type byte of its own.
 */
export const SNAPSHOT_HEADER_RECORD_TYPE = "SnapshotHeader";

export interface ConsulRecord {
  /** The name of the record type, or `Unknown(N)`. */
  readonly type: string;
  readonly value: MsgpackValue;
  readonly sizeBytes: number;
}

/**
 * Splits Consul's `state.bin` into records, and yields them in batches of bounded
 * size. The first record is the header. Throws `KvorumError` with code `corrupt`.
 */
export async function* readConsulRecords(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<readonly ConsulRecord[]> {
  const splitter = new RecordSplitter();
  for await (const chunk of chunks) yield* splitter.push(chunk);
  yield* splitter.finish();
}

class RecordSplitter {
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  /**
   * Records have no length prefix, so an incomplete record must be parsed again from its start.
   * Retrying only after the buffered input has doubled keeps the total work linear.
   */
  #retryAtBytes = 0;
  #hasHeader = false;

  *push(chunk: Uint8Array): Generator<readonly ConsulRecord[]> {
    this.#pending.push(chunk);
    this.#pendingBytes += chunk.length;
    if (this.#pendingBytes >= this.#retryAtBytes) yield* this.#parsePending();
  }

  *finish(): Generator<readonly ConsulRecord[]> {
    yield* this.#parsePending();
    if (this.#pendingBytes > 0 || !this.#hasHeader) throw new IncompleteValueError();
  }

  *#parsePending(): Generator<readonly ConsulRecord[]> {
    const bytes = Buffer.concat(this.#pending);
    const reader = new MsgpackReader(bytes);
    const records: ConsulRecord[] = [];
    let end = 0;
    let batchStart = 0;
    try {
      while (end < bytes.length) {
        const type = this.#hasHeader
          ? getRecordName(reader.readByte())
          : SNAPSHOT_HEADER_RECORD_TYPE;
        records.push({ type, value: reader.readValue(), sizeBytes: reader.position - end });
        end = reader.position;
        this.#hasHeader = true;
        if (end - batchStart < RECORD_BATCH_BYTES) continue;
        batchStart = end;
        yield records.splice(0);
      }
    } catch (error) {
      if (!(error instanceof IncompleteValueError)) throw error;
    }
    this.#pending = [bytes.subarray(end)];
    this.#pendingBytes = bytes.length - end;
    this.#retryAtBytes = 2 * this.#pendingBytes;
    if (this.#pendingBytes > MAX_RECORD_BYTES)
      throw new KvorumError("corrupt", `a record is larger than ${MAX_RECORD_BYTES} bytes`);
    yield records;
  }
}

function getRecordName(type: number): string {
  return RECORD_NAMES[type as keyof typeof RECORD_NAMES] ?? `Unknown(${type})`;
}
