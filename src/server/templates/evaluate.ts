import { assertNever } from "../../lib/util/assert.ts";
import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import {
  type ArithmeticOperator,
  type ArithmeticTerm,
  type QueryTemplateExpression,
  type QueryTemplateValue,
  TemplateEvaluationError,
  type TemplatePosition,
} from "./expression.ts";

/** Maximum length of a prepared query template field after expansion. */
const MAX_QUERY_FIELD_LENGTH = 64 * 1024;

/** A parsed number, or 0 with the error message from Go's `strconv`. */
interface NumberParseResult<T> {
  readonly found: T;
  readonly error: string | undefined;
}

const INTEGER = /^([+-]?)(0[xX]_?[0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]*|[1-9][0-9]*)$/;
const FLOAT = /^[+-]?(([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?|inf(inity)?|nan)$/i;
const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;

/** The variables and functions available to a template. */
export interface TemplateVariables {
  readonly variables: ReadonlyMap<string, string>;
  readonly functions: ReadonlyMap<string, (argument: bigint) => string>;
}

/** Evaluates a template expression. Throws `TemplateEvaluationError` with Consul's messages. */
export function evaluateQueryTemplate(
  expression: QueryTemplateExpression,
  scope: TemplateVariables,
): QueryTemplateValue {
  switch (expression.kind) {
    case "value":
      return expression.value;
    case "variable":
      return scope.variables.get(expression.name) ?? "";
    case "joined":
      return joinParts(
        expression.parts.map((part) => formatTemplateValue(evaluateQueryTemplate(part, scope))),
      );
    case "call":
      return (
        scope.functions.get(expression.name)?.(
          toInt(evaluateQueryTemplate(expression.argument, scope)),
        ) ?? ""
      );
    case "sum":
      return expression.rest.reduce(
        (left, term) => applyOperator(left, term, { scope, at: expression.at }),
        evaluateQueryTemplate(expression.first, scope),
      );
    default:
      return assertNever(expression);
  }
}

function joinParts(parts: readonly string[]): string {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  if (length > MAX_QUERY_FIELD_LENGTH)
    throw new TemplateEvaluationError(
      `expansion exceeds the limit of ${MAX_QUERY_FIELD_LENGTH} characters`,
    );
  return parts.join("");
}

export function formatTemplateValue(value: QueryTemplateValue): string {
  return typeof value === "number" ? formatFloat(value) : String(value);
}

/**
 * Applies an arithmetic operator. Both operands are converted to the type of the first numeric
 * operand. If both operands are strings, they are parsed as integers.
 */
function applyOperator(
  left: QueryTemplateValue,
  { operator, operand }: ArithmeticTerm,
  { scope, at }: { readonly scope: TemplateVariables; readonly at: TemplatePosition },
): QueryTemplateValue {
  const right = evaluateQueryTemplate(operand, scope);
  const kind = [left, right].find((value) => typeof value !== "string") ?? 0n;
  if (typeof kind === "bigint")
    return BigInt.asIntN(64, applyIntOperator(toInt(left), operator, toInt(right)));
  if (operator === "%")
    throw new TemplateEvaluationError(
      `At column ${at.column}, line ${at.line}: modulo cannot be used with floats`,
    );
  return applyFloatOperator(toFloat(left), operator, toFloat(right));
}

/**
 * Applies an integer operator. Division by zero throws, whereas Consul 1.8.7 drops the connection.
 */
function applyIntOperator(left: bigint, operator: ArithmeticOperator, right: bigint): bigint {
  if ((operator === "/" || operator === "%") && right === 0n)
    throw new TemplateEvaluationError("__builtin_IntMath: divide by zero");
  switch (operator) {
    case "+":
      return left + right;
    case "-":
      return left - right;
    case "*":
      return left * right;
    case "/":
      return left / right;
    case "%":
      return left % right;
    default:
      return assertNever(operator);
  }
}

function applyFloatOperator(
  left: number,
  operator: Exclude<ArithmeticOperator, "%">,
  right: number,
): number {
  switch (operator) {
    case "+":
      return left + right;
    case "-":
      return left - right;
    case "*":
      return left * right;
    case "/":
      return left / right;
    default:
      return assertNever(operator);
  }
}

function toInt(value: QueryTemplateValue): bigint {
  if (typeof value === "bigint") return value;
  if (typeof value === "number")
    return Number.isFinite(value) ? BigInt.asIntN(64, BigInt(Math.trunc(value))) : 0n;
  const { found, error } = parseInt64(value);
  if (error !== undefined) throw new TemplateEvaluationError(`__builtin_StringToInt: ${error}`);
  return found;
}

function toFloat(value: QueryTemplateValue): number {
  if (typeof value !== "string") return Number(value);
  const { found, error } = parseFloat64(value);
  if (error !== undefined) throw new TemplateEvaluationError(`__builtin_StringToFloat: ${error}`);
  return found;
}

/**
 * Parses like Go's `strconv.ParseInt` with base 0: a `0x`, `0b`, `0o` or `0` prefix selects the
 * base.
 */
function parseInt64(text: string): NumberParseResult<bigint> {
  const [, sign = "", digits = ""] = INTEGER.exec(text) ?? [];
  if (digits === "")
    return { found: 0n, error: `strconv.ParseInt: parsing ${quoteGoString(text)}: invalid syntax` };
  const octal = /^0[0-7]+$/.test(digits);
  const plain = octal ? `0o${digits.slice(1)}` : digits.replaceAll("_", "");
  const size = /^\d+$/.test(plain) ? parseSaturatingBigInt(plain) : BigInt(plain);
  const found = sign === "-" ? -size : size;
  return found < MIN || found > MAX
    ? { found: 0n, error: `strconv.ParseInt: parsing ${quoteGoString(text)}: value out of range` }
    : { found, error: undefined };
}

/** Parses like Go's `strconv.ParseFloat`, but accepts only decimal numbers. */
function parseFloat64(text: string): NumberParseResult<number> {
  if (!FLOAT.test(text))
    return {
      found: 0,
      error: `strconv.ParseFloat: parsing ${quoteGoString(text)}: invalid syntax`,
    };
  const sign = text.startsWith("-") ? -1 : 1;
  if (/nan$/i.test(text)) return { found: Number.NaN, error: undefined };
  if (/inf/i.test(text)) return { found: sign * Number.POSITIVE_INFINITY, error: undefined };
  const found = Number(text);
  return Number.isFinite(found)
    ? { found, error: undefined }
    : { found: 0, error: `strconv.ParseFloat: parsing ${quoteGoString(text)}: value out of range` };
}

/**
 * Formats a number like Go's `strconv.FormatFloat` with format `g` and the shortest precision. Uses
 * scientific notation if the decimal exponent is below -4 or above 5.
 */
function formatFloat(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  if (Object.is(value, -0)) return "-0";
  const [digits = "", power = "0"] = value.toExponential().split("e");
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${digits}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}
