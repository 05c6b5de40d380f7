/**
 * A comparison operator, spelled as in error messages. `contains` is `In` with the operands
 * swapped.
 */
export type Operator =
  | "Equal"
  | "Not Equal"
  | "Is Empty"
  | "Is Not Empty"
  | "In"
  | "Not In"
  | "Matches"
  | "Not Matches";

/** A single comparison. `value` is empty for unary operators. */
export interface Match {
  readonly kind: "match";
  readonly selector: readonly string[];
  readonly operator: Operator;
  readonly value: string;
}

export type Expression =
  | Match
  | { readonly kind: "not"; readonly of: Expression }
  | { readonly kind: "and" | "or"; readonly left: Expression; readonly right: Expression };
