import { unreachable } from "../../lib/util/assert.ts";
import { getOwn, type LabelSelector, type SelectorRequirement, type StringMap } from "./meta.ts";

/** Returns a selector's requirements, with `matchLabels` converted to `In`. */
export function listRequirements(selector: LabelSelector): readonly SelectorRequirement[] {
  const equalities = Object.entries(selector.matchLabels ?? {}).map(
    ([key, value]): SelectorRequirement => ({ key, operator: "In", values: [value] }),
  );
  return [...equalities, ...(selector.matchExpressions ?? [])];
}

/**
 * Reports whether labels match a selector. An empty selector matches all labels, and an absent
 * selector never matches.
 */
export function matchesSelector(
  selector: LabelSelector | undefined,
  labels: StringMap | undefined,
): boolean {
  return (
    selector !== undefined &&
    listRequirements(selector).every((each) => matchesRequirement(each, getOwn(labels, each.key)))
  );
}

/** Reports whether a label's value satisfies a requirement. A missing label is `undefined`. */
export function matchesRequirement(
  { operator, values = [] }: SelectorRequirement,
  value: string | undefined,
): boolean {
  switch (operator) {
    case "In":
      return value !== undefined && values.includes(value);
    case "NotIn":
      return value === undefined || !values.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    case "Gt":
      return parseInteger(value) > parseInteger(values[0]);
    case "Lt":
      return parseInteger(value) < parseInteger(values[0]);
    default:
      return unreachable(operator);
  }
}

/** Formats a selector in the syntax of `kubectl --selector`, sorted by key. */
export function formatSelector(selector: LabelSelector): string {
  const equalities = Object.entries(selector.matchLabels ?? {}).map(([key, value]) => ({
    key,
    text: `${key}=${value}`,
  }));
  const expressions = (selector.matchExpressions ?? []).map((each) => ({
    key: each.key,
    text: formatRequirement(each),
  }));
  return [...equalities, ...expressions]
    .sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))
    .map(({ text }) => text)
    .join(",");
}

function formatRequirement({ key, operator, values = [] }: SelectorRequirement): string {
  const list = values.toSorted().join(",");
  const formats = {
    In: `${key} in (${list})`,
    NotIn: `${key} notin (${list})`,
    Exists: key,
    DoesNotExist: `!${key}`,
    Gt: `${key}>${list}`,
    Lt: `${key}<${list}`,
  };
  return formats[operator];
}

function parseInteger(text = ""): number {
  return /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
}
