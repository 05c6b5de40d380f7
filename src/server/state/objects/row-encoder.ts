import { encodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";

interface EncodedField {
  readonly name: string;
  readonly nameBytes: Uint8Array;
  value: unknown;
  valueBytes: Uint8Array;
}

/**
 * The MessagePack type byte that `encodeMsgpack` uses for objects. A two-byte field count follows
 * it.
 */
const MAP_16 = 0xde;

/**
 * Produces the same bytes as `encodeMsgpack([table, row])` for consecutive rows, re-encoding only
 * the fields that differ from the previous row.
 */
export class RowEncoder {
  readonly #head: Buffer;
  readonly #fields: EncodedField[] = [];

  constructor(table: string) {
    this.#head = Buffer.concat([
      encodeMsgpack([table, null]).subarray(0, -1),
      Buffer.of(MAP_16, 0, 0),
    ]);
  }

  /** Returns the encoded row in chunks, which are valid until the next call. */
  encode(row: object): readonly Uint8Array[] {
    const chunks: Uint8Array[] = [this.#head];
    let count = 0;
    for (const name in row) {
      const { nameBytes, valueBytes } = this.#encodeField(count++, name, row[name as keyof object]);
      chunks.push(nameBytes, valueBytes);
    }
    this.#head.writeUInt16BE(count, this.#head.length - 2);
    return chunks;
  }

  #encodeField(at: number, name: string, value: unknown): EncodedField {
    let field = this.#fields[at];
    if (field?.name !== name) {
      field = { name, nameBytes: encodeMsgpack(name), value, valueBytes: encodeMsgpack(value) };
      this.#fields[at] = field;
    } else if (!Object.is(field.value, value)) {
      field.value = value;
      field.valueBytes = encodeMsgpack(value);
    }
    return field;
  }
}
