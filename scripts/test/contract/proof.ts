import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Proof } from "../../../test/contract/expected-failures.ts";

const DIRECTORIES = { manual: "docs/", recording: "test/conformance/" } as const;

/** Returns why a proof does not hold for the release in `tree`, or `undefined` if it does. */
export function findProofError(proof: Proof, tree: string): string | undefined {
  if ("data" in proof)
    return proof.data.trim() === "" ? `it does not name the ${proof.kind} data` : undefined;
  const { kind, path, quote } = proof;
  if (!path.startsWith(DIRECTORIES[kind]) || !existsSync(join(tree, path)))
    return `the release has no ${kind} at ${path}`;
  const text = collapseWhitespace(readFileSync(join(tree, path), "utf8"));
  const isQuoted = quote.trim() !== "" && text.includes(collapseWhitespace(quote));
  return isQuoted ? undefined : `the release's ${path} does not have the quote`;
}

function collapseWhitespace(text: string): string {
  return text.replace(/\s+/g, " ");
}
