import { salvageLogFile } from "./log-file.ts";
import { salvageSstable, verifySstable } from "./table-file.ts";
import { VarintReader } from "./varint.ts";

/** A batch starts with its sequence number (u64) and its number of operations (u32). */
const BATCH_HEADER_BYTES = 12;
/** A key in a table ends with the operation (u8) and its sequence number (u56). */
const KEY_TAG_BYTES = 8;
const PUT = 1;

export type StoredValue = readonly [key: Buffer, value: Buffer];

/**
 * Returns every intact value in one of LevelDB's files, including those that were later deleted or
 * overwritten, and a description of the file's first damage.
 */
export function readStoredValues(
  name: string,
  content: Buffer,
): { readonly values: readonly StoredValue[]; readonly problem: string | undefined } {
  if (name.endsWith(".log")) {
    const { records, brokenAt } = salvageLogFile(content);
    const problem =
      brokenAt === undefined
        ? undefined
        : `the record at byte ${brokenAt} is damaged or incomplete`;
    return { values: records.flatMap(readBatch), problem };
  }
  const values = [...salvageSstable(content)]
    .filter(([key]) => key.at(-KEY_TAG_BYTES) === PUT)
    .map(([key, value]) => [key.subarray(0, -KEY_TAG_BYTES), value] as const);
  return { values, problem: verifySstable(content) };
}

/** Returns the values that a record of the write-ahead log stores. */
function readBatch(record: Buffer): StoredValue[] {
  const values: StoredValue[] = [];
  try {
    for (const reader = new VarintReader(record, BATCH_HEADER_BYTES); !reader.ended; ) {
      const [operation, key] = [reader.number(), reader.text()];
      if (operation === PUT) values.push([key, reader.text()]);
    }
    return values;
  } catch {
    return []; // After damage, bytes inside a stored value can look like a record.
  }
}
