import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";

const PROGRAM = fileURLToPath(new URL("bug.ts", import.meta.url));

function run(place: string): Promise<{ readonly code: unknown; readonly out: string; readonly errors: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, ["--import", "tsx", PROGRAM, place], (error, out, errors) => resolve({ code: error?.code, out, errors })),
  );
}

describe("a fault in Kvorum itself", () => {
  for (const place of ["a task of a scope", "a task in the background", "a recurring task", "a call of another server", "a request of HTTP"]) {
    it(`stops the process, and says what it is: ${place}`, async () => {
      const { code, out, errors } = await run(place);
      assert.equal(out, "");
      assert.match(errors, /BugError: Broken invariant: two and two are five/);
      assert.notEqual(code, undefined);
    });
  }
});
