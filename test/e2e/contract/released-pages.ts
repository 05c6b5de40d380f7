// Reads the previous release's guides, and applies the expected failures to them.
import assert from "node:assert/strict";
import { it } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { KVORUM_VERSION } from "../../../src/model/index.ts";
import { listProjectFiles } from "../../architecture/files.ts";
import { PREVIOUS_BUILD, readOldFile } from "../../support/old-builds.ts";
import {
  type PageReader,
  parseSections,
  parseSteps,
  readCurrentPage,
  type Section,
} from "../guides/page.ts";
import { EXPECTED_FAILURES, type ExpectedFailure } from "./expected-failures.ts";

/** Returns a released page's text, in which the Debian package is that of this build. */
export function readReleasedText(path: string): string {
  return readOldFile(PREVIOUS_BUILD, path).replace(/kvorum_[\d.]+_/g, `kvorum_${KVORUM_VERSION}_`);
}

export const readReleasedPage: PageReader = (path) =>
  EXPECTED_FAILURES.filter(({ page }) => page === path).reduce(
    applyExpectedFailure,
    parseSections(readReleasedText(path)),
  );

/** Marks an entry's command as broken, and adds its remedy. Throws unless one command matches. */
export function applyExpectedFailure(
  sections: readonly Section[],
  { page, section, command, remedy = "" }: ExpectedFailure,
): readonly Section[] {
  const candidates = sections
    .flatMap(({ title, steps }) => (title === section ? steps : []))
    .filter((step) => step.kind === "command")
    .filter((step) => step.command.startsWith(command));
  // A whole command can also be the start of another one.
  const exact = candidates.filter((step) => step.command === command);
  const matches = exact.length > 0 ? exact : candidates;
  assert.equal(matches.length, 1, `"${command}" must select one command of ${page}, "${section}"`);
  return sections.map(({ title, steps }) => ({
    title,
    steps: steps.flatMap((step) =>
      step === matches[0] ? [{ ...step, isBroken: true }, ...parseSteps(remedy)] : step,
    ),
  }));
}

/** Reports whether the "Upgrade steps" of a version in the changelog contain a quote. */
export function hasUpgradeStep(changelog: string, version: string, quote: string): boolean {
  const findPart = (text: string, headings: RegExp, title: string): string =>
    text
      .split(headings)
      .find((part) => part.startsWith(`${title}\n`))
      ?.slice(title.length) ?? "";
  const steps = findPart(findPart(changelog, /^## /m, version), /^### /m, "Upgrade steps");
  const collapse = (text: string): string => text.replace(/\s+/g, " ").trim();
  return collapse(quote) !== "" && collapse(steps).includes(collapse(quote));
}

/**
 * Calls `define` to declare the tests that run these released pages. If their files, commands and
 * output are those of the current pages, which the `store` pass runs, it declares a test that says
 * so instead, unless `KVORUM_TEST_CONTRACT` is `all`.
 */
export function defineUnlessUnchanged(pages: readonly string[], define: () => void): void {
  const omitProse = (sections: readonly Section[]) =>
    sections.filter(({ steps }) => steps.length > 0);
  const isUnchanged = (page: string): boolean =>
    listProjectFiles().includes(page) &&
    isDeepStrictEqual(omitProse(readReleasedPage(page)), omitProse(readCurrentPage(page)));
  if (process.env["KVORUM_TEST_CONTRACT"] === "all" || !pages.every(isUnchanged)) return define();
  const title = `The store pass runs the same steps as ${PREVIOUS_BUILD} has in ${pages.join(" and ")}`;
  it(title, () => console.log(title));
}
