import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import { cannotRun, IS_LINUX } from "../../../support/missing.ts";

const files = new LocalFileSystem();
let directory: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "kvorum-lock-"));
});
after(() => rm(directory, { recursive: true }));

describe("directory lock", () => {
  it("is taken over from a killed holder, but not from a live one [slow]", async (t) => {
    const script = `
      import { LocalFileSystem } from ${JSON.stringify(join(import.meta.dirname, "../../../../src/lib/platform/fs/files.ts"))};
      await new LocalFileSystem().lock(${JSON.stringify(directory)});
      process.stdout.write("held");
      setInterval(() => {}, 1000);`;
    const child = spawn(
      process.execPath,
      ["--import", "tsx", "--input-type=module", "-e", script],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    t.after(() => child.kill("SIGKILL"));
    await once(child.stdout, "data");
    await assert.rejects(files.lock(directory), {
      code: "disk",
      message: `Cannot lock data directory "${directory}": process ${child.pid} uses it`,
    });
    child.kill("SIGKILL");
    await once(child, "exit");

    const lock = await files.lock(directory);
    await lock[Symbol.asyncDispose]();
    assert.deepEqual(
      (await readdir(directory)).filter((name) => name.startsWith("lock")),
      [],
    );
  });

  it("is taken over when the holder's PID has been reused", async () => {
    await writeFile(join(directory, "lock"), `${process.pid} 1 another-boot\n`);
    await using _lock = await files.lock(directory);
    assert.match(
      await readFile(join(directory, "lock"), "utf8"),
      new RegExp(`^${process.pid} \\d+ [0-9a-f-]+\\n$`),
    );
  });

  it("is taken over when only its PID matches a running process", async () => {
    await writeFile(join(directory, "lock"), `${process.ppid} 0 0\n`);
    await using _lock = await files.lock(directory);
    assert.equal(Number.parseInt(await readFile(join(directory, "lock"), "utf8"), 10), process.pid);
  });

  it("is ignored in a copy of the locked directory", async () => {
    const copy = join(directory, "copy");
    await using _lock = await files.lock(directory);
    await mkdir(copy);
    for (const name of ["lock", "lock.folder"])
      await copyFile(join(directory, name), join(copy, name));

    await using _other = await files.lock(copy);
    await assert.rejects(files.lock(copy), { code: "disk" });
    await assert.rejects(files.lock(directory), { code: "disk" });
  });

  it("is not taken over when the live holder is in another PID namespace", async (t) => {
    if (!IS_LINUX) return cannotRun(t, "Linux, for PID namespaces");
    const longPath = join(directory, `deep-${"x".repeat(120)}`);
    await mkdir(longPath);
    const lock = await files.lock(longPath);
    // Simulates the view from another PID namespace.
    await writeFile(join(longPath, "lock"), "999999999 1 x\n");
    await assert.rejects(files.lock(longPath), {
      message: /process 999999999 of another container uses it/,
    });

    await lock[Symbol.asyncDispose]();
  });

  it("works on a file system without hard links [slow]", async (t) => {
    const library = join(directory, "nolink.so");
    const source = `#include <errno.h>
      int link(const char *from, const char *to) { (void)from; (void)to; errno = EPERM; return -1; }`;
    if (
      spawnSync("cc", ["-shared", "-fPIC", "-o", library, "-xc", "-"], { input: source }).status !==
      0
    )
      return cannotRun(t, "a C compiler");
    const script = `
      import { LocalFileSystem } from ${JSON.stringify(join(import.meta.dirname, "../../../../src/lib/platform/fs/files.ts"))};
      const take = () => new LocalFileSystem().lock(${JSON.stringify(directory)});
      const lock = await take();
      await take().catch(() => process.stdout.write("held"));
      await lock[Symbol.asyncDispose]();`;
    const run = spawnSync(
      process.execPath,
      ["--import", "tsx", "--input-type=module", "-e", script],
      {
        env: { ...process.env, LD_PRELOAD: library },
        encoding: "utf8",
      },
    );
    assert.equal(run.stdout, "held", run.stderr);
  });

  for (const [rounds, label] of [
    [1, ""],
    [100, ", in every round [slow]"],
  ] as const)
    it(`is acquired by exactly one of several callers that find a stale lock${label}`, async () => {
      for (let round = 0; round < rounds; round++) {
        await writeFile(join(directory, "lock"), "999999999 1 x\n");
        const outcomes = await Promise.allSettled(
          Array.from({ length: 8 }, async (_, caller) => {
            // Stagger the callers, so that each is at a different step of the takeover.
            for (let step = 0; step < caller * (round % 5); step++) await readdir(directory);
            return files.lock(directory);
          }),
        );
        const won = outcomes.filter((outcome) => outcome.status === "fulfilled");
        for (const outcome of won) await outcome.value[Symbol.asyncDispose]();
        assert.equal(won.length, 1);
        for (const outcome of outcomes)
          if (outcome.status === "rejected") assert.match(outcome.reason.message, /uses it/);
      }
    });

  it("is acquired after a process was killed while acquiring it [slow]", async () => {
    const claim = "lock.claim.999999999_1_x.1";
    await writeFile(join(directory, claim), "");
    await using _lock = await files.lock(directory);
    assert.ok(!(await readdir(directory)).includes(claim));
  });
});
