import type { Location } from "./diagnostics.ts";

/** Number of characters of a string that cost as much as one value. */
const CHARACTERS_PER_VALUE = 32;

/**
 * Thrown when a project has used up its `ExpansionBudget`. It is not a `ComposeError`, so the
 * loader stops instead of recording it and continuing.
 */
export class BudgetExceededError extends Error {
  override readonly name = "BudgetExceededError";
  readonly at: Location;

  constructor(at: Location) {
    super("the project is too large once its aliases, variables, includes and ranges are expanded");
    this.at = at;
  }
}

/**
 * Limits the total work of loading a project, measured in values. The limits on single files and
 * values do not suffice, because aliases, `include`, `extends` and variables multiply them.
 */
export class ExpansionBudget {
  #remaining: number;

  constructor(values: number) {
    this.#remaining = values;
  }

  /** Throws `BudgetExceededError` if fewer than `values` remain. */
  spend(values: number, at: Location): void {
    this.#remaining -= values;
    if (this.#remaining < 0) throw new BudgetExceededError(at);
  }

  /** Spends the size of a value that consists of strings, bytes, arrays, maps and objects. */
  spendOn(value: unknown, at: Location): void {
    if (this.#remaining === Number.POSITIVE_INFINITY) return;
    if (typeof value === "string" || value instanceof Uint8Array)
      return this.spend(value.length / CHARACTERS_PER_VALUE, at);
    if (typeof value !== "object" || value === null) return;
    const children = value instanceof Map ? [...value.values()] : Object.values(value);
    this.spend(children.length, at);
    for (const child of children) this.spendOn(child, at);
  }
}
