import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";

const PROGRAM = fileURLToPath(new URL("bug.ts", import.meta.url));

function run(
  context: string,
): Promise<{ readonly code: unknown; readonly out: string; readonly errors: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, ["--import", "tsx", PROGRAM, context], (error, out, errors) =>
      resolve({ code: error?.code, out, errors }),
    ),
  );
}

describe("BugError", () => {
  for (const context of [
    "a task of a scope",
    "a task in the background",
    "a recurring task",
    "a call of another server",
    "a request of HTTP",
  ]) {
    it(`stops the process and prints the error when thrown in ${context} [slow]`, async () => {
      const { code, out, errors } = await run(context);
      assert.equal(out, "");
      assert.match(errors, /BugError: Broken invariant: two and two are five/);
      assert.notEqual(code, undefined);
    });
  }
});
