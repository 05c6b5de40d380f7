import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  ALLOW_ALL,
  type Authorizer,
  buildNodeIdentityRules,
  buildServiceIdentityRules,
  createAuthorizer,
  DENY_ALL,
  parseAclRules,
} from "../../../../src/model/acl/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";

const of = (...texts: readonly string[]): ReturnType<typeof createAuthorizer> =>
  createAuthorizer(texts.map(parseAclRules), "deny");

describe("policy rules", () => {
  it("ignores the case of keywords and access levels, but not of names", () => {
    const rules = `key_prefix "A/" { policy = "list" } key "A/b" { policy = "deny" }
      service "Web" { policy = "read" intentions = "write" } operator = "read"`;
    const capitalized = `KEY_PREFIX "A/" { Policy = "List" } Key "A/b" { policy = "DENY" }
      service "Web" { POLICY = "Read" Intentions = "WRITE" } Operator = "Read"`;
    assert.deepEqual(parseAclRules(capitalized), parseAclRules(rules));
  });

  it("denies access for an invalid rule that earlier versions stored and ignored", () => {
    assert.deepEqual(
      parseAclRules('Key "a" { policy = "all" } Operator = "all"'),
      parseAclRules('key "a" { policy = "deny" } operator = "deny"'),
    );
    assert.throws(() => parseAclRules('key "a" { policy = "all" }'), /Invalid key policy/);
  });
});

describe("Authorizer", () => {
  it("prefers an exact rule, then the longest prefix, then the default policy", () => {
    const authorizer = of(
      'key_prefix "" { policy = "read" } key_prefix "a/" { policy = "write" } key_prefix "a/b" { policy = "deny" } key "a/b/c" { policy = "write" }',
    );
    const table: readonly (readonly [string, "read" | "write", boolean])[] = [
      ["x", "read", true],
      ["x", "write", false],
      ["a/x", "write", true],
      ["a/bc", "read", false],
      ["a/b/c", "write", true],
      ["a/b/cd", "read", false],
    ];
    for (const [key, access, expected] of table)
      assert.equal(authorizer.allows("key", key, access), expected, `${access} ${key}`);
    assert.equal(authorizer.allows("node", "n", "read"), false);
    assert.equal(createAuthorizer([], "allow").allows("node", "n", "write"), true);
  });

  it("merges policies with the precedence deny, write, list, read", () => {
    const authorizer = of(
      'key "a" { policy = "read" } key "b" { policy = "write" }',
      'key "a" { policy = "list" } key "b" { policy = "deny" }',
    );
    assert.equal(authorizer.allows("key", "a", "list"), true);
    assert.equal(authorizer.allows("key", "b", "read"), false);
  });

  it("allows writing a prefix only if every rule under it allows writes", () => {
    const authorizer = of(
      'key_prefix "a/" { policy = "write" } key "a/x/secret" { policy = "read" }',
    );
    assert.equal(authorizer.allowsWriteUnder("a/y"), true);
    assert.equal(authorizer.allowsWriteUnder("a/x"), false);
    assert.equal(authorizer.allowsWriteUnder(""), false);
    assert.equal(of('key "only" { policy = "write" }').allowsWriteUnder("only"), false);
  });

  it("applies global rules and requires acl write access for snapshots", () => {
    const authorizer = of('operator = "read" acl = "write"');
    assert.deepEqual(
      [
        authorizer.allowsGlobal("operator", "read"),
        authorizer.allowsGlobal("operator", "write"),
        authorizer.allowsGlobal("keyring", "read"),
        authorizer.allowsSnapshots,
      ],
      [true, false, false, true],
    );
  });

  it("never grants the ACLs or snapshots by the default policy", () => {
    const decide = (authorizer: Authorizer) => [
      authorizer.allowsGlobal("acl", "read"),
      authorizer.allowsSnapshots,
    ];
    assert.deepEqual(decide(createAuthorizer([], "allow")), [false, false]);
    const reader = createAuthorizer([parseAclRules('acl = "read"')], "allow");
    assert.deepEqual(decide(reader), [true, false]);
    assert.deepEqual(decide(ALLOW_ALL), [true, true]);
  });

  it("allows host access when no host rule exists, unless the host policy is enabled", () => {
    const host = (rules: string, needsHost: boolean): readonly boolean[] => {
      const authorizer = createAuthorizer([parseAclRules(rules)], "deny", { needsHost });
      return [authorizer.allowsGlobal("host", "read"), authorizer.allowsGlobal("host", "write")];
    };
    assert.deepEqual(host('operator = "write"', false), [true, true]);
    assert.deepEqual(host('operator = "write"', true), [false, false]);
    for (const needsHost of [true, false]) {
      assert.deepEqual(host('host = "write"', needsHost), [true, true]);
      assert.deepEqual(host('{"host":"read"}', needsHost), [true, false]);
      assert.deepEqual(host('host = "deny"', needsHost), [false, false]);
    }
    assert.equal(ALLOW_ALL.allowsGlobal("host", "write"), true);
    assert.equal(DENY_ALL.allowsGlobal("host", "read"), false);
  });

  it("never grants more access when a deny rule is added [slow]", () => {
    const random = new SimRandom(7);
    const one = <T>(of: readonly T[]): T => of[random.int(of.length)] as T;
    const names = ["", "a", "a/", "a/b", "b"];
    const policy = (accesses: readonly string[]): string => {
      const named = () =>
        `${one(["key", "service", "node", "event"])}${one(["", "_prefix"])} "${one(names)}" { policy = "${one(accesses)}" }`;
      const whole = () => `${one(["host", "operator", "keyring", "acl"])} = "${one(accesses)}"`;
      return one([named, whole])();
    };
    const decisions = (authorizer: Authorizer): readonly boolean[] => [
      ...(["key", "service", "node", "event"] as const).flatMap((resource) =>
        names.flatMap((name) =>
          (["read", "write"] as const).map((access) => authorizer.allows(resource, name, access)),
        ),
      ),
      ...(["host", "operator", "keyring", "acl"] as const).flatMap((resource) =>
        (["read", "write"] as const).map((access) => authorizer.allowsGlobal(resource, access)),
      ),
      ...names.flatMap((name) => [
        authorizer.allowsWriteUnder(name),
        authorizer.allowsIntentions(name, "read"),
        authorizer.allowsIntentions(name, "write"),
      ]),
    ];
    for (let run = 0; run < 2_000; run++) {
      const rules = Array.from({ length: random.int(5) }, () => policy(["read", "write", "deny"]));
      const denial = policy(["deny"]);
      const [byDefault, needsHost] = [one(["allow", "deny"] as const), one([true, false])];
      const decided = (texts: readonly string[]) =>
        decisions(createAuthorizer(texts.map(parseAclRules), byDefault, { needsHost }));
      const before = decided(rules);
      const more = decided([...rules, denial]).findIndex(
        (allowed, at) => allowed && before[at] !== true,
      );
      assert.equal(more, -1, `${denial} allows more beside ${rules.join(" ")}`);
    }
  });

  it("records the last denial and the token's accessor ID", () => {
    const authorizer = createAuthorizer([parseAclRules('key "a" { policy = "read" }')], "deny", {
      accessorId: "7c5a",
    });
    authorizer.allows("key", "a", "read");
    assert.equal(authorizer.lastDenial, "");
    authorizer.allows("key", "a", "write");
    assert.equal(authorizer.lastDenial, 'key "a": write, token 7c5a');
    authorizer.allowsGlobal("operator", "read");
    assert.equal(authorizer.lastDenial, "operator: read, token 7c5a");
  });

  it("grants the permissions of service and node identities", () => {
    const authorizer = createAuthorizer(
      [buildServiceIdentityRules("web"), buildNodeIdentityRules("n1")],
      "deny",
    );
    assert.deepEqual(
      [
        authorizer.allows("service", "web", "write"),
        authorizer.allows("service", "db", "write"),
        authorizer.allows("service", "db", "read"),
        authorizer.allows("node", "n1", "write"),
      ],
      [true, false, true, true],
    );
    assert.equal(authorizer.allowsIntentions("db", "read"), true);
  });
});

