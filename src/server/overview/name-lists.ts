import { type Explanation, explain } from "../../model/index.ts";

/** A whole fleet can share one problem, whose message must stay short. */
const MAX_LISTED_NAMES = 5;

/** Returns a sentence's parameter that lists the first few of some nodes. */
export function listNames(all: readonly string[]): string | Explanation {
  const sorted = [...new Set(all)].sort();
  const names = sorted.slice(0, MAX_LISTED_NAMES).join(", ");
  return sorted.length > MAX_LISTED_NAMES ? explain("names-and-more", { names }) : names;
}
