import { getCurrentActivity, markActivity } from "../../util/activity.ts";
import { memoizeByObject } from "../../util/memoize.ts";
import type { Clock } from "../interfaces.ts";
import { LIST_BUDGET_MS } from "../limits.ts";
import { TickBudget } from "./time-slicer.ts";

/**
 * Returns the budget for reading, encoding and decoding lists that are too small to be streamed.
 * Each takes a few milliseconds, but hundreds can arrive in one tick. Unlike long work, they never
 * pause for writes or for garbage collection, because service discovery depends on them.
 */
export const getListBudget = memoizeByObject(
  (clock: Clock): TickBudget => new TickBudget(clock, LIST_BUDGET_MS),
);

/** Runs `step` in a later tick in which the list budget has time, and resolves with its result. */
export async function deferListStep<T>(clock: Clock, step: () => T | Promise<T>): Promise<T> {
  const { kind, name } = getCurrentActivity();
  await new Promise<void>((resolve) => getListBudget(clock).defer(resolve));
  markActivity(kind, name);
  return step();
}