describe("parseAclRules", () => {
  it("parses JSON and ignores unknown resource types", () => {
    const { named, global: whole } = parseAclRules(
      '{"key_prefix":{"a/":{"policy":"read"}},"keys":{"x":{"policy":"odd"}},"keyring":"deny"}',
    );
    assert.deepEqual(named, [{ resource: "key", name: "a/", isPrefix: true, access: "read" }]);
    assert.deepEqual(whole, { keyring: "deny" });
  });

  const invalidRules: readonly (readonly [rules: string, message: string | RegExp])[] = [
    [
      'key "a" { policy = "maybe" }',
      'Invalid key policy: &acl.KeyRule{Prefix:"a", Policy:"maybe", EnterpriseRule:acl.EnterpriseRule{}}',
    ],
    [
      'service "a" { policy = "list" }',
      'Invalid service policy: &acl.ServiceRule{Name:"a", Policy:"list", Intentions:"", EnterpriseRule:acl.EnterpriseRule{}}',
    ],
    [
      'agent "a" { policy = "list" }',
      'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:"list"}',
    ],
    ['host = "none"', 'Invalid host policy: "none"'],
    ['operator = "list"', 'Invalid operator policy: "list"'],
    ['key "a" {', /^Failed to parse ACL rules: At /],
  ];
  for (const [rules, message] of invalidRules)
    it(`rejects ${rules}`, () =>
      assert.throws(() => parseAclRules(rules), { code: "internal", message }));
});

describe("the permissions under a prefix", () => {
  for (const kind of ["key", "key_prefix"]) {
    it(`are denied by a ${kind} rule inside the prefix, but not by one outside it`, () => {
      const authorizer = of(
        `key_prefix "" { policy = "write" } ${kind} "a/b" { policy = "deny" } ${kind} "b/c" { policy = "write" }`,
      );
      for (const [prefix, isAllowed] of [
        ["a/", false],
        ["b/", true],
      ] as const) {
        assert.equal(authorizer.allowsAllUnder("key", prefix, "read"), isAllowed);
        assert.equal(authorizer.allowsWriteUnder(prefix), isAllowed);
      }
    });

    it(`include some reads only if a ${kind} rule allows one there`, () => {
      const authorizer = of(`${kind} "a/b" { policy = "read" } ${kind} "b/c" { policy = "deny" }`);
      assert.deepEqual(
        ["a/", "b/", "a/b/"].map((prefix) => authorizer.allowsAnyReadUnder("key", prefix)),
        [true, false, kind === "key_prefix"],
      );
    });
  }
});
