import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { before, describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { json, useAclAgent } from "../../api/consul/acl-agent.ts";
import { writeKeys } from "../template/support.ts";
import { ToolSite } from "./support.ts";

const INHERITED = ["PATH", "DIR", "KVORUM_HTTP_ADDR", "KVORUM_HTTP_TOKEN"];

/** Runs a program without a shell, and returns all of its variables. */
async function readVariables(site: ToolSite, ...args: readonly string[]) {
  const script = "fs.writeFileSync('@DIR/out', JSON.stringify(process.env))";
  site.save("program", `exec { command = ["${process.execPath}", "-e", "${script}"] }`);
  const { code, err } = await site.runTool("env", "-config=@DIR/program", ...args);
  assert.equal(code, 0, err);
  return JSON.parse(site.read() ?? "");
}

describe("kvorum env with the settings of envconsul [slow]", () => {
  useAclAgent();
  before(async () => {
    await writeKeys({
      "base/": "",
      "base/db/max-size": "1.10",
      "base/a": '{"b":1}',
      "over/a": "2",
    });
    for (const [ID, Port] of [
      ["web1", 80],
      ["web2", 81],
    ] as const) {
      const Service = { ID, Service: "web", Port, Tags: ["b", "a"] };
      await json("PUT catalog/register", { Node: "box", Address: "192.0.2.1", Service });
    }
  });

  for (const [config, options, variables] of [
    ["", "-prefix=/base", { "db/max-size": "1.10", a: '{"b":1}' }],
    ["upcase = true", "-prefix=base -prefix=over/ -sanitize", { DB_MAX_SIZE: "1.10", A: "2" }],
    ['prefix { path = "over" }', "-prefix=base", { "db/max-size": "1.10", a: '{"b":1}' }],
    ["", "-prefix=over/ -no-prefix=false", { over__a: "2" }],
    ['prefix { path = "over" format = "x_{{ key | replaceKey `a` `b` }}" }', "", { x_b: "2" }],
    ['prefix { path = "{{ env `STAGE` }}" }', "", { a: "2" }],
    ['exec { env { denylist = ["db/*"] custom = ["a=3=4"] } }', "-prefix=base", { a: "3=4" }],
    ['exec { env { whitelist = ["[ab]"] } }', "-prefix=base", { a: '{"b":1}' }],
    ["exec { env { pristine = true } }", "-prefix=base", {}],
    [
      'service { query = "web" format_port = "{{ key }}_of_{{ service }}" }',
      "",
      {
        "web/id": "web2",
        "web/name": "web",
        "web/address": "",
        "web/tag": "a,b",
        port_of_web: "81",
      },
    ],
    [
      'exec { env { allowlist = ["P"] } }',
      "-service-query=a.web -service-format-port=P",
      { P: "81" },
    ],
    ["", "-from=over/ -prefix=SHOP_ -upcase -sanitize", { SHOP_A: "2" }],
  ] as const)
    it(`names the variables of ${config} ${options}`, async (t) => {
      const site = new ToolSite(t, config);
      site.env["STAGE"] = "over";
      const args = ["-pristine", ...options.split(" ").filter(Boolean)];
      assert.deepEqual(await readVariables(site, ...args), variables);
    });

  it("replaces an inherited variable, and keeps the others", async (t) => {
    const site = new ToolSite(t, "");
    site.env["a"] = "inherited";
    const variables = await readVariables(site, "-prefix=over");
    assert.deepEqual(Object.keys(variables).sort(), [...INHERITED, "a"].sort());
    assert.equal(variables.a, "2");
  });

  it("refuses a variable that loads code, unless -allow names it", async (t) => {
    await writeKeys({ "code/perl5opt": "§ecret" });
    const site = new ToolSite(t, 'prefix { path = "code" }\nupcase = true');
    const { code, err } = await site.runTool("env", "true");
    assert.match(err, /accept that with -allow=PERL5OPT/);
    assert.doesNotMatch(err, /ecret/);
    assert.equal(code, 14);
    assert.equal((await readVariables(site, "-allow=PERL5OPT")).PERL5OPT, "§ecret");
  });

  it("joins the arguments for a shell, which expands the new variables", async (t) => {
    const site = new ToolSite(t, 'exec { command = "false" }');
    const { code } = await site.runTool(
      "env",
      "-prefix=over",
      "echo",
      "$a",
      ">@DIR/out;",
      "exit 3",
    );
    assert.deepEqual([code, site.read()], [3, "2\n"]);
  });

  it("finds the program in its own PATH, although the program gets none", async (t) => {
    const site = new ToolSite(t, "");
    site.save("bin/own-program", "#!/bin/sh\nexit 4");
    chmodSync(site.path("bin/own-program"), 0o755);
    site.env["PATH"] = site.path("bin");
    assert.equal((await site.runTool("env", "-prefix=over", "-pristine", "own-program")).code, 4);
  });

  it("starts without the variables of an empty prefix, and says so", async (t) => {
    const { code, err } = await new ToolSite(t, "").runTool("env", "-prefix=absent", "true");
    assert.match(err, /no variables for the prefix "absent"/);
    assert.equal(code, 0);
  });

  for (const [option, message, code] of [
    ["-secret=a", /-secret needs Vault/, 1],
    ["-prefix=", /A prefix must be PATH/, 15],
    ["-prefix=a?ns=b", /A prefix must be PATH/, 15],
    ["-prefix=a -cache-file=b", /-cache-file needs -from/, 15],
    ["-service-query=a -service-query=b -service-format-id=c", /once for each/, 15],
    ["-prefix=base -consul-token=deleted", /ACL not found/, 14],
  ] as const)
    it(`refuses ${option}`, async (t) => {
      const outcome = await new ToolSite(t, "").runTool("env", ...option.split(" "), "true");
      assert.match(outcome.err, message);
      assert.equal(outcome.code, code);
    });

  it("restarts with SIGINT, and exits with a program that a change makes fail", async (t) => {
    await writeKeys({ "live/code": "0" });
    const site = new ToolSite(t, "");
    const record = "trap 'echo INT >> @DIR/out; exit' INT; echo $code >> @DIR/out";
    const script = `${record}; while [ $code = 0 ]; do sleep 0.05; done; exit $code`;
    const command = site.startTool("env", "-prefix=live", "-splay=20ms", script);
    await site.waitFor("0\n");
    await writeKeys({ "live/code": "5" });
    await until("the command exits", () => command.code !== undefined);
    assert.deepEqual([command.code, site.read()], [5, "0\nINT\n5\n"]);
  });
});
