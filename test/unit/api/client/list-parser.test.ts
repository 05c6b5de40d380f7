import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ListParser } from "../../../../src/api/client/index.ts";
import { parseSingleJsonValue } from "../../../../src/lib/util/encoding/json-parse.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

type Random = (below: number) => number;

const TEXTS = ["", "a", '"', "\\", '\\"', "},{", "],[", ",", "é", "😀", "__proto__", "\n", "7"];
const DAMAGE = ['"', "\\", ",", "[", "]", "{", "}", " ", "1", ":", "", "\u00e9"];

function createValue(next: Random, depth: number): unknown {
  const createText = () => TEXTS[next(TEXTS.length)] ?? "";
  const createMany = <T>(create: () => T) => Array.from({ length: next(3) }, create);
  const kind = next(depth > 2 ? 3 : 6);
  if (kind === 0) return [1, 12, 123, 1.5, null, true][next(6)];
  if (kind < 3) return createText() + createText();
  if (kind === 3) return createMany(() => createValue(next, depth + 1));
  return Object.fromEntries(createMany(() => [createText(), createValue(next, depth + 1)]));
}

/** Inserts, replaces, deletes or moves a few rows. */
function editRows(rows: unknown[], next: Random): void {
  const at = next(rows.length + 1);
  const removed = rows.splice(at, next(3));
  const added =
    next(3) === 0 ? removed : Array.from({ length: next(4) }, () => createValue(next, 0));
  rows.splice(next(2) === 0 ? at : next(rows.length + 1), 0, ...added);
}

function getOutcome(parse: () => unknown): unknown {
  try {
    return { value: parse() };
  } catch (error) {
    return { error: String(error) };
  }
}

describe("a list parser", () => {
  it("gives the result or the error of a full parse, after any earlier responses [slow]", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const next = createSeededRandom(seed);
      const parser = new ListParser();
      const rows: unknown[] = [];
      for (let step = 0; step < 100; step++) {
        editRows(rows, next);
        const isObject = (seed % 2 === 0) !== (next(30) === 0);
        const list = isObject ? Object.fromEntries(rows.map((row) => [String(row), row])) : rows;
        let text = seed % 5 === 0 ? `${JSON.stringify(list, null, 1)}\n` : JSON.stringify(list);
        if (next(4) === 0) {
          const at = next(3) === 0 ? text.length - next(2) : next(text.length);
          text = text.slice(0, at) + DAMAGE[next(DAMAGE.length)] + text.slice(at + next(2));
        }
        const whole = Buffer.from(text);
        const body = next(20) === 0 ? whole.subarray(0, next(whole.length)) : whole;
        assert.deepEqual(
          getOutcome(() => parser.parse(body)),
          getOutcome(() => parseSingleJsonValue(body.toString())),
          `seed ${seed}, step ${step}: ${body}`,
        );
      }
    }
  });

  for (const shape of ["array", "object"])
    it(`parses only the new rows of an ${shape}, wherever the others have moved`, () => {
      const parser = new ListParser();
      const parse = (names: string): unknown[] => {
        const members = [...names].map((name) => [name, { name, text: '\\"},{' }]);
        const list = shape === "array" ? members : Object.fromEntries(members);
        return Object.values(parser.parse(Buffer.from(JSON.stringify(list))) ?? {});
      };
      const before = parse("abcdefg");
      const positions = parse("xgabyefz").map((row) => before.indexOf(row));
      assert.deepEqual(positions, [-1, 6, 0, 1, -1, 4, 5, -1]);
    });

  it("keeps integers above 2^53 exact", () => {
    assert.deepEqual(new ListParser().parse(Buffer.from("[18446744073709551615]")), [
      2n ** 64n - 1n,
    ]);
  });
});
