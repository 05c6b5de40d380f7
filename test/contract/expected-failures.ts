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
    file: "test/e2e/cluster/discovery.test.ts",
    title: "leaves DNS when its port closes, and status and why give the reason",
    wrongResult: "why did not find a service whose last instance had just been deregistered.",
  },
  {
    file: "test/unit/daemon/embed/changes.test.ts",
    title: "is replaced by blocking queries after 404",
    wrongResult: "A 404 without an index, which is a proxy's, emptied a mirror.",
  },
  {
    file: "test/unit/daemon/embed/changes.test.ts",
    title: "is replaced by blocking queries after 501",
    wrongResult: "A 404 without an index, which is a proxy's, emptied a mirror.",
  },
  {
    file: "test/unit/daemon/embed/changes.test.ts",
    title: "is replaced by blocking queries after silence",
    wrongResult: "A 404 without an index, which is a proxy's, emptied a mirror.",
  },
  {
    file: "test/unit/daemon/embed/changes.test.ts",
    title: "returns to blocking queries if a proxy buffers the stream of an upgraded agent",
    wrongResult: "A 200 without an index, which is not an agent's, replaced a mirror's entries.",
  },
  {
    file: "test/unit/daemon/embed/client-options.test.ts",
    title: "reach every helper, with stale set to true",
    wrongResult: "watchLeader read stale data, unlike in 0.5.0, and could name a replaced leader.",
  },
  {
    file: "test/unit/cli/denied-reads.test.ts",
    title: "does not replace a mirror's saved copy",
    wrongResult: "A denied token emptied a running mirror.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "keeps flags, lifetimes, locks and semaphores when it applies a file",
    wrongResult:
      "A key that the file declared kept its lifetime, and expired although -check had passed.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "prunes nothing if the export that it applies found no keys",
    wrongResult:
      "A tree export that was empty or partly denied failed, which broke scripts of 0.5.0. It now succeeds with a mark that prevents a prune.",
  },
  {
    file: "test/unit/cli/denied-reads.test.ts",
    title: "makes an export without a token warn or fail",
    wrongResult:
      "A tree export that was empty or partly denied failed, which broke scripts of 0.5.0. It now succeeds with a mark that prevents a prune.",
  },
  {
    file: "test/unit/cli/read-commands.test.ts",
    title: "exports no denied prefix as empty, and no partial tree",
    wrongResult:
      "A tree export that was empty or partly denied failed, which broke scripts of 0.5.0. It now succeeds with a mark that prevents a prune.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "needs an index to undo an apply that follows an interrupted one of other keys",
    wrongResult:
      "kv undo refused the latest bulk write, on a guess that it was a part of an earlier one.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "needs an index to undo a repeat if another apply came between the runs",
    wrongResult:
      "kv undo refused the latest bulk write, on a guess that it was a part of an earlier one.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "needs an index to undo the last of an older client's transactions",
    wrongResult:
      "kv undo refused the latest bulk write, on a guess that it was a part of an earlier one.",
  },
  {
    file: "test/unit/cli/kv-plans.test.ts",
    title: "keeps and names the keys that were written after the change that it undoes",
    wrongResult:
      "kv undo skipped newer puts and reverted a part of an older apply, which left a state that never existed.",
  },
];
