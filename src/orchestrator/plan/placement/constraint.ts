/** A placement constraint, such as `node.labels.disk==ssd`. */
export interface PlacementConstraint {
  readonly key: string;
  readonly equal: boolean;
  readonly value: string;
}

const KEY = /^[a-z_][a-z0-9\-_.]+$/i;
/** Excludes characters reserved for future operators, such as `<` and `~`. */
const VALUE = /^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i;
const OPERATORS = ["==", "!="] as const;

/** Parses a constraint. If it is invalid, `error` holds Docker's error message. */
export function parseConstraint(text: string): PlacementConstraint | { readonly error: string } {
  const operator = OPERATORS.find((known) => text.includes(known));
  if (operator === undefined)
    return { error: `constraint expected one operator from ${OPERATORS.join(", ")}` };
  const at = text.indexOf(operator);
  const key = text.slice(0, at).trim();
  const value = text.slice(at + operator.length).trim();
  if (!KEY.test(key)) return { error: `key '${key}' is invalid` };
  if (!VALUE.test(value)) return { error: `value '${value}' is invalid` };
  return { key, equal: operator === "==", value };
}
