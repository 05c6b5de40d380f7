/**
 * A comparison operator, spelled as in error messages. `contains` is `In` with the operands
 * swapped.
 */
export type FilterOperator =
  | "Equal"
  | "Not Equal"
  | "Is Empty"
  | "Is Not Empty"
  | "In"
  | "Not In"
  | "Matches"
  | "Not Matches";

/** A single comparison. `value` is empty for unary operators. */
export interface FilterComparison {
  readonly kind: "match";
  readonly selector: readonly string[];
  readonly operator: FilterOperator;
  readonly value: string;
}

export type FilterExpression =
  | FilterComparison
  | { readonly kind: "not"; readonly of: FilterExpression }
  | {
      readonly kind: "and" | "or";
      readonly left: FilterExpression;
      readonly right: FilterExpression;
    };
