import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { before, describe, it } from "node:test";
import { createFunctions } from "../../../../src/cli/template/functions/index.ts";
import { formatTimestamp } from "../../../../src/cli/template/functions/timestamp.ts";
import { Rendering } from "../../../../src/cli/template/inputs/rendering.ts";
import { TemplateBudget } from "../../../../src/lib/template/budget.ts";
import { BUILT_IN_FUNCTIONS } from "../../../../src/lib/template/functions.ts";
import { parseTemplate } from "../../../../src/lib/template/syntax.ts";
import { ROOT as PROJECT, readProjectFile } from "../../../architecture/files.ts";
import { until } from "../../../support/until.ts";
import { json, useAclAgent } from "../../api/consul/acl-agent.ts";
import { TemplateSite, writeKeys } from "./support.ts";

const FIXTURES = "test/fixtures/templates";
const SOURCES = readdirSync(`${PROJECT}/${FIXTURES}`).filter((name) => name.endsWith(".ctmpl"));
const SECRET = "hunter2";
const BINARY = Buffer.of(0, 255, 128, 97, 10);
const FUNCTION_NAMES = [
  ...createFunctions({
    template: parseTemplate("", ""),
    rendering: new Rendering(),
    budget: new TemplateBudget(),
    env: {},
    timeMs: 0,
  }).keys(),
];

