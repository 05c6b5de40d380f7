import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { RealFiles } from "../../../../src/lib/platform/files.ts";
import { cannotRun } from "../../../support/missing.ts";

const files = new RealFiles();
let folder: string;

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-lock-"));
});
after(() => rm(folder, { recursive: true }));

describe("lock of a folder", () => {
  it("is taken over from a holder that was killed, and not from one that lives", async (t) => {
    const script = `
      import { RealFiles } from ${JSON.stringify(join(import.meta.dirname, "../../../../src/lib/platform/files.ts"))};
      await new RealFiles().lock(${JSON.stringify(folder)});
      process.stdout.write("held");
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ["--import", "tsx", "--input-type=module", "-e", script], { stdio: ["ignore", "pipe", "inherit"] });
    t.after(() => child.kill("SIGKILL"));
    await once(child.stdout, "data");
    await assert.rejects(files.lock(folder), { code: "disk", message: `Cannot lock data directory "${folder}": process ${child.pid} uses it` });
    child.kill("SIGKILL");
    await once(child, "exit");

    const lock = await files.lock(folder);
    await lock[Symbol.asyncDispose]();
    assert.deepEqual(
      (await readdir(folder)).filter((name) => name.startsWith("lock")),
      [],
    );
  });

  it("is taken over when another process has got the holder's number", async () => {
    await writeFile(join(folder, "lock"), `${process.pid} 1 another-boot\n`);
    await using _lock = await files.lock(folder);
    assert.match(await readFile(join(folder, "lock"), "utf8"), new RegExp(`^${process.pid} \\d+ [0-9a-f-]+\\n$`));
  });

  it("came along with a copy of its folder: the copy is free", async () => {
    const copy = join(folder, "copy");
    await using _lock = await files.lock(folder);
    await mkdir(copy);
    for (const name of ["lock", "lock.folder"]) await copyFile(join(folder, name), join(copy, name));

    await using _other = await files.lock(copy);
    await assert.rejects(files.lock(copy), { code: "disk" });
    await assert.rejects(files.lock(folder), { code: "disk" });
  });

  it("is held against a container that does not see the holder's process", async () => {
    const far = join(folder, `deep-${"x".repeat(120)}`);
    await mkdir(far);
    const lock = await files.lock(far);
    await writeFile(join(far, "lock"), "999999999 1 x\n"); // as it looks from there
    await assert.rejects(files.lock(far), { message: /process 999999999 of another container uses it/ });

    await lock[Symbol.asyncDispose]();
  });

  it("is taken where the file system knows no hard links", async (t) => {
    const library = join(folder, "nolink.so");
    const source = `#include <errno.h>
      int link(const char *from, const char *to) { (void)from; (void)to; errno = EPERM; return -1; }`;
    if (spawnSync("cc", ["-shared", "-fPIC", "-o", library, "-xc", "-"], { input: source }).status !== 0) return cannotRun(t, "a C compiler");
    const script = `
      import { RealFiles } from ${JSON.stringify(join(import.meta.dirname, "../../../../src/lib/platform/files.ts"))};
      const take = () => new RealFiles().lock(${JSON.stringify(folder)});
      const lock = await take();
      await take().catch(() => process.stdout.write("held"));
      await lock[Symbol.asyncDispose]();`;
    const run = spawnSync(process.execPath, ["--import", "tsx", "--input-type=module", "-e", script], {
      env: { ...process.env, LD_PRELOAD: library },
      encoding: "utf8",
    });
    assert.equal(run.stdout, "held", run.stderr);
  });

  it("is won by one of many who find a stale one", async () => {
    await writeFile(join(folder, "lock"), "999999999 1 x\n");
    const outcomes = await Promise.allSettled(Array.from({ length: 8 }, () => files.lock(folder)));
    const won = outcomes.filter((outcome) => outcome.status === "fulfilled");
    assert.equal(won.length, 1);
    for (const outcome of won) await outcome.value[Symbol.asyncDispose]();
  });
});
