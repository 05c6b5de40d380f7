import { encodeMsgpack } from "../../../lib/util/msgpack.ts";

interface Member {
  readonly name: string;
  readonly nameBytes: Uint8Array;
  value: unknown;
  valueBytes: Uint8Array;
}

/** The type byte of an object in `encodeMsgpack`. Two bytes with the number of its members follow. */
const MAP_16 = 0xde;

/** Gives the bytes of `encodeMsgpack([table, row])` for one row after another, and encodes only the members that differ from the row before. */
export class RowEncoder {
  readonly #head: Buffer;
  readonly #members: Member[] = [];

  constructor(table: string) {
    this.#head = Buffer.concat([encodeMsgpack([table, null]).subarray(0, -1), Buffer.of(MAP_16, 0, 0)]);
  }

  /** The pieces are valid until the next call. */
  encode(row: object): readonly Uint8Array[] {
    const pieces: Uint8Array[] = [this.#head];
    let count = 0;
    for (const name in row) {
      const { nameBytes, valueBytes } = this.#member(count++, name, row[name as keyof object]);
      pieces.push(nameBytes, valueBytes);
    }
    this.#head.writeUInt16BE(count, this.#head.length - 2);
    return pieces;
  }

  #member(at: number, name: string, value: unknown): Member {
    let member = this.#members[at];
    if (member?.name !== name) {
      member = { name, nameBytes: encodeMsgpack(name), value, valueBytes: encodeMsgpack(value) };
      this.#members[at] = member;
    } else if (!Object.is(member.value, value)) {
      member.value = value;
      member.valueBytes = encodeMsgpack(value);
    }
    return member;
  }
}