describe("the functions of kvorum template [slow]", () => {
  useAclAgent();
  before(async () => {
    const { keys, registrations } = JSON.parse(readProjectFile(`${FIXTURES}/seed.json`));
    await writeKeys({ ...keys, binary: BINARY, secret: SECRET });
    for (const registration of registrations) await json("PUT catalog/register", registration);
    await until(
      "the server is in the catalog",
      async () => (await json("GET catalog/services")).consul,
    );
  });

  for (const name of SOURCES)
    it(`renders ${name} as consul-template does`, async (t) => {
      const site = new TemplateSite(t, readProjectFile(`${FIXTURES}/${name}`));
      Object.assign(site.env, { COLOR: "red", FIXTURES: `${PROJECT}/${FIXTURES}` });
      const recorded = readProjectFile(`${FIXTURES}/${name.replace(".ctmpl", ".out")}`);
      assert.equal(await site.render(), recorded);
    });

  it("has a recording of each function that consul-template can render", () => {
    const words = SOURCES.flatMap((name) => readProjectFile(`${FIXTURES}/${name}`).split(/\W+/));
    const names = [...FUNCTION_NAMES, ...BUILT_IN_FUNCTIONS.keys()];
    const unrecorded = names.filter((name) => !words.includes(name));
    assert.deepEqual(unrecorded, ["layers", "sprig_fail"]);
  });

  it("lists each function in the manual", () => {
    const words = readProjectFile("docs/reference/templates.md").split(/\W+/);
    const missing = FUNCTION_NAMES.filter((name) => !words.includes(name.replace("sprig_", "")));
    assert.deepEqual(missing, []);
  });

  it("writes a binary value unchanged", async (t) => {
    const site = new TemplateSite(t, 'é{{ key "binary" }}');
    await site.render();
    assert.deepEqual(readFileSync(site.path("out")), Buffer.concat([Buffer.from("é"), BINARY]));
  });

  it("merges layers, and refuses a missing layer or field", async (t) => {
    await writeKeys({
      "layers/base": '{"db": {"host": "a", "size": 1000000}, "ratio": 0.5}',
      "layers/live": '{"db": {"host": "b"}}',
    });
    const layers = 'with layers "layers/base" "layers/live" "optional:layers/override"';
    const site = new TemplateSite(t, `{{ ${layers} }}{{ .db }} {{ toJSON . }}{{ end }}`);
    const expected = 'map[host:b size:1000000] {"db":{"host":"b","size":1000000},"ratio":0.5}';
    assert.equal(await site.render(), expected);
    site.write("in", `{{ ${layers} }}{{ .db.hots }}{{ end }}`);
    await site.assertRefused(/no entry for key "hots"/);
    site.write("in", '{{ layers "layers/base" "layers/none" }}');
    await site.assertRefused(/layers\/none/);
  });

  it("runs a plugin only with arguments that have loaded", async (t) => {
    const script = 'echo \\"[$1]\\" | tee -a $DIR/calls';
    const site = new TemplateSite(t, `{{ key "app/name" | plugin "sh" "-c" "${script}" "sh" }}`);
    assert.equal(await site.render(), "[shop]");
    assert.match(site.read("calls") ?? "", /^(\[shop\]\n)+$/);
  });

  it("never logs a value, whichever function rejects it", async (t) => {
    // These functions take names or a message, which an error has to show.
    const naming = /^(key|safe|layers|file|mustEnv|sprig_fail)/;
    const value = '(key "secret")';
    const actions = [...FUNCTION_NAMES, ...BUILT_IN_FUNCTIONS.keys()]
      .filter((name) => !naming.test(name))
      .flatMap((name) => [`${name} ${value}`, `${name} (print "[{(" ${value}) ${value}`]);
    const site = new TemplateSite(t, "");
    for (const action of [...actions, `range ${value} }}{{ end`, `${value}.Field`]) {
      site.write("in", `{{ ${action} }}`);
      assert.doesNotMatch((await site.run()).err, new RegExp(SECRET), action);
    }
  });

  const refused: readonly (readonly [template: string, message: RegExp])[] = [
    ['{{ if false }}{{ secret "a" }}{{ end }}', /in:1:17: function "secret" is not supported/],
    ['{{ define "a" }}{{ len (connect "a") }}{{ end }}', /function "connect" is not supported/],
    ...Object.entries({
      Vault: ["secret", "secrets", "pkiCert"],
      "service mesh": ["connect", "caRoots", "caLeaf"],
      peering: ["peerings", "exportedServices", "importedServices", 'service "web?peer=a"'],
      Nomad: ["nomadService", "nomadVar"],
      "Consul Enterprise": ["partitions"],
      "a template of its own": ["writeToFile"],
    }).flatMap(([reason, calls]) =>
      calls.map((call) => [`{{ ${call} }}`, new RegExp(`not supported: .*${reason}`)] as const),
    ),
    ["{{ if }}", /in:1: missing value/],
    ["{{ break }}", /outside \{\{range\}\}/],
    ['{{ service "web?ns=a" }}', /Parameters after \? are not supported/],
    ['{{ key "a?ns=a" }}', /Parameters after \? are not supported/],
    ['{{ service "web|healthy" }}', /a status must be one of/],
    ["{{ toUpper 1 }}", /expected string; got int/],
    ['{{ toUpper "a" "b" }}', /want 1 got 2/],
    ['{{ parseInt "9223372036854775808" }}', /not a 64-bit integer/],
    ["{{ divide 0 1 }}", /Division by zero/],
    ['{{ parseYAML "a: [" }}', /invalid YAML at line 1/],
    ['{{ parseYAML "a: \\"b\\nc" }}', /invalid YAML at line/],
    ['{{ parseYAML "!!int a" }}', /cannot be read as !!int/],
    ['{{ parseYAML "!!binary a" }}', /not base64/],
    ['{{ parseYAML "&a [*a]" }}', /alias/],
    [`{{ parseYAML "{80: a, '80': b}" }}`, /differ only in their type/],
    ['{{ ls "app//db" }}', /prefix cannot contain/],
    ['{{ toTOML (parseJSON "[null]") }}', /TOML has no null/],
    ['{{ sockaddr "GetNothing" }}', /not a valid address template/],
    ['{{ plugin "sh" "-c" "echo partial; exit 3" }}', /exit status 3/],
    ['{{ plugin "/nonexistent" }}', /could not be started \(ENOENT\)/],
    ['{{ sprig_repeat 100000000 "a" }}', /limit of 16777216 characters/],
    ['{{ mustEnv "UNSET" }}', /UNSET is empty/],
    ['{{ file "/nonexistent" }}', /no such file/],
    ['{{ sprig_fail "no backends" }}', /no backends/],
    ["{{ loop 1000001 }}", /limit of 1000000 iterations/],
    ['{{ range 20 }}{{ printf "%1000000s" "" }}{{ end }}', /limit of 16777216 characters/],
    ["{{ range 100000000000 }}{{ end }}", /limit of 134217728 characters/],
    ['{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', /maximum template depth/],
    [
      '{{ define "a" }}{{ executeTemplate "a" }}{{ end }}{{ template "a" }}',
      /maximum template depth/,
    ],
    ['{{ $d := sprig_dict }}{{ sprig_set $d "a" $d }}', /Maximum call stack/],
  ];
  for (const [template, message] of refused)
    it(`refuses ${template}`, async (t) => {
      await new TemplateSite(t, template).assertRefused(message);
    });
});

describe("timestamp", () => {
  it("formats each element of Go's layouts", () => {
    const layout =
      "Mon Monday Jan January _2 2 02 002 1 01 06 2006 3 03 15 4 04 5 05.999 PM -07:00";
    assert.equal(
      formatTimestamp(Date.UTC(2028, 2, 4, 13, 7, 9, 120), layout),
      "Sat Saturday Mar March  4 4 04 064 3 03 28 2028 1 01 13 7 07 9 09.12 PM +00:00",
    );
  });
});
