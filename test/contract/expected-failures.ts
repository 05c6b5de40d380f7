// The tests of the previous release that must fail against this build. See README.md.

export interface ExpectedFailure {
  /** The test's file in the previous release. */
  readonly file: string;
  /** The test's own title, without those of the suites around it. */
  readonly title: string;
  /** The wrong result that the test expects, and that this version corrects. */
  readonly wrongResult: string;
}

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "reports drift, and prunes only on request and inside the folder",
    wrongResult: "A check without -prune was silent about keys that the file lacks.",
  },
];
