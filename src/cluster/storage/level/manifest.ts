import { VarintReader } from "./varint.ts";

/** The live files that a LevelDB manifest lists. */
export interface LevelDbManifest {
  /** The lowest live write-ahead log number, or 0 before LevelDB's first open. */
  readonly logNumber: number;
  /** Tables in use: number → size in bytes. */
  readonly tables: ReadonlyMap<number, number>;
}

/** The field tags of manifest records, as defined in LevelDB's db/version_edit.cc. */
const TAG = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLog: 9,
} as const;

/** Replays the edits in a manifest. Throws a plain `Error` if a record is malformed. */
export function readManifest(records: readonly Buffer[]): LevelDbManifest {
  const tables = new Map<number, number>();
  let logNumber = 0;
  for (const record of records) {
    const reader = new VarintReader(record);
    while (!reader.ended) {
      const tag = reader.number();
      switch (tag) {
        case TAG.comparator:
          reader.text();
          break;
        case TAG.logNumber:
          logNumber = reader.number();
          break;
        case TAG.nextFile:
        case TAG.lastSequence:
        case TAG.previousLog:
          reader.number();
          break;
        case TAG.compactPointer:
          reader.number();
          reader.text();
          break;
        case TAG.deletedFile:
          reader.number();
          tables.delete(reader.number());
          break;
        case TAG.newFile:
          addTable(reader, tables);
          break;
        default:
          throw new Error(`field ${tag} is unknown`);
      }
    }
  }
  return { logNumber, tables };
}

function addTable(reader: VarintReader, tables: Map<number, number>): void {
  reader.number(); // Skip the table's level.
  const number = reader.number();
  tables.set(number, reader.number());
  reader.text(); // Skip the table's smallest key.
  reader.text(); // Skip the table's largest key.
}
