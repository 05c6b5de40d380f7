import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { translateLegacyAclRules } from "../../../../src/model/acl/index.ts";

describe("translateLegacyAclRules", () => {
  it("translates legacy rules to the current syntax with Consul's formatting", () => {
    const old =
      'key "a" { policy = "read" } # a comment\nservice "x" { policy="write" }\noperator = "read"\nagent "" { policy = "read" }';
    const expected = `key_prefix "a" {
  policy = "read"
}

service_prefix "x" {
  policy = "write"
}

operator = "read"

agent_prefix "" {
  policy = "read"
}`;
    assert.equal(translateLegacyAclRules(old), expected);
  });

  it("rejects rules that cannot be parsed", () => {
    assert.throws(
      () => translateLegacyAclRules('key "" {'),
      /^KvorumError: Failed to parse ACL rules/,
    );
  });
});
