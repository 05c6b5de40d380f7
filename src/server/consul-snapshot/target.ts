import type { LossKind } from "../../model/index.ts";
import type { SnapshotBuilder } from "../state/index.ts";
import type { GoStructReader } from "./fields.ts";
import type { ConsulRecordWriter } from "./record-writer.ts";

/** The destination of converted records. */
export interface ConversionTarget {
  readonly rows: SnapshotBuilder;
  /**
   * Reports that the current record is skipped. In the warning, `reason` is appended to the name of
   * the record type.
   */
  skip(kind: LossKind, reason: string): void;
  /** Reports that a restored record does not work as it did in Consul. */
  warn(kind: LossKind, message: string): void;
  /** Reports a service instance that depends on the service mesh. */
  countMeshInstance(): void;
}

/** Converts one record. Throws `KvorumError` or `JsonDecodeError` if it is invalid. */
export type RecordConverter = (record: GoStructReader, target: ConversionTarget) => void;

export interface RaftIndexes {
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** Returns a record's indexes. They are at least 1, because index 0 means that a row is missing. */
export function readIndexes(record: GoStructReader): RaftIndexes {
  return {
    createIndex: record.index("CreateIndex") || 1,
    modifyIndex: record.index("ModifyIndex") || 1,
  };
}

/** The destination of exported rows. */
export interface ExportTarget {
  readonly records: ConsulRecordWriter;
  /** Reports an item that Consul will lack. In the warning, `noun` follows the number of items. */
  omit(kind: LossKind, noun: string, count?: number): void;
}
