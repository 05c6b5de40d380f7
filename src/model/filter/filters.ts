import type { FilterExpression } from "./expression.ts";
import { MAX_CACHED_FILTER_LENGTH, MAX_CACHED_FILTERS } from "./limits.ts";
import { parseFilterExpression } from "./parse.ts";
import type { FilterPredicate, FilterType } from "./types.ts";

/** Compiles an expression to a predicate for the specified row type. Throws `FilterError`. */
export function compileFilter<T>(expression: string, kind: FilterType<T>): FilterPredicate<T> {
  return compile(parseFilterExpression(expression), kind);
}

function compile<T>(expression: FilterExpression, kind: FilterType<T>): FilterPredicate<T> {
  switch (expression.kind) {
    case "match":
      return kind.compile(expression, 0);
    case "not": {
      const of = compile(expression.of, kind);
      return (row) => !of(row);
    }
    case "and":
    case "or": {
      const operands = flattenOperands(expression, expression.kind).map((operand) =>
        compile(operand, kind),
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
  readonly #tests = new Map<FilterType<never>, Map<string, FilterPredicate<never>>>();

  /** Returns the compiled filter, or `undefined` for an empty expression. Throws `FilterError`. */
  get<T>(expression: string, kind: FilterType<T>): FilterPredicate<T> | undefined {
    if (expression === "") return undefined;
    const cache = this.#getCacheForType(kind);
    const test = cache.get(expression) ?? compileFilter(expression, kind);
    if (expression.length > MAX_CACHED_FILTER_LENGTH) return test;
    cache.delete(expression);
    cache.set(expression, test);
    const oldest = cache.size > MAX_CACHED_FILTERS ? cache.keys().next() : undefined;
    if (oldest?.done === false) cache.delete(oldest.value);
    return test;
  }

  get size(): number {
    return [...this.#tests.values()].reduce((count, tests) => count + tests.size, 0);
  }

  #getCacheForType<T>(kind: FilterType<T>): Map<string, FilterPredicate<T>> {
    // The cast is safe because entries are keyed by the type that compiled them.
    const found = this.#tests.get(kind as FilterType<never>) as
      | Map<string, FilterPredicate<T>>
      | undefined;
    if (found !== undefined) return found;
    const created = new Map<string, FilterPredicate<T>>();
    this.#tests.set(kind as FilterType<never>, created as Map<string, FilterPredicate<never>>);
    return created;
  }
}
