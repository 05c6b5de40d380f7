import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import { parseGoBool, quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { getOwnEntry } from "../../lib/util/objects.ts";
import { Re2Pattern } from "../../lib/util/re2-pattern.ts";
import type { FilterBudget } from "./budget.ts";
import { FilterError } from "./errors.ts";
import type { FilterComparison, FilterOperator } from "./expression.ts";
import { PATTERN_BASE_STEPS } from "./limits.ts";

const INT64_MAX = (1n << 63n) - 1n;

/** Tests whether a value satisfies a comparison. */
export type FilterPredicate<T> = (value: T) => boolean;

/**
 * Describes how to filter values of one type. `compile` builds the predicate for one comparison,
 * and throws `FilterError` if the selector, operator or value is invalid for the type. `at` is the
 * number of selector segments that have already been consumed.
 */
export interface FilterType<T> {
  compile(
    match: FilterComparison & { readonly budget: FilterBudget },
    at: number,
  ): FilterPredicate<T>;
}

/**
 * Returns the result of a comparison when the selected map key is missing. As in Consul, the
 * `matches` and `not matches` operators both return true.
 */
function matchesMissingKey(operator: FilterOperator): boolean {
  return operator !== "Equal" && operator !== "In" && operator !== "Is Not Empty";
}

export const stringFilterType: FilterType<string> = {
  compile(match, at) {
    checkSelectorEnd(match, at);
    const { operator, value, budget } = match;
    if (operator === "Equal") return (actual) => actual === value;
    if (operator === "Not Equal") return (actual) => actual !== value;
    if (operator === "In" || operator === "Not In")
      return (actual) => {
        budget.spend(actual.length);
        return actual.includes(value) === (operator === "In");
      };
    if (operator !== "Matches" && operator !== "Not Matches") throw invalidOperatorError(match);
    const pattern = Re2Pattern.parse(value);
    if (pattern === undefined)
      throw new FilterError(
        `Failed to compile regular expression ${quoteGoString(value)}: ${Re2Pattern.validate(value) ?? "too large"}`,
      );
    const { steps } = pattern;
    budget.addPattern(steps);
    return (actual) => {
      budget.spend(actual.length * (PATTERN_BASE_STEPS + steps));
      return pattern.test(actual) === (operator === "Matches");
    };
  },
};

export const integerFilterType: FilterType<number> = {
  compile: (match, at) => compileEquality(match, at, parseFilterInteger(match.value)),
};

export const booleanFilterType: FilterType<boolean> = {
  compile: (match, at) => compileEquality(match, at, parseFilterBoolean(match.value)),
};

function compileEquality<T extends number | boolean>(
  match: FilterComparison,
  at: number,
  expected: T | { readonly error: string },
): FilterPredicate<T> {
  checkSelectorEnd(match, at);
  if (match.operator !== "Equal" && match.operator !== "Not Equal")
    throw invalidOperatorError(match);
  if (typeof expected === "object")
    throw new FilterError(
      `Failed to coerce value ${quoteGoString(match.value)} for selector ${quoteSelector(match.selector)}: ${expected.error}`,
    );
  return match.operator === "Equal"
    ? (actual) => actual === expected
    : (actual) => actual !== expected;
}

/** A list of strings. An unset list is treated as empty. */
export const stringListFilterType: FilterType<readonly string[] | undefined> = {
  compile(match, at) {
    checkSelectorEnd(match, at);
    const { operator, value, budget } = match;
    if (operator === "In" || operator === "Not In")
      return (actual = []) => {
        budget.spend(actual.length);
        return actual.includes(value) === (operator === "In");
      };
    return compileEmptiness(match, (actual) => actual === undefined || actual.length === 0);
  },
};

/** A map. Supports key membership and emptiness tests, and selecting a value by key. */
export function createMapFilterType<V>(
  kind: FilterType<V>,
): FilterType<Readonly<Record<string, V>> | undefined> {
  return {
    compile(match, at) {
      const key = match.selector[at];
      if (key !== undefined) {
        const test = kind.compile(match, at + 1);
        const missing = matchesMissingKey(match.operator);
        return (actual) => {
          const value =
            actual === undefined || !Object.hasOwn(actual, key) ? undefined : actual[key];
          return value === undefined ? missing : test(value);
        };
      }
      const { operator, value } = match;
      if (operator === "In")
        return (actual) => actual !== undefined && Object.hasOwn(actual, value);
      if (operator === "Not In")
        return (actual) => actual === undefined || !Object.hasOwn(actual, value);
      return compileEmptiness(
        match,
        (actual) => actual === undefined || Object.keys(actual).length === 0,
      );
    },
  };
}

/**
 * The filter type for a list of structs. The list can be tested for emptiness. A comparison on a
 * struct field matches if it holds for any element.
 */
export function createListFilterType<T>(kind: FilterType<T>): FilterType<readonly T[] | undefined> {
  return {
    compile(match, at) {
      if (match.selector.length === at)
        return compileEmptiness(match, (actual) => actual === undefined || actual.length === 0);
      const test = kind.compile(match, at);
      return (actual) => actual?.some(test) === true;
    },
  };
}

/** Struct fields, keyed by selector name. */
export type FilterFields<T> = Readonly<Record<string, FilterType<T>>>;

export function createStructFilterType<T>(fields: FilterFields<T>): FilterType<T> {
  return {
    compile(match, at) {
      const name = match.selector[at];
      if (name === undefined) throw invalidOperatorError(match);
      const filterField = getOwnEntry(fields, name);
      if (filterField === undefined) throw invalidSelectorError(match, at);
      return filterField.compile(match, at + 1);
    },
  };
}

/** Defines a field by its accessor and type. */
export function filterField<T, V>(read: (row: T) => V, kind: FilterType<V>): FilterType<T> {
  return {
    compile(match, at) {
      const test = kind.compile(match, at);
      return (row) => test(read(row));
    },
  };
}

/** Throws if the selector continues past a leaf value. */
function checkSelectorEnd(match: FilterComparison, at: number): void {
  if (match.selector.length > at) throw invalidSelectorError(match, at);
}

function compileEmptiness<T>(
  match: FilterComparison,
  isEmpty: FilterPredicate<T>,
): FilterPredicate<T> {
  if (match.operator === "Is Empty") return isEmpty;
  if (match.operator === "Is Not Empty") return (actual) => !isEmpty(actual);
  throw invalidOperatorError(match);
}

function invalidSelectorError({ selector }: FilterComparison, at: number): FilterError {
  return new FilterError(`Selector ${quoteSelector(selector.slice(0, at + 1))} is not valid`);
}

function invalidOperatorError({ operator, selector }: FilterComparison): FilterError {
  return new FilterError(
    `Invalid match operator "${operator}" for selector ${quoteSelector(selector)}`,
  );
}

function quoteSelector(selector: readonly string[]): string {
  return quoteGoString(selector.join("."));
}

/**
 * Parses an integer like Go's `strconv.ParseInt(text, 0, 64)`, with `0x`, `0b`, `0o` and `0`
 * prefixes and `_` separators.
 */
function parseFilterInteger(text: string): number | { readonly error: string } {
  const match =
    /^([+-]?)(?:0[xX]((?:_?[0-9a-fA-F])+)|0[bB]((?:_?[01])+)|(?:0[oO]|0)((?:_?[0-7])+)|([0-9](?:_?[0-9])*))$/.exec(
      text,
    );
  if (match === null)
    return { error: `strconv.ParseInt: parsing ${quoteGoString(text)}: invalid syntax` };
  const [, sign, hex, binary, octal, decimal] = match;
  const digits = (hex ?? binary ?? octal ?? decimal ?? "").replaceAll("_", "");
  const base =
    hex !== undefined ? "0x" : binary !== undefined ? "0b" : octal !== undefined ? "0o" : "";
  const size = base === "" ? parseSaturatingBigInt(digits) : BigInt(base + digits);
  if (size > (sign === "-" ? INT64_MAX + 1n : INT64_MAX))
    return { error: `strconv.ParseInt: parsing ${quoteGoString(text)}: value out of range` };
  return Number(sign === "-" ? -size : size);
}

/** Parses a boolean like Go's `strconv.ParseBool`. */
function parseFilterBoolean(text: string): boolean | { readonly error: string } {
  return (
    parseGoBool(text) ?? {
      error: `strconv.ParseBool: parsing ${quoteGoString(text)}: invalid syntax`,
    }
  );
}
