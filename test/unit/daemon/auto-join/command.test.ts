import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { lookUp } from "./support.ts";

/** Starts a lookup whose command never ends, and waits until the command runs. */
async function startEndlessLookup(t: TestContext, options: Parameters<typeof lookUp>[1]) {
  const directory = createTempDirectory("exec");
  t.after(() => removeDirectory(directory));
  const file = join(directory, "pid");
  const result = lookUp(`exec=sh -c 'echo $$ > ${file}; exec sleep 600'`, options);
  const pid = await until("the command", () => existsSync(file) && Number(readFileSync(file)));
  return { result, probe: () => process.kill(Number(pid), 0) };
}

describe("auto-join with exec", () => {
  it("returns the distinct addresses on standard output", async () => {
    const script = "echo 127.0.0.2 127.0.0.3:9000; echo note >&2; echo ::1 '[::1]:9000' 127.0.0.2";
    const expected = ["127.0.0.2", "127.0.0.3:9000", "::1", "[::1]:9000"];
    assert.deepEqual(await lookUp(`exec=sh -c "${script}"`), expected);
  });

  it("accepts addresses in quotes, or with a zone", async () => {
    const words = `'"127.0.0.2"' '"127.0.0.3:9000"' fe80::1%eth0 '"[fe80::2%eth0]:9000"'`;
    const expected = ["127.0.0.2", "127.0.0.3:9000", "fe80::1", "[fe80::2]:9000"];
    assert.deepEqual(await lookUp(`exec=echo ${words}`), expected);
  });

  it("reports why a command failed, without its arguments or its standard output", async () => {
    await assert.rejects(lookUp("exec=sh -c 'echo 127.0.0.2; echo denied >&2; exit 3' hunter2"), {
      message: "sh exited with 3: denied",
    });
    await assert.rejects(lookUp("exec=echo 127.0.0.2 hunter2"), {
      message: "Word 2 of the output is not an IP address",
    });
    await assert.rejects(lookUp("exec=kvorum-no-such-program"), /not found/);
  });

  it("stops a command that prints too much", async () => {
    await assert.rejects(lookUp("exec=yes 127.0.0.2"), /yes printed more than 65536 bytes/);
  });

  it("stops a command at the time limit", async (t) => {
    const clock = new ManualClock();
    const { result, probe } = await startEndlessLookup(t, { clock });
    clock.advanceTo(clock.now() + 30_000);
    await assert.rejects(result, /did not finish within 30s/);
    assert.throws(probe, { code: "ESRCH" });
  });

  it("stops a command when the agent stops", async (t) => {
    const agent = new AbortController();
    const { result, probe } = await startEndlessLookup(t, { signal: agent.signal });
    agent.abort();
    await assert.rejects(result, { name: "CancelledError" });
    assert.throws(probe, { code: "ESRCH" });
  });
});
