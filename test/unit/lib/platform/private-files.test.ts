import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { LocalPrivateFileWriter } from "../../../../src/lib/platform/fs/private-files.ts";
import { realClock } from "../../../../src/lib/platform/time/clock.ts";
import { cannotRun } from "../../../support/missing.ts";

describe("a tmpfs directory", () => {
  it("accepts its first write while other callers are looking up the same directory", async (t) => {
    const files = new LocalPrivateFileWriter(realClock);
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

  it("is written and removed without a thread pool request for each file", async (t) => {
    const writer = new LocalPrivateFileWriter(realClock);
    const directory = await writer.createMemoryDirectory(`kvorum-test-${randomUUID()}`);
    if (directory === undefined) return cannotRun(t, "a tmpfs");
    t.after(() => writer.remove(directory));
    let requests = 0;
    const hook = createHook({
      init: (_id, type) => (requests += Number(type.startsWith("FSREQ"))),
    });
    hook.enable();
    t.after(() => hook.disable());
    for (const text of ["old", "new"]) {
      const files = Array.from({ length: 500 }, (_, at) => ({
        path: `é${at}`,
        base64: btoa(text),
        mode: 0o644,
      }));
      await writer.replaceDirectory(directory, { files, mountPoints: [], gid: -1 });
      assert.equal(readFileSync(`${directory}/é499`, "utf8"), text);
    }
    await writer.remove(directory);
    assert.equal(existsSync(directory), false);
    assert.ok(requests < 100, `${requests} requests`);
  });
});
