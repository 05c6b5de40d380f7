// Writes random documents in every way, and compares what each reader gets with what was written.
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { parse } from "yaml";
import { createSeededRandom } from "../../support/numbers.ts";
import { agent, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";
import { TemplateSite } from "./template/support.ts";

type Random = ReturnType<typeof createSeededRandom>;

/** A value in a source, and the text that a program must get. */
interface Sample {
  readonly source: string;
  readonly text: string;
  readonly json: string;
}
type Setting = Sample & { readonly path: readonly string[] };

const SEEDS = 12;
const SETTINGS_PER_DOCUMENT = 25;
const LITERALS = [
  ...["1.10", "3.0", "1234e56", "1E3", "-0", "-0.0", "0.00001", "1234567.5", "1000000", "1e21"],
  ...["0.12345678901234567890", "9007199254740991", "true", "false"],
];
const TEXT_PARTS = [
  ...[
    "",
    " ",
    "a",
    "1.10",
    "null",
    "~",
    "True",
    "010",
    "#",
    ": ",
    "&x ",
    "*",
    "<",
    "$A",
    "{{",
    "%d",
  ],
  ...['"', "'", "\\", "\n", "\r\n", "\t", "é😀", "\u2028", "\u00a0", "=", "[1]", "{}"],
];
/** Unquoted YAML that a parser may change. The writer must keep each one, or refuse it. */
const FRAGILE_YAML = [
  ...[
    "+4915112345",
    "0x1F",
    "0o17",
    "0644",
    ".5",
    "5.",
    "+1.0",
    "1e-999",
    ".inf",
    "1_000",
    "12:30",
  ],
  ...["9007199254740993", "True", "FALSE", "Null", "no", "2027-01-04", "&x9 k2", "*x", "!x k2"],
  ...["#fff", "a #b", ""],
];

function pick<T>(random: Random, items: readonly T[]): T {
  return items[random(items.length)] as T;
}

function generateNumber(random: Random): string {
  const fraction = pick(random, ["", ".0", `.${random(100)}0`, `.0000${random(10)}`]);
  const exponent = pick(random, ["", "", `e${random(60)}`, `E-${random(30)}`, `e+0${random(9)}`]);
  return `${pick(random, ["", "-"])}${random(10 ** (1 + random(9)))}${fraction}${exponent}`;
}

function generateScalar(random: Random): Sample {
  if (random(2) === 0) {
    const text = random(2) === 0 ? pick(random, LITERALS) : generateNumber(random);
    return { source: text, text, json: text };
  }
  const text = Array.from({ length: random(4) }, () => pick(random, TEXT_PARTS)).join("");
  return { source: JSON.stringify(text), text, json: JSON.stringify(text) };
}

function generateSettings(random: Random): readonly Setting[] {
  return Array.from({ length: SETTINGS_PER_DOCUMENT }, (_, at) => {
    const path = random(2) === 0 ? [`v${at}`] : [`s${at}`, "v"];
    if (random(5) > 0) return { path, ...generateScalar(random) };
    const json = `[${Array.from({ length: random(4) }, () => generateScalar(random).json).join()}]`;
    return { path, source: json, text: json, json };
  });
}

function formatYaml(settings: readonly Setting[]): string {
  return settings.map(({ path, source }) => `${path.join(":\n  ")}: ${source}\n`).join("");
}

function formatJson(settings: readonly Setting[]): string {
  const members = settings.map(({ path: [name, inner], json }) =>
    inner === undefined ? `"${name}":${json}` : `"${name}":{"${inner}":${json}}`,
  );
  return `{${members.join()}}`;
}

function getAt(root: unknown, path: readonly string[]): unknown {
  return path.reduce((value, name) => (value as Record<string, unknown>)[name], root);
}

const run = (line: string, input = "") =>
  kvorum(line.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
    input,
  });

async function print(line: string, input = ""): Promise<string> {
  const { code, out, err } = await run(line, input);
  assert.equal(code, 0, `${line}: ${err}\n${input}`);
  return out;
}

/** Returns the text that the readers of layers get for each setting. */
async function readTexts(t: TestContext, layer: string, settings: readonly Setting[]) {
  const actions = settings.map(({ path, text, json }) => {
    const isDocumentList = text.startsWith("[") && text === json && !layer.endsWith("/");
    return `{{ .${path.join(".")}${isDocumentList ? " | toUnescapedJSON" : ""} }}{{ "\\x00" }}`;
  });
  const site = new TemplateSite(t, `{{ with layers "${layer}" }}${actions.join("")}{{ end }}`);
  const rendered = (await site.render())?.split("\0").slice(0, -1) ?? [];
  const script = settings.map(({ path }) => `"$T_${path.join("_").toUpperCase()}"`).join(" ");
  const command = ["sh", "-c", `printf '%s\\0' ${script} > "$DIR/variables"`];
  const options = ["-once", "-prefix=T_", `-from=${layer}`];
  const { code, err } = await kvorum(["env", ...options, "--", ...command], { env: site.env });
  assert.equal(code, 0, err);
  return {
    env: site.read("variables")?.split("\0").slice(0, -1),
    // Go's JSON escapes this character, even in its unescaped form.
    template: rendered.map((text) => text.replaceAll("\\u2028", "\u2028")),
  };
}

