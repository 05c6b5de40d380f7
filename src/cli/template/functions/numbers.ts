import {
  getNumericValue,
  isTemplateInteger,
  TemplateFloat,
  type TemplateFunction,
  type TemplateValue,
} from "../../../lib/template/values.ts";
import { parseGoBool } from "../../../lib/util/encoding/go-quote.ts";
import { createTypeError, define, type FunctionTable, toAny, toText } from "./arguments.ts";

const MAX_LOOP_COUNT = 1_000_000;
export const DECIMAL_FLOAT = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;

/** As in consul-template, the left operand comes last, so that `5 | subtract 2` is 3. */
export const NUMBER_FUNCTIONS: FunctionTable = {
  add: defineOperator(
    (a, b) => a + b,
    (a, b) => a + b,
  ),
  subtract: defineOperator(
    (a, b) => a - b,
    (a, b) => a - b,
  ),
  multiply: defineOperator(
    (a, b) => a * b,
    (a, b) => a * b,
  ),
  divide: defineOperator(
    (a, b) => a / b,
    (a, b) => a / b,
  ),
  modulo: define([toBigInt, toBigInt], (b, a) => toSmallestInteger(a % b)),
  minimum: define([toAny, toAny], (b, a) => (toNumber(a) < toNumber(b) ? a : b)),
  maximum: define([toAny, toAny], (b, a) => (toNumber(a) > toNumber(b) ? a : b)),
  parseInt: define([toText], (text) => parseInteger(text, BigInt.asIntN)),
  parseUint: define([toText], (text) => parseInteger(text, BigInt.asUintN)),
  parseFloat: define([toText], (text) => new TemplateFloat(parseFloat64(text))),
  parseBool: define([toText], (text) => parseGoBool(text || "false") ?? refuseText("a boolean")),
  loop,
};

export function toSmallestInteger(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** Creates an operator whose result wraps around at 64 bits, or is a float if an operand is. */
function defineOperator(
  onIntegers: (a: bigint, b: bigint) => bigint,
  onFloats: (a: number, b: number) => number,
): TemplateFunction {
  return define([toAny, toAny], (b, a) =>
    isTemplateInteger(a) && isTemplateInteger(b)
      ? toSmallestInteger(BigInt.asIntN(64, onIntegers(BigInt(a), BigInt(b))))
      : new TemplateFloat(onFloats(Number(toNumber(a)), Number(toNumber(b)))),
  );
}

function toNumber(value: TemplateValue): number | bigint {
  const number = getNumericValue(value);
  if (number === undefined) throw createTypeError("a number", value);
  return number;
}

function toBigInt(value: TemplateValue): bigint {
  if (!isTemplateInteger(value)) throw createTypeError("int", value);
  return BigInt(value);
}

/** Parses a decimal integer that `wrap` leaves unchanged at 64 bits. Empty text is 0. */
function parseInteger(text: string, wrap: typeof BigInt.asIntN): number | bigint {
  const value = /^([-+]?\d{1,100})?$/.test(text) ? BigInt(text) : undefined;
  if (value === undefined || wrap(64, value) !== value) refuseText("a 64-bit integer");
  return toSmallestInteger(value);
}

function parseFloat64(text: string): number {
  if (/^nan$/i.test(text)) return Number.NaN;
  if (/^[-+]?inf(inity)?$/i.test(text)) return Number(text.replace(/inf.*/i, "Infinity"));
  const isValid = text === "" || (DECIMAL_FLOAT.test(text) && Number.isFinite(Number(text)));
  return isValid ? Number(text) : refuseText("a number");
}

function refuseText(expected: string): never {
  throw new Error(`the text is not ${expected}`);
}

/** Lists the integers from 0 or the first bound up to, and without, the last one. */
function loop(...args: readonly TemplateValue[]): readonly number[] {
  if (args.length < 1 || args.length > 2)
    throw new Error(`wrong number of args: want 1 or 2 got ${args.length}`);
  const [start = 0, end = 0] = (args.length === 1 ? [0, ...args] : args).map((bound) =>
    Number(typeof bound === "string" ? parseInteger(bound, BigInt.asIntN) : toBigInt(bound)),
  );
  if (end - start > MAX_LOOP_COUNT)
    throw new Error(`the loop exceeds the limit of ${MAX_LOOP_COUNT} iterations`);
  return Array.from({ length: end - start }, (_, at) => start + at);
}
