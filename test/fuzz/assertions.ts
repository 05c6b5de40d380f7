import { inspect, isDeepStrictEqual } from "node:util";

/**
 * Asserts deep equality and truncates the values in the failure message. `assert.deepEqual` would
 * take seconds to format large values.
 */
export function assertSame(actual: unknown, expected: unknown, what: string): void {
  if (!isDeepStrictEqual(actual, expected))
    throw new Error(`${what}: got ${formatValue(actual)}, expected ${formatValue(expected)}`);
}

function formatValue(value: unknown): string {
  return inspect(value, { depth: 6, breakLength: Number.POSITIVE_INFINITY }).slice(0, 500);
}

/** An error class that a parser uses to reject input. */
type ErrorClass = abstract new (...args: never[]) => Error;

/**
 * Returns the result of `parse`, or `undefined` if it throws one of the expected errors. Other
 * errors propagate.
 */
export function tryParse<T>(
  parse: () => T,
  ...expectedErrors: readonly ErrorClass[]
): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (expectedErrors.some((errorClass) => error instanceof errorClass)) return undefined;
    throw error;
  }
}
