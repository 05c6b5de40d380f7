import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { LocalPrivateFileWriter } from "../../../../src/lib/platform/private-files.ts";
import { cannotRun } from "../../../support/missing.ts";

describe("a tmpfs directory", () => {
  it("accepts its first write while other callers are looking up the same directory", async (t) => {
    const files = new LocalPrivateFileWriter();
    const name = `kvorum-test-${randomUUID()}`;
    const directory = await files.createMemoryDirectory(name);
    if (directory === undefined) return cannotRun(t, "a tmpfs");
    t.after(() => files.remove(directory));
    for (let round = 0; round < 50; round++) {
      const lookups = Array.from({ length: 4 }, () => files.createMemoryDirectory(name));
      await files.write(`${directory}/a`, Buffer.from("x"), { mode: 0o600, uid: -1, gid: -1 });
      assert.deepEqual(new Set(await Promise.all(lookups)), new Set([directory]));
      assert.equal(readFileSync(`${directory}/a`, "utf8"), "x");
      await files.remove(directory);
    }
  });
});
