import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatJsonTree, formatYamlTree } from "../../../src/cli/keys/export-tree.ts";
import { parseKeyTree } from "../../../src/cli/keys/parse-tree.ts";

function parse(text: string, file = "a.yaml"): Record<string, string> {
  return Object.fromEntries([...parseKeyTree(text, file)].map(([key, value]) => [key, `${value}`]));
}

describe("a file of keys", () => {
  it("keeps the spelling of scalars", () => {
    for (const text of ["010", "no", "1.10", "True", "~", "null", "1e3", "22:22", "2026-01-02", ""])
      for (const head of ["", "%YAML 1.1\n---\n"])
        assert.deepEqual(parse(`${head}a:\n  010: ${text}\n`), { "a/010": text });
    for (const text of ["1.10", "12345678901234567890123", "-0", "null"])
      assert.deepEqual(parse(`\t{\n\t"a":${text}}`, "a.json"), { a: text });
  });

  it("stores a list as JSON", () => {
    assert.deepEqual(parse("a: [1.10, 010, '2', no, {b: true}]"), {
      a: '[1.10,"010","2","no",{"b":true}]',
    });
  });

  it("merges aliases, and prefers a mapping's own members", () => {
    assert.deepEqual(parse("a: &a {x: 1, y: 2}\nb: {y: 3, <<: *a}\n---\n"), {
      "a/x": "1",
      "a/y": "2",
      "b/x": "1",
      "b/y": "3",
    });
  });

  for (const [text, message] of [
    ["# nothing\n", /is empty/],
    ["a: 1\na: 2", /line 2, column 1: "a" is defined twice/],
    ["a/b: 1\na: {b: 2}", /"a\/b" is defined twice/],
    ["a: 1\n---\nb: 2", /line 3.*only one/],
    ["a: !secret", /unknown tag/],
    ["a: &secret", /no alias uses the anchor/],
    ["a: &x9 k2", /no alias uses the anchor/],
    ["a: *secret", /unknown alias/],
    ["a: {{ b }}", /Quote a value/],
    ["a: &a {b: *a}", /its own parent/],
    ["a: !!binary ?x", /base64/],
    ["a:\n\u00a0\u00a0b: 1", /non-breaking/],
    ["a:\n  b:\u00a01", /non-breaking/],
    ["a:\u00a01\nb: 2", /non-breaking/],
    ["A=1", /expected a YAML or JSON mapping/],
    ['[{"key":"a"}]', /kv import/],
    ['{\n// note\n"a": 1}', /line 2/],
  ] as const)
    it(`rejects ${JSON.stringify(text)}`, () => assert.throws(() => parse(text, "input"), message));

  it("reads back every export [slow]", () => {
    const names = [
      ..."ab///. #:-?'\"\\é😀\u00a0\ufeff\u2028&*!|>%[{",
      "<<",
      "010",
      "__proto__",
      "---",
      "x".repeat(1_100),
    ];
    const values = [...names, ..."\n\n\n\n\n\r\t\0\x1b\x85"];
    let seed = 1;
    const pick = (count: number): number => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const createText = (parts: readonly string[]): string =>
      Array.from({ length: pick(6) }, () => parts[pick(parts.length)]).join("");
    for (let round = 0; round < 200; round++) {
      const tree = new Map<string, Buffer>(
        Array.from({ length: round % 20 }, () => [
          createText(names),
          Buffer.from(createText(values)),
        ]),
      );
      assert.deepEqual(parseKeyTree(formatJsonTree(tree), "a.json"), tree);
      if (round % 2) tree.set("binary", Buffer.from([0xff, round]));
      assert.deepEqual(parseKeyTree(formatYamlTree(tree), "a.yaml"), tree, formatYamlTree(tree));
    }
  });
});
