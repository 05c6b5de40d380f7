import { KvorumError } from "../../lib/util/errors.ts";
import { FilterError } from "./errors.ts";
import { MAX_FILTER_PATTERN_STEPS, MAX_FILTER_WORK_PER_ROW, PATTERN_BASE_STEPS } from "./limits.ts";

/** Bounds the cost of compiling one filter, and of evaluating it on one row. */
export class FilterBudget {
  /** Number of regular expressions in the filter. */
  patterns = 0;
  #patternSteps = 0;
  #rowWork = 0;

  /** Accounts for a compiled regular expression. Throws `FilterError`. */
  addPattern(steps: number): void {
    this.patterns += 1;
    this.#patternSteps += PATTERN_BASE_STEPS + steps;
    if (this.#patternSteps > MAX_FILTER_PATTERN_STEPS)
      throw new FilterError(
        `The regular expressions exceed ${MAX_FILTER_PATTERN_STEPS} steps in total; use fewer or simpler ones`,
      );
  }

  startRow(): void {
    this.#rowWork = 0;
  }

  /** Accounts for a search that is about to run. Throws an error with code `too-large`. */
  spend(work: number): void {
    this.#rowWork += work;
    if (this.#rowWork > MAX_FILTER_WORK_PER_ROW)
      throw new KvorumError(
        "too-large",
        "The filter is too expensive for the size of a row; use fewer or simpler comparisons",
      );
  }
}
