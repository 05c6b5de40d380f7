import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseConstraint } from "../../../../../src/workloads/orchestrator/plan/index.ts";

describe("parseConstraint", () => {
  const cases: readonly [string, unknown][] = [
    ["node.role==manager", { key: "node.role", equal: true, value: "manager" }],
    ["node.labels.disk !=  hdd ", { key: "node.labels.disk", equal: false, value: "hdd" }],
    ["node.labels.x==a b*", { key: "node.labels.x", equal: true, value: "a b*" }],
    ["node.role = manager", { error: "constraint expected one operator from ==, !=" }],
    ["==a", { error: "key '' is invalid" }],
    ["a==b", { error: "key 'a' is invalid" }],
    ["node.labels.a/b==c", { error: "key 'node.labels.a/b' is invalid" }],
    ["node.labels.a==b@c", { error: "value 'b@c' is invalid" }],
    ["node.labels.a==", { error: "value '' is invalid" }],
    // Operators are tried in list order, not by their position in the text.
    ["node.a!=b==c", { error: "key 'node.a!=b' is invalid" }],
  ];
  for (const [text, expected] of cases)
    it(`parses ${JSON.stringify(text)}`, () => assert.deepEqual(parseConstraint(text), expected));
});
