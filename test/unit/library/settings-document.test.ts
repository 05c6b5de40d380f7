import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { createSeededRandom } from "../../support/numbers.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "../cli/support.ts";

type Random = ReturnType<typeof createSeededRandom>;

const SEEDS = 150;
const TEXTS = [
  ...["", " ", "a", "false", "null", "~", "0", "010", "1.10", "1e3", "no", ".inf", "2027-01-04"],
  ...["image/png", "a/", "/", "__proto__", "constructor", "[1]", "{}", "#fff", "a: b", "*a", "- a"],
  ...["a\nb\n", "\t", "\r\n", '"', "'", "\\", "é😀", "a\u2028b", "\0", "9007199254740993"],
];
const NUMBERS = [0, -0, 1, -7, 0.5, 1e21, 1e-7, Number.MAX_SAFE_INTEGER, Number.MAX_VALUE];
const ENCODINGS: readonly ((text: string) => Buffer)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`),
  (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
  (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
];
/** Each of these accepts any value, but returns another result if its type has changed. */
const MEMBER_SCHEMAS = [
  z.unknown(),
  z.coerce.boolean(),
  z.number().catch(5),
  z.string().nullable().catch("other"),
  z.union([z.boolean(), z.string(), z.object({ a: z.number() })]).catch("other"),
];

function pick<T>(random: Random, items: readonly T[]): T {
  return items[random(items.length)] as T;
}

/** Generates a value. Collections in `shared` can recur, which YAML writes as aliases. */
function generateValue(random: Random, depth: number, shared: unknown[]): unknown {
  const kind = depth === 0 ? 5 : random(depth < 4 ? 7 : 4);
  if (kind < 2) return pick(random, TEXTS);
  if (kind < 4) return pick<unknown>(random, kind === 2 ? NUMBERS : [true, false, null]);
  if (kind === 6) return shared.length > 0 ? pick(random, shared) : {};
  const length = random(depth === 0 ? 9 : 4);
  const items = Array.from({ length }, () => generateValue(random, depth + 1, shared));
  const value =
    kind === 4 ? items : Object.fromEntries(items.map((item) => [pick(random, TEXTS), item]));
  shared.push(value);
  return value;
}

describe("settings in one document [slow]", () => {
  let directory = "";
  useAclAgent();
  before(() => {
    directory = createTempDirectory("documents");
  });
  after(() => removeDirectory(directory));

  const connect = () => agent.client({ token: ROOT });
  const run = (line: string, input = "") =>
    kvorum(["kv", ...line.split(" ")], {
      env: {
        CONSUL_HTTP_ADDR: agent.httpAddress,
        CONSUL_HTTP_TOKEN: ROOT,
        XDG_STATE_HOME: directory,
      },
      input,
    });

  async function apply(key: string, input: string, source = "-"): Promise<void> {
    const { code, err } = await run(`apply -yes -document ${key} ${source}`, input);
    assert.equal(code, 0, err);
  }

  it("equal the schema's result for the parsed file, for any JSON or YAML", async () => {
    using client = connect();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = createSeededRandom(seed);
      const value = generateValue(random, 0, []);
      const isJson = seed % 3 === 0;
      const text = isJson
        ? JSON.stringify(value, undefined, pick(random, ["", "\t", "  "]))
        : stringify(value, { collectionStyle: pick(random, ["any", "flow"] as const) });
      const file = join(directory, isJson ? "random.json" : "random.yaml");
      writeFileSync(file, pick(random, ENCODINGS)(text));
      const parsed = isJson ? JSON.parse(text) : parse(text);
      await apply("random", `seed ${seed}`, file).catch((cause) => {
        throw new Error(`seed ${seed}: ${text}`, { cause });
      });
      for (const schema of [z.unknown(), z.record(z.string(), pick(random, MEMBER_SCHEMAS))]) {
        await using settings = await client.mirrorSettings<unknown>("random", schema);
        const expected = schema.parse(parsed);
        assert.deepEqual(settings.value, expected, `seed ${seed}: ${text}`);
        assert.equal(JSON.stringify(settings.value), JSON.stringify(expected), `seed ${seed}`);
      }
    }
  });

  for (const yaml of [
    "a: [-0.0, 1E3, 1.10, 1e+20, 1_000, 12:30, true, null, ~, yes]\nb: &unused {c: &d 'e'}",
    "a: [!!str 1, !!int '2', !!float 3.5, !!bool 'true', !!null '']",
    "at: 2027-01-04T10:00:00Z\n404: a\ntrue: b\n__proto__: {c: 1}",
    "base: &base {a: 1, b: 2}\ncopy: {<<: *base, b: 3}\n'<<': 4",
    "---\n- a: |\n    text\n- >-\n  folded\n  text\n...\n",
  ])
    it(`read ${JSON.stringify(yaml)} as a YAML parser does`, async () => {
      await apply("forms", yaml);
      using client = connect();
      await using settings = await client.mirrorSettings("forms", (all) => all);
      assert.deepEqual(settings.value, parse(yaml, { merge: true }));
    });

  for (const [input, cause] of [
    ["", /the file is empty/],
    ["# a comment\n", /the file is empty/],
    ["a: 1\n---\nb: 2", /line 3.*only one YAML document/],
    ["a: 1\na: 2", /line 2.*"a" is defined twice/],
    ['{"a": 1, "a": 2}', /"a" is defined twice/],
    ["1: a\n'1': b", /"1" is defined twice/],
    ["[a]: 1", /expected "name: value"/],
    ["a: 9007199254740993", /column 4.*beyond 2\^53/],
    ["a: -.inf", /infinite/],
    ["a: .nan", /\.nan/],
    ['{"a": 1e999}', /number 1e999/],
    ["a: 1e-999", /to 0/],
    ["mode: 0644", /leading zero/],
    ...["0x1F", "0o17", "+5", ".5", "5.", "-.0", "+1e20", "01.5"].map(
      (number) => [`a: ${number}`, /column 4.*spelling of this number/] as const,
    ),
    ["a: True", /lower case/],
    ["a: [NULL]", /lower case/],
    ["db:\n  # host: a\nport: 1", /line 1.*value is missing/],
    ["a:\n- 1\n-", /line 3.*value is missing/],
    ["a: &x9 k2", /no alias uses the anchor/],
    ["a: &x k2\nb: &x 1\nc: *x", /line 1.*no alias uses the anchor/],
    ["a: !!binary /w==", /!!binary/],
    ["a: !!timestamp 2027-01-04", /!!timestamp/],
    ["a: &a [*a]", /its own parent|repeat too much/],
    ["%YAML 1.1\n---\na: yes", /YAML 1\.2/],
    ['a: "\\ud800"', /surrogate/],
    ["a=1", /expected a mapping/],
    ['{"incomplete-export\\u007f": ""}', /export is incomplete/],
  ] as const)
    it(`refuse ${JSON.stringify(input)} and name the cause`, async () => {
      const { code, err } = await run("apply -yes -document refused -", input);
      assert.equal(code, 1);
      assert.match(err, cause);
      assert.equal((await run("get refused")).code, 1);
    });

  it("refuse the options and names of flat keys", async () => {
    for (const line of [
      "-document a/",
      "-document -prune a",
      "-document -lists=json a",
      "-print a",
    ])
      assert.equal((await run(`apply -yes ${line} -`, "a: 1")).code, 1, line);
    using client = connect();
    await assert.rejects(client.mirrorSettings("a/", String), /one key.*"document: false"/);
    await assert.rejects(client.mirrorSettings("a", String, { lists: "json" }), /document: false/);
    await assert.rejects(client.mirrorSettings("a", String, { document: 0 as never }), /or false/);
  });

  it("show their difference by path, and hide its values in a check", async () => {
    await apply("diff/app", "admins: [ann, eve]\nlimits: {image/png: 1}\ndb: {password: old}");
    const next = "admins: [ann]\nlimits: {image/png: '1'}\ndb: {password: new, tls: false}";
    const lines = [
      ["- admins[1]", '"eve"'],
      ['~ limits["image/png"]', '1 -> "1"'],
      ["~ db.password", '"old" -> "new"'],
      ["+ db.tls", "false"],
    ];
    const format = (paths: readonly unknown[]) =>
      `~ diff/app\n    ${paths.join("\n    ")}\n0 to create, 1 to update, 0 to delete\n`;
    assert.deepEqual(await run("apply -check -document diff/app -", next), {
      code: 2,
      out: format(lines.map(([path]) => path)),
      err: "",
    });
    const { out } = await run("apply -dry-run -hide-values=false -document diff/app -", next);
    assert.equal(out, format(lines.map((line) => line.join(" "))));
    const { err } = await run("apply -yes -document diff/app -", next);
    assert.equal((await run("apply -check -document diff/app -", next)).code, 0);
    const printed = await run("apply -print -document diff/app -", next);
    assert.equal(printed.out, (await run("get diff/app")).out);
    const undo = await run(
      `${/kvorum kv (undo) /.exec(err)?.[1]} -yes -hide-values=false ${/-change.*/.exec(err)}`,
    );
    assert.match(undo.out, /\+ admins\[1\] "eve"/);
    assert.match((await run("get diff/app")).out, /eve/);
  });

  it("stay valid through a value that is not JSON, and ignore other keys", async () => {
    using client = connect();
    const values: unknown[] = [];
    const options = {
      onChange: (value: unknown) => values.push(value),
      onError() {},
    };
    await apply("live", "a: 0");
    await using settings = await client.mirrorSettings("live", (all) => all, options);
    await apply("live", "a: 1");
    await until("the document arrives", () => values.length > 0);
    await client.kv.put("live-other", "x");
    await client.kv.put("live", "a: 2");
    await until("the value is refused", () => settings.error?.message.includes("live: not JSON"));
    await client.kv.put("live", '{"a": 9007199254740993}');
    await until("the error ends", () => settings.error === undefined);
    assert.deepEqual(values, [{ a: 1 }, { a: 9007199254740993n }]);
  });

  it("need a token that may read the key", async () => {
    await apply("acl/app", "a: 1");
    const start = async (Name: string, Rules: string) => {
      await json("PUT acl/policy", { Name, Rules });
      const { SecretID } = await json("PUT acl/token", { Policies: [{ Name }] });
      using reader = agent.client({ token: SecretID });
      await using settings = await reader.mirrorSettings("acl/app", z.unknown());
      return settings.value;
    };
    assert.deepEqual(await start("exact", 'key "acl/app" { policy = "read" }'), { a: 1 });
    const hiding = 'key_prefix "" { policy = "read" } key "acl/app" { policy = "deny" }';
    await assert.rejects(start("hiding", hiding), /Missing permission: key "acl\/app"/);
  });
});
