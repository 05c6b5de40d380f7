// The tests of the previous release that must fail against this build. See README.md.

/** Why a released result was wrong. Paths and quotes are those of the previous release. */
export type Proof =
  /** The sentence of the manual, or the part of a peer's recording, that the result contradicted. */
  | { readonly kind: "manual" | "recording"; readonly path: string; readonly quote: string }
  /** The data that the result lost or exposed. */
  | { readonly kind: "lost" | "exposed"; readonly data: string };

export interface ExpectedFailure {
  /** The test's file in the previous release. */
  readonly file: string;
  /** The test's own title, without those of the suites around it. */
  readonly title: string;
  /** The wrong result that the test expects, and that this version corrects. */
  readonly wrongResult: string;
  readonly proof: Proof;
}

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [];
