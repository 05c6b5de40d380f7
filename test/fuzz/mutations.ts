import { createSeededRandom } from "../support/numbers.ts";

/** Maximum input size. Small inputs allow more iterations. */
const MAX_INPUT_BYTES = 16 * 1024;

/** Fragments that commonly break parsers. */
const NASTY = [
  "",
  "\0",
  "\ufeff",
  "\u2028",
  "\ud800",
  "\\",
  '"',
  "'",
  "%",
  "%2",
  "%00",
  "%ff",
  "../",
  "//",
  "\r\n",
  "\n\n",
  "-1",
  "-0",
  "1e999",
  "0x7fffffffffffffff",
  "18446744073709551616",
  "9007199254740993",
  "NaN",
  "null",
  "true",
  "[]",
  "{}",
  "[",
  "{",
  "(",
  "${",
  "<<EOF\n",
  "/*",
  "#",
  "__proto__",
  "constructor",
  "toString",
  "&a",
  "*a",
];

/** Generates an input from a seed by mutating a sample or an empty buffer. */
export function generateInput(seed: number, samples: readonly Buffer[]): Buffer {
  const below = createSeededRandom(seed);
  // discard the first values, which are similar for adjacent seeds
  for (let turn = 0; turn < 3; turn++) below(2);
  const pick = <T>(all: readonly T[]): T | undefined => all[below(Math.max(1, all.length))];
  let bytes: Buffer = below(20) === 0 ? Buffer.alloc(0) : Buffer.from(pick(samples) ?? "");
  for (let left = 1 + below(6); left > 0; left--) bytes = mutate(bytes, { below, pick, samples });
  return bytes.subarray(0, MAX_INPUT_BYTES);
}

interface MutationContext {
  readonly below: (limit: number) => number;
  readonly pick: <T>(all: readonly T[]) => T | undefined;
  readonly samples: readonly Buffer[];
}

function mutate(bytes: Buffer, { below, pick, samples }: MutationContext): Buffer {
  const at = below(bytes.length + 1);
  const end = Math.min(bytes.length, at + 1 + below(below(2) === 0 ? 4 : 64));
  const around = (middle: Uint8Array, after = at): Buffer =>
    Buffer.concat([bytes.subarray(0, at), middle, bytes.subarray(after)]);
  const part = bytes.subarray(at, end);
  switch (below(10)) {
    case 0:
      return around(Buffer.from([below(256)]), end);
    case 1:
      return around(Buffer.from([(bytes[at] ?? 0) ^ (1 << below(8))]), at + 1);
    case 2:
      return around(Buffer.alloc(0), end);
    case 3:
      return around(part);
    case 4:
      return around(
        Buffer.concat(Array.from({ length: 1 + below(below(20) === 0 ? 4000 : 20) }, () => part)),
      );
    case 5:
      return around(
        Buffer.from([pick([0, 0x7f, 0x80, 0xff]) ?? 0, pick([0, 0xff]) ?? 0].slice(below(2))),
        end,
      );
    case 6: {
      const other = pick(samples) ?? bytes;
      const from = below(other.length + 1);
      return around(other.subarray(from, from + 1 + below(64)), below(2) === 0 ? at : end);
    }
    case 7:
      return bytes.subarray(0, at);
    default:
      return around(Buffer.from(pick(NASTY) ?? ""), below(2) === 0 ? at : end);
  }
}
