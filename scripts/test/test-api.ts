// Stands in for node:test in the bundles, so that a job can run only the quick or only the slow tests.
// A test is slow if its title has "[slow]", or that of a `describe` around it. Node 20 has no option
// that excludes tests by title.
import assert from "node:assert/strict";
import * as nodeTest from "node:test";

export { after, afterEach, before, beforeEach, mock } from "node:test";

const SLOW_TAG = "[slow]";
const suite = process.env["KVORUM_TEST_SUITE"];

/** The titles of the `describe` calls in progress. */
const parentTitles: string[] = [];

export function describe(title: string, ...rest: unknown[]): void {
  // The tests that an async body declares later would lose their parent.
  assert.notEqual(rest.at(-1)?.constructor.name, "AsyncFunction", `"${title}" must not be async`);
  if (suite === "unit" && title.includes(SLOW_TAG)) return;
  parentTitles.push(title);
  Reflect.apply(nodeTest.describe, undefined, [title, ...rest]);
  parentTitles.pop();
}

export function it(title: string, ...rest: unknown[]): void {
  const isSlow = [...parentTitles, title].some((each) => each.includes(SLOW_TAG));
  const otherSuite = isSlow ? "unit" : "e2e";
  if (suite !== otherSuite) Reflect.apply(nodeTest.it, undefined, [title, ...rest]);
}

export const test = it;
