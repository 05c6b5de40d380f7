import { assertNever } from "../../lib/util/assert.ts";
import { MAX_QUERY_FIELD_LENGTH } from "../limits.ts";
import {
  type ArithmeticOperator,
  type ArithmeticTerm,
  type QueryTemplateExpression,
  type QueryTemplateValue,
  TemplateEvaluationError,
  type TemplatePosition,
} from "./expression.ts";
import { formatFloat, parseFloat64, parseInt64 } from "./go-numbers.ts";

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
