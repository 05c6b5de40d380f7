import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { FilterBudget } from "./budget.ts";
import type { FilterExpression } from "./expression.ts";
import { MAX_CACHED_FILTER_LENGTH, MAX_CACHED_FILTERS, MAX_CACHED_PATTERNS } from "./limits.ts";
import { parseFilterExpression } from "./parse.ts";
import type { FilterPredicate, FilterType } from "./types.ts";

/**
 * Compiles an expression to a predicate for the specified row type. Throws `FilterError`. The
 * predicate throws an error with code `too-large` if a row is too expensive to test.
 */
export function compileFilter<T>(
  expression: string,
  kind: FilterType<T>,
  budget = new FilterBudget(),
): FilterPredicate<T> {
  const test = compile(parseFilterExpression(expression), kind, budget);
  return (row) => {
    budget.startRow();
    return test(row);
  };
}

function compile<T>(
  expression: FilterExpression,
  kind: FilterType<T>,
  budget: FilterBudget,
): FilterPredicate<T> {
  switch (expression.kind) {
    case "match":
      return kind.compile({ ...expression, budget }, 0);
    case "not": {
      const of = compile(expression.of, kind, budget);
      return (row) => !of(row);
    }
    case "and":
    case "or": {
      const operands = flattenOperands(expression, expression.kind).map((operand) =>
        compile(operand, kind, budget),
      );
      return expression.kind === "and"
        ? (row) => operands.every((test) => test(row))
        : (row) => operands.some((test) => test(row));
    }
  }
}

/**
 * Returns the operands of a chain such as `a and b and c` as a flat list. Uses a loop, because
 * recursion could overflow the stack on a long chain.
 */
function flattenOperands(
  expression: FilterExpression,
  kind: "and" | "or",
): readonly FilterExpression[] {
  const operands: FilterExpression[] = [];
  let rest = expression;
  for (; rest.kind === kind; rest = rest.right) operands.push(rest.left);
  return [...operands, rest];
}

/** LRU cache of compiled filters, bounded per row type. */
export class FilterCache {
  readonly #tests = new Map<unknown, LruCache<string, FilterPredicate<never>>>();

  /** Returns the compiled filter, or `undefined` for an empty expression. Throws `FilterError`. */
  get<T>(expression: string, kind: FilterType<T>): FilterPredicate<T> | undefined {
    if (expression === "") return undefined;
    const cache = this.#tests.get(kind) ?? new LruCache(MAX_CACHED_FILTERS);
    // The cast is safe because entries are keyed by the type that compiled them.
    const cached = cache.get(expression) as FilterPredicate<T> | undefined;
    if (cached !== undefined) return cached;
    const budget = new FilterBudget();
    const test = compileFilter(expression, kind, budget);
    if (expression.length > MAX_CACHED_FILTER_LENGTH || budget.patterns > MAX_CACHED_PATTERNS)
      return test;
    const weight = Math.max(1, (budget.patterns * MAX_CACHED_FILTERS) / MAX_CACHED_PATTERNS);
    cache.set(expression, test, { size: Math.ceil(weight) });
    this.#tests.set(kind, cache);
    return test;
  }

  get size(): number {
    return [...this.#tests.values()].reduce((count, tests) => count + tests.size, 0);
  }
}
