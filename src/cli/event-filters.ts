import { Re2Pattern } from "../lib/util/re2-pattern.ts";
import type { FlagSet, FlagSpec } from "./flags.ts";

export const EVENT_FILTER_FLAGS: readonly FlagSpec[] = [
  { name: "node", kind: "string", help: "Regular expression to filter by node name." },
  { name: "service", kind: "string", help: "Regular expression to filter by service name." },
  {
    name: "tag",
    kind: "string",
    help: "Regular expression to filter by service tag. Requires -service.",
  },
];

/**
 * Validates the `-node`, `-service` and `-tag` filters. Returns Consul's error message, or
 * `undefined` if they are valid.
 */
export function validateEventFilters(flags: FlagSet): string | undefined {
  for (const filter of ["node", "service", "tag"]) {
    if (filter === "tag" && flags.string("tag") !== "" && flags.string("service") === "")
      return "Cannot provide tag filter without service filter.";
    const error = Re2Pattern.validate(flags.string(filter));
    if (error !== undefined) return `Failed to compile ${filter} filter regexp: ${error}`;
  }
  return undefined;
}
