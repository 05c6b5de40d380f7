import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  type Authorizer,
  buildNodeIdentityRules,
  buildServiceIdentityRules,
  convertLegacyRulesToPolicy,
  createAuthorizer,
  DENY_ALL,
  getTemplatedPolicyError,
  parseAclRules,
  renderTemplatedPolicy,
  translateLegacyAclRules,
  withDenialDetail,
} from "../../../../src/model/acl/index.ts";

const authorize = (rules: string): Authorizer => createAuthorizer([parseAclRules(rules)], "deny");

describe("parsing ACL rules", () => {
  it("allows list access only to keys", () => {
    for (const rules of [
      'acl = "list"',
      'node "a" { policy = "list" }',
      'service "a" { policy = "read" intentions = "list" }',
    ])
      assert.throws(() => parseAclRules(rules), /Invalid .* policy/);
  });

  it("prints an invalid rule as Consul does", () => {
    assert.throws(() => parseAclRules('event_prefix "a" { policy = 1 }'), {
      message: 'Invalid event_prefix policy: &acl.EventRule{Event:"a", Policy:""}',
    });
    assert.throws(() => parseAclRules('service "a" { policy = "x" }'), /Policy:"x", Intentions:""/);
  });

  it("denies access for invalid mesh rules and capitalized intentions", () => {
    assert.deepEqual(parseAclRules('mesh = "x" acl = ""').global, { mesh: "deny" });
    for (const rules of [
      'Service "a" { policy = "read" intentions = "x" }',
      'service "a" { policy = "read" Intentions = "x" }',
    ])
      assert.equal(parseAclRules(rules).named[0]?.intentions, "deny");
  });

  it("ignores intentions outside service rules, and values that are not blocks", () => {
    assert.deepEqual(
      parseAclRules('{"key": {"a": {"policy": "read", "intentions": "x"}, "b": 1}, "node": "x"}'),
      parseAclRules('key "a" { policy = "read" }'),
    );
  });

  it("converts legacy names to prefixes", () => {
    assert.equal(
      convertLegacyRulesToPolicy('key "a" { policy = "read" } acl = "read"'),
      '{"acl":"read","key_prefix":[{"a":{"policy":"read"}}]}',
    );
    const translated = translateLegacyAclRules(
      'service "a" { policy = "read", key = true "x" { } } acl = "read" keyring = "read"',
    );
    assert.equal(
      translated,
      'service_prefix "a" {\n  policy = "read"\n  key = true "x" {\n  }\n}\n\nacl = "read"\n\nkeyring = "read"',
    );
  });
});

describe("ACL decisions", () => {
  it("derive access to intentions from the service's rule, unless it sets them", () => {
    const authorizer = authorize(`service "a" { policy = "write" } service "b" { policy = "deny" }
      service "c" { policy = "deny" intentions = "write" } node "d" { policy = "write" }`);
    const listAllowed = (access: "read" | "write"): string[] =>
      [..."abcd"].filter((name) => authorizer.allowsIntentions(name, access));
    assert.deepEqual([listAllowed("read"), listAllowed("write")], [["a", "c"], ["c"]]);
    assert.match(authorizer.lastDenial, /^intentions of service "d": write/);
  });

  it("fall back from mesh to operator, and report a host rule", () => {
    assert.deepEqual(
      ['operator = "read"', 'operator = "read" mesh = "deny"'].map((rules) =>
        authorize(rules).allowsGlobal("mesh", "read"),
      ),
      [true, false],
    );
    assert.deepEqual(
      ["", 'host = "deny"'].map((rules) => authorize(rules).hasHostRule),
      [false, true],
    );
    assert.equal(DENY_ALL.allowsGlobal("host", "read"), false);
  });

  it("compare keys as UTF-8 bytes and other names as text", () => {
    const authorizer = authorize('key "é" { policy = "read" } node "é" { policy = "read" }');
    for (const [resource, name] of [
      ["key", utf8ToByteString("é")],
      ["node", "é"],
    ] as const) {
      assert.deepEqual(
        [authorizer.allows(resource, name, "read"), authorizer.allows(resource, name, "write")],
        [true, false],
      );
      assert.equal(authorizer.lastDenial, `${resource} "é": write, token anonymous`);
    }
  });

  it("add the missing permission to a denial, and to no other error", () => {
    const authorizer = authorize("");
    authorizer.allowsWriteUnder("a/");
    const check = (error: Error) => () => withDenialDetail(authorizer, () => assert.fail(error));
    assert.throws(check(new KvorumError("permission-denied", "no")), {
      message: "no",
      detail: 'key_prefix "a/": write, token anonymous',
    });
    for (const error of [
      new KvorumError("internal", "no"),
      Object.assign(new Error(), { code: "permission-denied" }),
    ])
      assert.throws(check(error), (thrown) => thrown === error);
  });
});

describe("templated policies", () => {
  it("grant the same rules as identities", () => {
    for (const [templateName, build] of [
      ["builtin/service", buildServiceIdentityRules],
      ["builtin/node", buildNodeIdentityRules],
    ] as const) {
      const { named } = parseAclRules(renderTemplatedPolicy({ templateName, name: "web" }));
      assert.deepEqual(new Set(named), new Set(build("web").named));
    }
  });

  it("require a valid name exactly if the template uses one", () => {
    for (const [template, name, expected] of [
      ["other", "", /no such/],
      ["dns", "", /^valid/],
      ["dns", "a", /takes no variables/],
      ["node", "", /requires the variable/],
      ["node", "a".repeat(256), /^valid/],
      ["node", "a".repeat(257), /invalid name/],
      ["node", 'a"', /invalid name/],
    ] as const)
      assert.match(
        getTemplatedPolicyError({ templateName: `builtin/${template}`, name }) ?? "valid",
        expected,
      );
  });
});
