import { Re2Pattern } from "../../../../../lib/util/re2-pattern.ts";
import { MAX_CACHED_EXPRESSIONS } from "../limits.ts";

interface CompiledPattern {
  readonly pattern: Re2Pattern;
  /** An upper bound for the cost of searching one character. */
  readonly steps: number;
}

/** Reports that a rule or a regular expression would take too long for a value. */
export class CostLimitError extends Error {
  override readonly name = "CostLimitError";
}

/** Remembers the results of `compile`, and forgets all of them when there are too many. */
export function cacheCompiled<T>(compile: (source: string) => T): (source: string) => T {
  const cache = new Map<string, T>();
  return (source) => {
    if (cache.size >= MAX_CACHED_EXPRESSIONS) cache.clear();
    const compiled = cache.get(source) ?? compile(source);
    cache.set(source, compiled);
    return compiled;
  };
}

/** Compiles a regular expression in Go's syntax. Returns the error message if it is invalid. */
export const compilePattern = cacheCompiled((source): CompiledPattern | string => {
  const pattern = Re2Pattern.parse(source);
  if (pattern === undefined) return Re2Pattern.validate(source) ?? "";
  return { pattern, steps: pattern.steps };
});
