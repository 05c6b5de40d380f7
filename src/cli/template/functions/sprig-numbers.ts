// Sprig's functions for numbers. They convert any argument, and read one that is no number as 0.
import {
  getNumericValue,
  TemplateFloat,
  type TemplateFunction,
  type TemplateValue,
} from "../../../lib/template/values.ts";
import { define, type FunctionTable, toInteger, toText } from "./arguments.ts";
import { DECIMAL_FLOAT, toSmallestInteger } from "./numbers.ts";

/** An integer as in Go's source code, where a leading zero marks an octal one. */
const GO_INTEGER =
  /^([-+]?)(0x(?:_?[\da-f]){1,64}|0o?(?:_?[0-7]){1,64}|0b(?:_?[01]){1,64}|0|[1-9](?:_?\d){0,18})(?:\.0+)?$/i;

export const SPRIG_NUMBER_FUNCTIONS: FunctionTable = {
  sprig_int: define([convertToInteger], toSmallestInteger),
  sprig_atoi: define([toText], (text) =>
    /^[-+]?\d{1,100}$/.test(text) ? toSmallestInteger(clampTo64Bits(BigInt(text))) : 0,
  ),
  sprig_add1: define([convertToInteger], (a) => wrapAround(a + 1n)),
  sprig_add: defineReduction((a, b) => a + b),
  sprig_mul: defineReduction((a, b) => a * b),
  sprig_max: defineReduction((a, b) => (a > b ? a : b)),
  sprig_min: defineReduction((a, b) => (a < b ? a : b)),
  sprig_sub: define([convertToInteger, convertToInteger], (a, b) => wrapAround(a - b)),
  sprig_div: define([convertToInteger, convertToInteger], (a, b) => wrapAround(a / b)),
  sprig_mod: define([convertToInteger, convertToInteger], (a, b) => wrapAround(a % b)),
  sprig_round: (value, places, threshold = new TemplateFloat(0.5)) =>
    round(convertToFloat(value), toInteger(places), convertToFloat(threshold)),
};

function defineReduction(combine: (a: bigint, b: bigint) => bigint): TemplateFunction {
  return (first, ...others) =>
    wrapAround(others.map(convertToInteger).reduce(combine, convertToInteger(first)));
}

function wrapAround(value: bigint): number | bigint {
  return toSmallestInteger(BigInt.asIntN(64, value));
}

function clampTo64Bits(value: bigint): bigint {
  if (BigInt.asIntN(64, value) === value) return value;
  return value < 0n ? -(2n ** 63n) : 2n ** 63n - 1n;
}

/** Drops a float's fraction. Text with a fraction, or beyond 64 bits, becomes 0. */
function convertToInteger(value: TemplateValue): bigint {
  if (typeof value === "boolean") return BigInt(value);
  if (typeof value !== "string") {
    const number = getNumericValue(value) ?? 0;
    return typeof number === "bigint" ? number : BigInt(Math.trunc(number));
  }
  const [, sign, digits = "0"] = GO_INTEGER.exec(value) ?? [];
  const magnitude = BigInt(digits.replaceAll("_", "").replace(/^0(?=\d)/, "0o"));
  const integer = sign === "-" ? -magnitude : magnitude;
  return clampTo64Bits(integer) === integer ? integer : 0n;
}

function convertToFloat(value: TemplateValue): number {
  if (typeof value === "string") return DECIMAL_FLOAT.test(value) ? Number(value) : 0;
  return Number(getNumericValue(value) ?? value === true);
}

/** Rounds up if the fraction reaches `threshold`. A negative number is always rounded down. */
function round(value: number, places: number, threshold: number): TemplateFloat {
  const scale = 10 ** places;
  const scaled = value * scale;
  return new TemplateFloat(
    (scaled % 1 >= threshold ? Math.ceil(scaled) : Math.floor(scaled)) / scale,
  );
}
