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

function start(t: TestContext, tool: string, config: string) {
  let program: RunningProgram | undefined;
  t.after(() => program?.terminate());
  const site = new ToolSite(t, config);
  site.save("recorder", RECORDER);
  const args = site.listArguments(tool);
  program = new RunningProgram({
    command: PROGRAM,
    args,
    logFile: site.path("log"),
    env: site.env,
  });
  return { site, program };
}

describe("the signals of consul-template and envconsul [slow]", () => {
  useAclAgent();

  for (const [tool, source] of [
    ["template", 'template { contents = "a" destination = "@DIR/out" }'],
    ["env", 'prefix { path = "a" }'],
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
