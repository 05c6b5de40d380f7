import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { agent, ROOT, useAclAgent } from "../../api/consul/acl-agent.ts";
import { TemplateSite, writeKeys } from "../template/support.ts";
import { ToolSite } from "./support.ts";

function formatBlock(contents: string, rest = "", destination = "out"): string {
  const files = `contents = ${JSON.stringify(contents)}\ndestination = "@DIR/${destination}"`;
  return `template {\n${files}\n${rest}\n}\n`;
}

async function render(site: ToolSite, ...args: readonly string[]): Promise<string> {
  const { code, err } = await site.runTool("template", ...args);
  assert.equal(code, 0, err);
  return err;
}

function readAccess(path: string): readonly number[] {
  const { mode, uid, gid } = statSync(path);
  return [mode & 0o7777, uid, gid];
}

describe("kvorum template with the settings of consul-template [slow]", () => {
  useAclAgent();

  it("accepts the options that cannot change a file, and -consul", async (t) => {
    const site = new TemplateSite(t, '{{ key "accepted" }}');
    await writeKeys({ accepted: "a" });
    site.env["KVORUM_HTTP_ADDR"] = `unix://${site.path("absent")}`;
    const options = ["-log-level=debug", "-dedup", "-retry=10s", "-max-stale=1m", "-vault-addr=a"];
    assert.equal(await site.render(`-consul=${agent.httpAddress}`, ...options), "a");
  });

  it("leaves the files of a running process alone with -parse-only", async (t) => {
    const site = new ToolSite(t, `${formatBlock("a")}pid_file = "@DIR/pid"`);
    site.write("pid", "1");
    await render(site, "-parse-only");
    assert.deepEqual([site.read(), site.read("pid")], [undefined, "1"]);
  });

  it("says that its log goes neither to a file nor to syslog", async (t) => {
    const site = new ToolSite(t, `${formatBlock("a")}syslog { enabled = true }\nvault {}`);
    assert.match(await render(site), /syslog and log_file have no effect/);
  });

  it("uses the delimiters of a block, or else the default ones", async (t) => {
    const own = formatBlock(
      "{{a}} <%- 1 -%> <%/* c */%>.",
      'left_delimiter = "<%"\nright_delimiter = "%>"',
    );
    const site = new ToolSite(t, own + formatBlock("[[ 2 ]]{{b}}", "", "other"));
    await render(site, "-default-left-delimiter=[[", "-default-right-delimiter=]]");
    assert.deepEqual([site.read(), site.read("other")], ["{{a}}1.", "2{{b}}"]);
  });

  it("names the mode and the remedy only for a new file without a mode", async (t) => {
    const site = new ToolSite(t, formatBlock("a") + formatBlock("b", "perms = 0644", "public"));
    const log = await render(site);
    assert.match(log, /out with mode 0600.*-mode=0644 or perms\n.*public$/m);
    assert.deepEqual(
      ["out", "public"].map((it) => readAccess(site.path(it))[0]),
      [0o600, 0o644],
    );
    site.save("conf", formatBlock("changed"));
    assert.match(await render(site), /Rendered \S+out$/m);
  });

  it("keeps the previous version for backup", async (t) => {
    const site = new ToolSite(t, "");
    for (const text of ["1", "2", "3"]) {
      site.save("conf", formatBlock(text, "backup = true"));
      await render(site);
    }
    assert.deepEqual([site.read(), site.read("out.bak")], ["3", "2"]);
  });

  for (const [contents, rest, message, code, destination] of [
    ['{{ secret "a" }}', "", /"secret".*needs Vault/, 15],
    ['{{ connect "a" }}', "", /"connect".*needs the service mesh/, 15],
    ["{{ peerings }}", "", /needs peering/, 15],
    ['{{ env "A" }}', 'function_denylist = ["e*"]', /"env" is in function_denylist/, 15],
    ['{{ file "a" }}', 'sandbox_path = "/a"', /not supported with sandbox_path/, 15],
    ["a", 'source = "b"', /either source or contents/, 15],
    ["a", 'user = "no-such-user"', /unable to find user/, 15],
    ['{{ (parseJSON "{}").a }}', "error_on_missing_key = true", /no entry for key "a"/, 14],
    ["a", "create_dest_dirs = false", /no such file/, 14, "absent/out"],
  ] as const)
    it(`fails for ${contents} ${rest}`, async (t) => {
      const site = new ToolSite(t, formatBlock(contents, rest, destination));
      const outcome = await site.runTool("template");
      assert.match(outcome.err, message);
      assert.deepEqual([outcome.code, site.read(destination)], [code, undefined]);
    });

  it("exits for a failing template only with error_fatal", async (t) => {
    const site = new ToolSite(t, formatBlock("{{ sprig_fail `no` }}", "error_fatal = true"));
    const command = site.startTool("template");
    await until("the command exits", () => command.code === 14);
  });

  it("passes the configured agent address and token to a reload command", async (t) => {
    const record = "echo $CONSUL_HTTP_ADDR $CONSUL_HTTP_TOKEN $A $DIR > @DIR/seen";
    const exec = `exec { command = ["sh", "-c", "${record}"] env { pristine = true custom = ["A=1"] } }`;
    const site = new ToolSite(t, `${formatBlock("a", exec)}consul { token = "${ROOT}" }`);
    site.env["KVORUM_HTTP_TOKEN"] = "wrong";
    await render(site, `-http-addr=${agent.httpAddress}`);
    assert.equal(site.read("seen"), `${agent.httpAddress} ${ROOT} 1\n`);
  });

  it("runs a command that blocks share once", async (t) => {
    await writeKeys({ "shared/a": "1" });
    const command = 'command = "cat @DIR/out @DIR/other >> @DIR/runs"';
    const config =
      formatBlock("a", command) + formatBlock('{{ key "shared/a" }}', command, "other");
    const site = new ToolSite(t, config);
    await render(site);
    assert.equal(site.read("runs"), "a1");
  });

  it("ends a command at its timeout, and does not wait for one whose timeout is 0", async (t) => {
    const site = new ToolSite(
      t,
      formatBlock("a", 'command = "sleep 60"\ncommand_timeout = "50ms"'),
    );
    assert.match((await site.runTool("template")).err, /no result after 0.05s/);
    const command = 'command = "touch @DIR/ran; exit 1"\ncommand_timeout = "0s"';
    site.save("conf", formatBlock("a", command));
    await render(site);
    await site.waitFor("", "ran");
  });

  it("updates a block's file while others lack a key or wait", async (t) => {
    await writeKeys({ "own/a": "1" });
    const slow = formatBlock('{{ key "own/a" }}', 'wait = "1h"', "slow");
    const stuck = formatBlock('{{ key "own/absent" }}', "", "stuck");
    const site = new ToolSite(t, stuck + slow + formatBlock('{{ key "own/a" }}'));
    const command = site.startTool("template");
    await site.waitFor("1");
    await writeKeys({ "own/a": "2" });
    await site.waitFor("2");
    assert.deepEqual([site.read("slow"), site.read("stuck")], ["1", undefined]);
    assert.match(command.output, /Waiting for the key "own\/absent"/);
    assert.equal(await command.stop(), 12);
  });

  it("starts the program once all files exist, and restarts it after a change", async (t) => {
    const site = new ToolSite(t, formatBlock("a", "", "other") + formatBlock('{{ key "run/a" }}'));
    const command = site.startTool("template", "-exec=cat @DIR/out >> @DIR/starts; exec sleep 600");
    await site.waitFor("a", "other");
    await writeKeys({ "run/a": "1" });
    await site.waitFor("1", "starts");
    await writeKeys({ "run/a": "2" });
    await site.waitFor("12", "starts");
    assert.equal(await command.stop(), 12);
  });

  for (const [program, code] of [
    ["exit 3", 3],
    ["kill -KILL $$", 255],
    ["no-such-program", 14],
  ] as const)
    it(`exits with ${code} for the program ${program}`, async (t) => {
      const site = new ToolSite(t, formatBlock("a"));
      assert.equal((await site.runTool("template", `-exec=${program}`)).code, code);
    });
});
