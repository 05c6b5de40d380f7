import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  expandContainerSpec,
  expandPayload,
  type SpecTemplateContext,
} from "../../../src/model/workload/index.ts";

const CONTEXT: SpecTemplateContext = {
  service: { id: "s1", name: "web", labels: { a: "b" } },
  node: { id: "n1", hostname: "h1", architecture: "x86_64", os: "linux" },
  task: { id: "t1", slot: 2 },
};

describe("service spec templates", () => {
  it("expands the same fields as Swarm", () => {
    const expanded = expandContainerSpec(
      {
        Image: "{{.Task.Slot}}",
        Hostname: "{{.Service.Name}}-{{.Task.Slot}}-{{.Node.Hostname}}",
        Env: ['WHO={{.Task.Name}} {{index .Service.Labels "a"}}', "{{.Task.Slot}}", "P=plain"],
        Mounts: [
          {
            Type: "volume",
            Source: "vol-{{.Task.Slot}}",
            VolumeOptions: { Labels: { x: "{{.Node.ID}}" } },
          },
        ],
      },
      CONTEXT,
    );
    assert.deepEqual(expanded, {
      Image: "{{.Task.Slot}}",
      Hostname: "web-2-h1",
      Env: ["WHO=web.2.t1 b", "{{.Task.Slot}}", "P=plain"],
      Mounts: [{ Type: "volume", Source: "vol-2", VolumeOptions: { Labels: { x: "n1" } } }],
    });
  });

  it("uses the node ID as the slot of a global service", () => {
    const expanded = expandContainerSpec(
      { Hostname: "{{.Task.Slot}}" },
      { ...CONTEXT, task: { id: "t1", slot: 0 } },
    );
    assert.equal(expanded.Hostname, "n1");
  });

  it("rejects an invalid template with Swarm's error message", () => {
    assert.throws(() => expandContainerSpec({ Env: ["L={{.Service.Labels.z}}"] }, CONTEXT), {
      code: "bad-request",
      message:
        'expanding env failed: expanding env "L={{.Service.Labels.z}}": template: expansion:1:10: executing "expansion" at <.Service.Labels.z>: map has no entry for key "z"',
    });
  });

  it("lets a templated payload reference secrets, configs and environment variables", () => {
    const context = {
      ...CONTEXT,
      env: ["A=x=y"],
      secrets: new Map([["pass", "word"]]),
      configs: new Map([["c", "conf"]]),
    };
    assert.equal(
      expandPayload(
        '{{.Service.Name}} {{secret "pass"}} {{config "c"}} {{env "A"}}{{env "B"}}',
        context,
      ),
      "web word conf x=y",
    );
    assert.throws(() => expandPayload('{{secret "no"}}', context), {
      code: "bad-request",
      message: /secret target no not found/,
    });
  });
});

describe("the size of expanded templates", () => {
  const wide = '{{$a := printf "%900000s" "x"}}';
  const oversized: Record<string, readonly string[]> = {
    "a huge printf width": ['{{printf "%400000000s" "x"}}'],
    "many wide verbs": [`{{printf "${"%900000s".repeat(1000)}" ${'"x" '.repeat(1000)}}}`],
    "repeated output": [wide + "{{$a}}".repeat(1000)],
    "repeated arguments": [`${wide}{{print ${"$a ".repeat(1000)}}}`],
    "a variable that doubles": [`{{$a := "x"}}${"{{$a = print $a $a}}".repeat(40)}`],
    "a long separator": [`${wide}{{join $a ${"1 ".repeat(1000)}}}`],
    "nested loops without output": [
      `${"{{range $.Service.Labels}}".repeat(40)}${"{{end}}".repeat(40)}`,
    ],
    "many variables together": Array.from({ length: 1000 }, () => '{{printf "%100000s" "x"}}'),
  };
  const context = { ...CONTEXT, service: { ...CONTEXT.service, labels: { a: "1", b: "2" } } };
  for (const [name, templates] of Object.entries(oversized)) {
    it(`is limited for ${name} [slow]`, () => {
      const expected = { code: "bad-request", message: /exceeds the limit/ };
      assert.throws(
        () => expandContainerSpec({ Env: templates.map((template) => `A=${template}`) }, context),
        expected,
      );
      assert.throws(
        () =>
          expandPayload(templates.join(""), {
            ...context,
            env: [],
            secrets: new Map(),
            configs: new Map(),
          }),
        expected,
      );
    });
  }
});
