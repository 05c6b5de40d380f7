import { ROWS_PER_APPLY_PART } from "./limits.ts";

/** Work that can be interrupted. Each step yields its cost, as a number of rows changed. */
export type Steps<Result = void> = Generator<number, Result, void>;

/** Runs steps until they end or have cost `ROWS_PER_APPLY_PART`, and returns the last one. */
export function runSomeSteps<Result>(steps: Steps<Result>): IteratorResult<number, Result> {
  for (let rows = 0; ; ) {
    const step = steps.next();
    if (step.done === true) return step;
    rows += step.value;
    if (rows >= ROWS_PER_APPLY_PART) return step;
  }
}