async function assertTexts(t: TestContext, layer: string, settings: readonly Setting[]) {
  const texts = settings.map(({ text }) => text);
  assert.deepEqual(await readTexts(t, layer, settings), { env: texts, template: texts });
}

describe("a value that was written [slow]", () => {
  useAclAgent();

  for (let seed = 1; seed <= SEEDS; seed++) {
    const settings = generateSettings(createSeededRandom(seed));
    const [yaml, json] = [formatYaml(settings), formatJson(settings)];

    it(`reaches every reader of a document unchanged, with seed ${seed}`, async (t) => {
      const key = `documents-${seed}/app`;
      if (seed % 3 === 0) await print(`kv put ${key} -`, json);
      else await print(`kv apply -yes -document ${key} -`, seed % 3 === 1 ? yaml : json);
      await assertTexts(t, key, settings);
      using client = agent.client({ token: ROOT });
      await using mirror = await client.mirrorSettings(key, (all) => all);
      assert.deepEqual(mirror.value, JSON.parse(json));
      const rows = (await print(`kv layers ${key}`)).split("\n").slice(1);
      for (const [at, { json }] of settings.entries())
        if (/^[!-~]+$/.test(json)) assert.equal(rows[at]?.split(" ").at(-1), json);
      await print(`kv import -prefix=copy -`, await print(`kv export ${key}`));
      await assertTexts(t, `copy/${key}`, settings);
    });

    it(`reaches every reader of a folder unchanged, with seed ${seed}`, async (t) => {
      const folder = `folders-${seed}/`;
      await print(`kv apply -yes ${folder} -`, seed % 2 === 0 ? yaml : json);
      await assertTexts(t, folder, settings);
      using client = agent.client({ token: ROOT });
      await using mirror = await client.mirrorSettings([folder], (all) => all);
      const trees = [
        mirror.value,
        parse(await print(`kv export -format=yaml ${folder}`), { schema: "failsafe" }),
        JSON.parse(await print(`kv export -format=json-tree ${folder}`)),
      ];
      for (const tree of trees)
        for (const { path, text } of settings) assert.equal(getAt(tree, path), text);
    });
  }

  for (const [form, option, end] of [
    ["document", " -document", ""],
    ["folder", "", "/"],
  ] as const)
    it(`is kept or refused in a ${form}, if YAML has another spelling for it`, async (t) => {
      const kept: Setting[] = [];
      for (const [at, text] of FRAGILE_YAML.entries()) {
        const setting = { path: [`v${at}`], source: text, text, json: "" };
        const line = `kv apply -dry-run${option} fragile-${form} -`;
        const { code, err } = await run(line, formatYaml([setting]));
        if (code === 0) kept.push(setting);
        else assert.match(err, /line 1, column \d+: /, text);
      }
      await print(`kv apply -yes${option} fragile-${form} -`, formatYaml(kept));
      await assertTexts(t, `fragile-${form}${end}`, kept);
    });

  it("keeps its spelling in a difference", async () => {
    await print("kv put versions -", '{"a": 1.9, "b": 1.1, "c": 2.50}');
    const line = "kv apply -dry-run -hide-values=false -document versions -";
    const difference = await print(line, "a: 1.10\nb: 1.10\nc: 2.50");
    assert.match(difference, /^~ versions\n +~ a 1\.9 -> 1\.10\n +~ b 1\.1 -> 1\.10\n0 to/);
  });

  it("is still a number in a template", async (t) => {
    await print("kv put numbers -", '{"a": 1.10, "b": 3.0}');
    const actions = '{{ add 1 .a }} {{ gt .a 1.09 }} {{ printf "%d %.2f %v" .b .b .b }}';
    const site = new TemplateSite(
      t,
      `{{ with layers "numbers" }}${actions} {{ toYAML . }}{{ end }}`,
    );
    assert.equal(await site.render(), "2.1 true 3 3.00 3.0 a: 1.10\nb: 3.0");
  });

  it("cannot be printed by a template if it is null, but can be tested", async (t) => {
    await print("kv put nulls -", '{"a": null, "list": [null]}');
    const wrap = (actions: string) => `{{ with layers "nulls" }}${actions}{{ end }}`;
    const tests = '{{ if .a }}x{{ end }}{{ range .a }}x{{ end }}{{ sprig_default "d" .a }}';
    const site = new TemplateSite(t, wrap(`${tests} {{ eq .a nil }} {{ toJSON . }}`));
    assert.equal(await site.render(), 'd true {"a":null,"list":[null]}');
    for (const action of [
      ...[".a", "$a := .a }}{{ $a", "range .list }}{{ . }}{{ end", ".list", "index .list 0"],
      ...['printf "%s" .a', "print .a", "urlquery .a", "sprig_toString .a"],
    ]) {
      site.write("in", wrap(`{{ ${action} }}`));
      await site.assertRefused(/in:1:\d+: .*the value is null/);
    }
    site.write("in", wrap("{{ $a := .a }}{{ $a.host }}"));
    await site.assertRefused(/nil data; no entry for key "host"/);
  });
});
