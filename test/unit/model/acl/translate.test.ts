import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { translateRules } from "../../../../src/model/acl/index.ts";

describe("rules of the old kind", () => {
  it("become rules of today, laid out as Consul does", () => {
    const old = 'key "a" { policy = "read" } # a comment\nservice "x" { policy="write" }\noperator = "read"\nagent "" { policy = "read" }';
    const today = `key_prefix "a" {
  policy = "read"
}

service_prefix "x" {
  policy = "write"
}

operator = "read"

agent_prefix "" {
  policy = "read"
}`;
    assert.equal(translateRules(old), today);
  });

  it("are refused when they cannot be read", () => {
    assert.throws(() => translateRules('key "" {'), /^KvorumError: Failed to parse ACL rules/);
  });
});
