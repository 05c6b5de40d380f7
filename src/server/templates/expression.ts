/** A template value. `bigint` represents Go's int64, and `number` its float64. */
export type QueryTemplateValue = string | bigint | number;
export type ArithmeticOperator = "+" | "-" | "*" | "/" | "%";

/** A source position, as reported in Consul's error messages. */
export interface TemplatePosition {
  readonly line: number;
  readonly column: number;
}

/**
 * A node of a template's syntax tree: literal text, or arithmetic, calls and variables inside
 * `${…}`.
 */
export type QueryTemplateExpression =
  | { readonly kind: "value"; readonly value: QueryTemplateValue }
  | { readonly kind: "variable"; readonly name: string }
  | { readonly kind: "call"; readonly name: string; readonly argument: QueryTemplateExpression }
  /** A concatenation of literal text and interpolations. */
  | { readonly kind: "joined"; readonly parts: readonly QueryTemplateExpression[] }
  /** Arithmetic, evaluated left to right without operator precedence. */
  | {
      readonly kind: "sum";
      readonly first: QueryTemplateExpression;
      readonly rest: readonly ArithmeticTerm[];
      readonly at: TemplatePosition;
    };

export interface ArithmeticTerm {
  readonly operator: ArithmeticOperator;
  readonly operand: QueryTemplateExpression;
}

/** The template cannot be parsed. */
export class TemplateSyntaxError extends Error {}

/**
 * The template parses, but references an unknown name or fails to evaluate. The message matches
 * Consul's.
 */
export class TemplateEvaluationError extends Error {}
