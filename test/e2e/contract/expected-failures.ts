// The commands of the previous release's guides that no longer work as shown. See README.md.

export interface ExpectedFailure {
  /** The page's path in the previous release. */
  readonly page: string;
  /** The heading above the command. */
  readonly section: string;
  /** The start of the command, without the prompt. It must select one command of the section. */
  readonly command: string;
  /** A quote from the "Upgrade steps" of this version in `CHANGELOG.md`. */
  readonly upgradeStep: string;
  /** Fenced blocks, as in a guide, that carry out that step so that the page can continue. */
  readonly remedy?: string;
}

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  {
    page: "docs/guides/templates.md",
    section: "Start HAProxy",
    command: "kvorum template -once -token-file=shop.token",
    upgradeStep: "accept a note after the path in a `Rendered` line",
  },
];
