import { Packr } from "msgpackr";

export type TestRecord = readonly [type: number, value: unknown];

const packr = new Packr({ useRecords: false });

/** Encodes records as Consul's `state.bin` at index 50. */
export function encodeState(records: readonly TestRecord[]): Buffer {
  const body = records.flatMap(([type, value]) => [
    Buffer.of(type),
    Buffer.from(packr.pack(value)),
  ]);
  return Buffer.concat([packr.pack({ LastIndex: 50 }), ...body]);
}
