import { assertNever } from "./assert.ts";
import { getOwnEntry } from "./objects.ts";

export interface LabelRequirement {
  readonly Key: string;
  readonly Operator: "in" | "not-in" | "exists" | "absent" | "greater" | "less";
  readonly Values?: readonly string[];
}

/** Reports whether labels satisfy every requirement. */
export function matchesLabelRequirements(
  requirements: readonly LabelRequirement[],
  labels: Readonly<Record<string, string>>,
): boolean {
  return requirements.every((each) => matchesRequirement(each, getOwnEntry(labels, each.Key)));
}

function matchesRequirement(
  { Operator, Values = [] }: LabelRequirement,
  value: string | undefined,
): boolean {
  switch (Operator) {
    case "in":
      return value !== undefined && Values.includes(value);
    case "not-in":
      return value === undefined || !Values.includes(value);
    case "exists":
      return value !== undefined;
    case "absent":
      return value === undefined;
    case "greater":
      return parseInteger(value) > parseInteger(Values[0]);
    case "less":
      return parseInteger(value) < parseInteger(Values[0]);
    default:
      return assertNever(Operator);
  }
}

function parseInteger(text = ""): number {
  return /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
}
