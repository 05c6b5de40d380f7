import { type LabelRequirement, matchesLabelRequirements } from "../../lib/util/label-selector.ts";
import type { LabelSelector, SelectorRequirement, StringMap } from "./meta.ts";

const OPERATORS = {
  In: "in",
  NotIn: "not-in",
  Exists: "exists",
  DoesNotExist: "absent",
  Gt: "greater",
  Lt: "less",
} as const;

/** Converts a selector to the requirements of the workload model. */
export function toLabelRequirements(selector: LabelSelector): readonly LabelRequirement[] {
  const equalities = Object.entries(selector.matchLabels ?? {}).map(
    ([key, value]): SelectorRequirement => ({ key, operator: "In", values: [value] }),
  );
  return [...equalities, ...(selector.matchExpressions ?? [])].map(({ key, operator, values }) =>
    // Some stored selectors were never validated. An unknown operator matches nothing.
    Object.hasOwn(OPERATORS, operator)
      ? { Key: key, Operator: OPERATORS[operator], ...(values && { Values: values }) }
      : { Key: key, Operator: "in", Values: [] },
  );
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
    selector !== undefined && matchesLabelRequirements(toLabelRequirements(selector), labels ?? {})
  );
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
