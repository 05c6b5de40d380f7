import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { transformSync } from "esbuild";
import { ROOT } from "../../../../architecture/files.ts";

/** Queues ticks around a full garbage collection, and prints the state of V8's inline caches. */
const SCRIPT = `
retainTickObject();
for (let round = 0; round < 2; round++) {
  for (let count = 0; count < 100; count++) process.nextTick(() => {});
  await new Promise(setImmediate);
  gc();
}
%DebugPrint(process.nextTick);
`;

describe("retainTickObject", () => {
  it("keeps process.nextTick on V8's fast path after a full garbage collection [slow]", () => {
    // Compile here, because tsx in the child could trigger garbage collection before the script.
    const source = readFileSync(join(ROOT, "src/lib/platform/internals/tick-object.ts"), "utf8");
    const input = transformSync(source, { loader: "ts" }).code + SCRIPT;
    const flags = ["--expose-gc", "--allow-natives-syntax", "--input-type=module"];
    const output = execFileSync(process.execPath, flags, { input, encoding: "utf8", env: {} });
    const states = output.match(/(?<=DefineKeyedOwnPropertyInLiteral )[A-Z]+MORPHIC/g);
    assert.deepEqual(new Set(states), new Set(["MONOMORPHIC"]));
  });
});
