import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { lockDataDirectory } from "../../../../src/lib/platform/fs/directory-lock.ts";
import { cannotRun } from "../../../support/missing.ts";
import { until } from "../../../support/until.ts";

it("lockDataDirectory takes over from a holder that is a zombie process", async (t) => {
  if (process.platform !== "linux") return cannotRun(t, "Linux, for /proc");
  const directory = mkdtempSync(join(tmpdir(), "kvorum-lock-"));
  // `sleep` never reaps its child, so the child stays a zombie.
  const parent = spawn("sh", ["-c", "true & exec sleep 60"]);
  try {
    const zombie = await until("a zombie", () => {
      const child = readFileSync(`/proc/${parent.pid}/task/${parent.pid}/children`, "utf8").trim();
      return child !== "" && readStatFields(child)[0] === "Z" ? child : undefined;
    });
    const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
    writeFileSync(join(directory, "lock"), `${zombie} ${readStatFields(zombie)[19]} ${boot}\n`);
    const lock = await lockDataDirectory(directory);
    assert.match(readFileSync(join(directory, "lock"), "utf8"), new RegExp(`^${process.pid} `));
    await lock[Symbol.asyncDispose]();
  } finally {
    parent.kill("SIGKILL");
    rmSync(directory, { recursive: true });
  }
});

/** Returns the fields of /proc/PID/stat that follow the command name. */
function readStatFields(pid: string): readonly string[] {
  const text = readFileSync(`/proc/${pid}/stat`, "utf8");
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}
