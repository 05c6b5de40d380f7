import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FlagSet, parseFlags } from "../../../../src/cli/flags.ts";
import { applyConnection } from "../../../../src/cli/tool-config/connection.ts";
import { listToolFlags, loadSettings } from "../../../../src/cli/tool-config/load.ts";
import { prepareProgram } from "../../../../src/cli/tool-config/program-words.ts";
import {
  SETTINGS,
  type Setting,
  type SettingPath,
  type Tool,
} from "../../../../src/cli/tool-config/table.ts";
import type { ValueType } from "../../../../src/cli/tool-config/values.ts";
import { useAclAgent } from "../../api/consul/acl-agent.ts";
import { ToolSite } from "./support.ts";

const SAMPLES: Record<ValueType, readonly [written: unknown, decoded: unknown]> = {
  string: ["a", "a"],
  bool: [true, true],
  int: [7, 7],
  duration: ["2s", 2_000],
  mode: ["0640", 0o640],
  signal: ["sigusr1", "SIGUSR1"],
  list: ["a", ["a"]],
  command: ["a b,c", ["/bin/sh", "-c", "a b,c"]],
  wait: ["2s", { minMs: 2_000, maxMs: 8_000 }],
};

function loadArguments(tool: Tool, args: readonly string[], env = {}) {
  return loadSettings(tool, new FlagSet(parseFlags(listToolFlags(tool), args)), env);
}

function load(t: TestContext, config: string, tool: Tool = "template") {
  return loadArguments(tool, new ToolSite(t, config).listArguments(tool).slice(1));
}

describe("the settings of consul-template and envconsul", () => {
  useAclAgent();

  it("reads every setting of the table from HCL, from JSON and from its options", async (t) => {
    const table: Record<string, Setting> = SETTINGS;
    for (const [path, { type, flags, only }] of Object.entries(table)) {
      if (type === "blocks") continue;
      const names = path.split(".");
      const root = table[names[0] ?? ""];
      const tool = only ?? root?.only ?? "template";
      const [written, decoded] = SAMPLES[type === "ignored" ? "string" : type];
      const json = names.reduceRight((value, name) => ({ [name]: value }), written);
      const hcl = `${names.join(" { ")} = ${JSON.stringify(written)}${"}".repeat(names.length - 1)}`;
      const options = (flags?.split(" ") ?? []).map((name) => [`-${name}=${written}`]);
      for (const all of [
        await load(t, JSON.stringify(json), tool),
        await load(t, hcl, tool),
        ...(await Promise.all(options.map((args) => loadArguments(tool, args)))),
      ]) {
        const settings = root?.type === "blocks" ? all.listBlocks(names[0] as "prefix")[0] : all;
        const value: unknown =
          type === "wait" ? settings?.getWait(path as "wait") : settings?.get(path as SettingPath);
        assert.deepEqual(value, type === "ignored" ? undefined : decoded, path);
      }
    }
  });

  it("merges files in lexical order, then the variable, then the options", async (t) => {
    const site = new ToolSite(t, 'consul = "first"\npid_file = "first"\ntoken = "first"');
    const block = (name: string) =>
      `template { source = "${name}" }\nexec { env { custom = ["${name}="] } }`;
    site.save("d/b.json", `${block("b")}\nconsul { address = "b" }\nwait { max = "9s" }`);
    site.save("d/a/z", `${block("a")}\nconsul { address = "a" }\nwait = "1s:2s"`);
    const args = site.listArguments("template", "-config=@DIR/d", "-pid-file=option").slice(1);
    const env = { CT_LOCAL_CONFIG: `${block("c")}\npid_file = "c"` };
    const settings = await loadArguments("template", args, env);
    const sources = settings.listBlocks("template").map((it) => it.get("template.source"));
    assert.deepEqual(sources, ["a", "b", "c"]);
    assert.deepEqual(settings.get("exec.env.custom"), ["a=", "b=", "c="]);
    assert.deepEqual(settings.getWait("wait"), { minMs: 1_000, maxMs: 9_000 });
    const paths = ["consul.address", "consul.token", "pid_file"] as const;
    assert.deepEqual(
      paths.map((path) => settings.get(path)),
      ["b", "first", "option"],
    );
  });

  it("reads only the last of a block that one file repeats", async (t) => {
    const settings = await load(t, 'consul { token = "a" }\nconsul { address = "b" }');
    assert.deepEqual(
      [settings.get("consul.token"), settings.get("consul.address")],
      [undefined, "b"],
    );
  });

  it("reads a number with a leading zero as octal", async (t) => {
    const config = 'template { contents = "é 0644" perms = 0640 }\r\ntemplate { perms = 420 }';
    const blocks = (await load(t, config)).listBlocks("template");
    assert.deepEqual(
      blocks.map((it) => it.get("template.perms")),
      [0o640, 0o644],
    );
    assert.equal(blocks[0]?.get("template.contents"), "é 0644");
  });

  for (const [config, message, tool] of [
    ["colour = 1", /conf: the setting colour is not supported/],
    ['template { mode = "1" }', /template.mode is not supported/],
    ["err_on_failed_lookup = true", /err_on_failed_lookup is not supported/],
    ['template = "a"', /template must be a block/],
    ['kill_signal = "STOP"', /kill_signal must be the name of a signal/],
    ["consul { token = 12345 }", /consul.token must be a string$/],
    ["consul {", /conf: At 1:/],
    ['prefix { path = "a" }', /prefix does not apply to kvorum template/],
    ['secret { path = "a" }', /secret needs Vault/, "env"],
  ] as const)
    it(`refuses ${config}`, (t) => assert.rejects(load(t, config, tool), message));

  for (const [block, variables] of [
    ["ssl { verify = false }", { KVORUM_HTTP_SSL: "true", KVORUM_HTTP_SSL_VERIFY: "false" }],
    ['ssl { enabled = false ca_cert = "absent" }', {}],
    [
      'ssl { cert = "a" }',
      { KVORUM_HTTP_SSL: "true", KVORUM_CLIENT_CERT: "a", KVORUM_CLIENT_KEY: "a" },
    ],
    ['auth { username = "a" password = "b" }', { KVORUM_HTTP_AUTH: "a:b" }],
    ['auth { enabled = false username = "a" }', {}],
    ['address = "" token = ""', {}],
  ] as const)
    it(`configures the client for ${block}`, async (t) => {
      assert.deepEqual(applyConnection(await load(t, `consul { ${block} }`), {}), variables);
    });

  it("lets a program replace its shell only for one simple command", () => {
    const prepare = (line: string) => prepareProgram(["/bin/sh", "-c", line], process.env)[2];
    for (const line of ["sleep 'a;b' 2>&1", '/opt/app "a|b" $A'])
      assert.equal(prepare(line), `exec ${line}`);
    for (const line of [
      "sleep 1; sleep 2",
      "sleep 1 && ls",
      "A=/b ls",
      "exit 3",
      "echo a",
      "ls\nls",
    ])
      assert.equal(prepare(line), line);
  });
});
