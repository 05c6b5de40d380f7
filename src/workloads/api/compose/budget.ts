import type { SourceLocation } from "./diagnostics.ts";

/** Number of string characters that cost one unit of the expansion budget. */
const CHARACTERS_PER_VALUE = 32;

/**
 * Thrown when a project has used up its `ExpansionBudget`. It is not a `ComposeError`, so the
 * loader stops instead of recording it and continuing.
 */
export class BudgetExceededError extends Error {
  override readonly name = "BudgetExceededError";
  readonly at: SourceLocation;

  constructor(at: SourceLocation) {
    super("the project is too large once its aliases, variables, includes and ranges are expanded");
    this.at = at;
  }
}

/**
 * Limits the total number of YAML values that are processed while a project is loaded. Per-file
 * limits are not enough, because aliases, `include`, `extends` and variables can multiply the size
 * of the input.
 */
export class ExpansionBudget {
  #remaining: number;

  constructor(values: number) {
    this.#remaining = values;
  }

  /** Deducts `values` from the budget. Throws `BudgetExceededError` if the budget is exceeded. */
  spend(values: number, at: SourceLocation): void {
    this.#remaining -= values;
    if (this.#remaining < 0) throw new BudgetExceededError(at);
  }

  /** Deducts the size of a value from the budget, including all nested values. */
  spendOn(value: unknown, at: SourceLocation): void {
    if (this.#remaining === Number.POSITIVE_INFINITY) return;
    if (typeof value === "string" || value instanceof Uint8Array)
      return this.spend(value.length / CHARACTERS_PER_VALUE, at);
    if (typeof value !== "object" || value === null) return;
    const children = value instanceof Map ? [...value.values()] : Object.values(value);
    this.spend(children.length, at);
    for (const child of children) this.spendOn(child, at);
  }
}
