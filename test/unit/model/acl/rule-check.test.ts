import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import { findRuleMistakes, POLICY_TEMPLATES } from "../../../../src/model/acl/index.ts";

const check = (rules: string) => runAllSteps(findRuleMistakes(rules));
const deny = (head: string) => `${head} { policy = "deny" }`;

describe("the check of ACL rules", () => {
  for (const [rules, kind, message] of [
    [deny('key_prefix "prod/*/secrets/"'), "name", /^key_prefix "prod\/\*\/secrets\/".*each/],
    [deny('key_prefix "a/b/*"'), "name", /^key_prefix "a\/b\/\*".*Use key_prefix "a\/b\/"$/],
    [deny('service "web-*"'), "name", /Use service_prefix "web-"$/],
    [deny('key_prefix "/a/b/"'), "name", /^key_prefix "\/a\/b\/".*Use key_prefix "a\/b\/"$/],
    [deny('key "/a/**"'), "name", /Use key_prefix "a\/"$/],
    [deny('key "/a"'), "name", /Use key "a"$/],
    [deny('KEY "a/b/"'), "name", /^key "a\/b\/".*Use key_prefix "a\/b\/"$/],
    [deny('node ""'), "name", /Use node_prefix ""$/],
    ['{"key": {"a/": {"policy": "deny"}}}', "name", /Use key_prefix "a\/"$/],
    [deny('key_prefix "a/ "'), "name", /space.*Use key_prefix "a\/"$/],
    [deny(`key_prefix "\${env}/a/"`), "name", /\$\{env\} is not replaced/],
    [`${deny('node ""')} ${deny('service_prefix ""')}`, "name", /Use node_prefix ""$/],
    [deny('key-prefix "a/"'), "keyword", /^"key-prefix".*Use key_prefix$/],
    [deny('kv "a"'), "keyword", /^"kv".*Use one of .*key_prefix/],
    [`namespace "a" { ${deny('key "a"')} }`, "keyword", /^"namespace"/],
    [
      'key "a" { policy = "wirte" }',
      "keyword",
      /^key "a": "wirte" is not.*read, list, write or deny$/,
    ],
    [
      'node "a" { policy = "list" }',
      "keyword",
      /"list" is not an access level. Use read, write or/,
    ],
    ['service "a" { policy = "read" intentions = "no" }', "keyword", /"no" is not an access level/],
    ['Operator = "reed"', "keyword", /^operator: "reed" is not an access level/],
    ['key_prefix = "deny"', "keyword", /key_prefix "NAME" \{/],
    [deny("key_prefix"), "keyword", /key_prefix "NAME" \{/],
    [`key_prefix "" { policy = "read" ${deny('key "a"')} }`, "keyword", /^key_prefix "".*"key"/],
  ] as const)
    it(`reports ${rules}`, () => {
      const [mistake, ...others] = check(rules);
      assert.deepEqual([mistake?.kind, others], [kind, []]);
      assert.match(mistake?.message ?? "", message);
    });

  it("accepts ordinary rules, and leaves syntax errors to the server", () => {
    for (const rules of [
      "",
      "key {{",
      'key "a/" { policy = "list" }',
      `${deny('service_prefix ""')} ${deny('service ""')}`,
      `${deny('key "a/"')} key_prefix "a/" { policy = "write" }`,
      'service "web" { Policy = "write" intentions = "read" } query "" { policy = "read" }',
      'peering = "read" mesh = "write" host = "deny"',
      '{"key_prefix": [{"": [{"policy": "read"}]}], "node": {}, "operator": "read"}',
      ...[...POLICY_TEMPLATES.values()].map((template) => template.rules),
    ])
      assert.deepEqual(check(rules), [], rules);
  });
});
