import { getCurrentActivity, markActivity } from "../../util/activity.ts";
import type { Clock } from "../interfaces.ts";
import { LIST_BUDGET_MS } from "../limits.ts";
import { TickBudget } from "./time-slicer.ts";

const budgets = new WeakMap<Clock, TickBudget>();

/**
 * Returns the budget for reading, encoding and decoding lists that are too small to be streamed.
 * Each takes a few milliseconds, but hundreds can arrive in one tick. Unlike long work, they never
 * pause for writes or for garbage collection, because service discovery depends on them.
 */
export function getListBudget(clock: Clock): TickBudget {
  let budget = budgets.get(clock);
  if (budget === undefined) {
    budget = new TickBudget(clock, LIST_BUDGET_MS);
    budgets.set(clock, budget);
  }
  return budget;
}

/** Runs `step` in a later tick in which the list budget has time, and resolves with its result. */
export async function deferListStep<T>(clock: Clock, step: () => T | Promise<T>): Promise<T> {
  const { kind, name } = getCurrentActivity();
  await new Promise<void>((resolve) => getListBudget(clock).defer(resolve));
  markActivity(kind, name);
  return step();
}
