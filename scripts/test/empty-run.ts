import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Suite } from "./jobs.ts";

const MAX_LISTED_FILES = 10;
export const OTHER_SUITE_HINTS: Readonly<Record<Suite, string>> = {
  unit: "End-to-end tests run with: npm run test:e2e --",
  e2e: "Unit tests and simulations run with: npm test --",
};

interface TestFilter {
  readonly suite: Suite;
  readonly words: readonly string[];
  readonly namePattern: string | undefined;
}

/** Explains where the tests are after a filter ran none. `files` are those that match its words. */
export function explainEmptyRun(
  root: string,
  files: readonly string[],
  filter: TestFilter,
): string {
  const { suite, words, namePattern } = filter;
  if (files.length === 0)
    return `No test ran. No file in test/ has all of these in its path: ${words.join(" ")}`;
  const pattern = new RegExp(namePattern ?? "");
  const withTitle = files.filter((file) => pattern.test(readFileSync(join(root, file), "utf8")));
  // A generated title does not appear in the source, so any of the files may still have it.
  const candidates = withTitle.length > 0 ? withTitle : files;
  const listed = candidates.slice(0, MAX_LISTED_FILES);
  const nameArguments = namePattern === undefined ? [] : ["--name", JSON.stringify(namePattern)];
  return [
    withTitle.length > 0
      ? `No ${suite} test ran. The filter matches:`
      : `No ${suite} test ran. No title matches ${pattern} in:`,
    ...listed.map((file) => `  ${file}`),
    ...(listed.length < candidates.length
      ? [`  and ${candidates.length - listed.length} more`]
      : []),
    [OTHER_SUITE_HINTS[suite], ...words, ...nameArguments].join(" "),
  ].join("\n");
}
