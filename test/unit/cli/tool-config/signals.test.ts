import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { RunningProgram } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { useAclAgent } from "../../api/consul/acl-agent.ts";
import { writeKeys } from "../template/support.ts";
import { ToolSite } from "./support.ts";

const RECORDER = `for name in HUP USR1; do trap "echo $name >> @DIR/events" $name; done
for name in INT TERM; do trap "echo $name >> @DIR/events; exit 3" $name; done
echo "start $1" >> @DIR/events
while :; do sleep 0.05; done`;

function start(
  t: TestContext,
  tool: string,
  config: string,
  preparation = ":",
  ...options: string[]
) {
  let program: RunningProgram | undefined;
  t.after(() => program?.terminate());
  const site = new ToolSite(t, config);
  site.save("recorder", RECORDER);
  const args = site.listArguments(tool, ...options);
  program = new RunningProgram({
    command: "/bin/sh",
    args: ["-c", `${preparation}; exec "$@"`, "sh", PROGRAM, ...args],
    logFile: site.path("log"),
    env: site.env,
  });
  return { site, program };
}

describe("the signals of consul-template and envconsul [slow]", () => {
  useAclAgent();

  for (const [tool, source, unreadable] of [
    [
      "template",
      'template { contents = "a" destination = "@DIR/out" }',
      'template { contents = "{{ key `nowhere` }}" destination = "@DIR/out" }',
    ],
    ["env", 'prefix { path = "a" }', 'prefix { path = "a@nowhere" }'],
  ] as const)
    it(`${tool} reloads valid settings, forwards other signals, and stops on kill_signal`, async (t) => {
      const signals = 'pid_file = "@DIR/pid"\nkill_signal = "SIGUSR2"';
      const formatConfig = (version: number) =>
        `${source}\n${signals}\nexec { command = "sh @DIR/recorder ${version}" kill_signal = "SIGTERM" }`;
      const { site, program } = start(t, tool, formatConfig(1));
      await site.waitFor("start 1\n", "events");
      assert.equal(site.read("pid"), String(program.pid));
      site.save("conf", "colour = 1");
      program.signal("SIGHUP");
      await until("the reload fails", () => /Failed to reload.*colour/.test(program.log()));
      site.save("conf", formatConfig(2).replace(source, unreadable));
      program.signal("SIGHUP");
      await until("the keys are missed", () =>
        /Failed to reload.*(nowhere|datacenter)/.test(program.log()),
      );
      site.save("conf", formatConfig(2));
      program.signal("SIGHUP");
      await site.waitFor("start 1\nTERM\nstart 2\n", "events");
      program.signal("SIGUSR1");
      await site.waitFor("start 1\nTERM\nstart 2\nUSR1\n", "events");
      program.signal("SIGUSR2");
      assert.equal((await program.exited).code, 12);
      assert.equal(site.read("events"), "start 1\nTERM\nstart 2\nUSR1\nTERM\n");
      assert.equal(site.read("pid"), undefined);
    });

  it("signals the program behind a start script, as a process group would", async (t) => {
    await writeKeys({ wrapped: "1" });
    const template = 'template { contents = "{{ key `wrapped` }}" destination = "@DIR/out" }';
    const command = "sh -c 'trap : USR1; sh @DIR/recorder 1; exit'";
    const exec = `exec { command = "${command}" reload_signal = "SIGUSR1" }`;
    const { site, program } = start(t, "template", `${template}\n${exec}`);
    await site.waitFor("start 1\n", "events");
    await writeKeys({ wrapped: "2" });
    await site.waitFor("start 1\nUSR1\n", "events");
    program.signal("SIGTERM");
    await program.exited;
    assert.equal(site.read("events"), "start 1\nUSR1\nTERM\n");
  });

  it("holds the reload signal until the program has a handler for it", async (t) => {
    await writeKeys({ early: "1" });
    const template = 'template { contents = "{{ key `early` }}" destination = "@DIR/out" }';
    const wait = "echo > @DIR/began; until [ -e @DIR/go ]; do sleep 0.05; done";
    const exec = `exec { command = "${wait}; exec sh @DIR/recorder 1" reload_signal = "SIGUSR1" }`;
    const { site } = start(t, "template", `${template}\n${exec}`);
    await site.waitFor("\n", "began");
    await writeKeys({ early: "2" });
    await site.waitFor("2");
    site.save("go", "");
    await until("the program reloads", () => site.read("events")?.includes("USR1"));
  });

  it("keeps the program if the check rejects the files of a reload", async (t) => {
    const formatConfig = (text: string) =>
      `template { contents = "${text}" destination = "@DIR/out" }\nexec { command = "sh @DIR/recorder 1" }`;
    const check = '-check=grep -q good "$KVORUM_FILE"';
    const { site, program } = start(t, "template", formatConfig("good"), ":", check);
    await site.waitFor("start 1\n", "events");
    site.save("conf", formatConfig("bad"));
    program.signal("SIGHUP");
    await until("the reload fails", () => /Failed to reload.*check/.test(program.log()));
    assert.deepEqual([site.read(), site.read("events")], ["good", "start 1\n"]);
  });

  it("lets the kill signal through, although a background job starts with it ignored", async (t) => {
    await writeKeys({ "background/a": "1" });
    const config = 'prefix { path = "background" }\nexec { command = "sh @DIR/recorder $a" }';
    const { site } = start(t, "env", config, "trap '' INT");
    await site.waitFor("start 1\n", "events");
    await writeKeys({ "background/a": "2" });
    await site.waitFor("start 1\nINT\nstart 2\n", "events");
  });

  it("sends exec.reload_signal past the shell, and exits with the program on SIGTERM", async (t) => {
    await writeKeys({ reloaded: "1" });
    const template = 'template { contents = "{{ key `reloaded` }}" destination = "@DIR/out" }';
    const exec = 'exec { command = "sh @DIR/recorder 1" reload_signal = "SIGHUP" }';
    const { site, program } = start(t, "template", `${template}\n${exec}`);
    await site.waitFor("start 1\n", "events");
    await writeKeys({ reloaded: "2" });
    await site.waitFor("start 1\nHUP\n", "events");
    program.signal("SIGTERM");
    assert.equal((await program.exited).code, 3);
    assert.equal(site.read("events"), "start 1\nHUP\nTERM\n");
  });
});
