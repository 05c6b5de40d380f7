import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ALLOW_ALL, type Authorizer, authorizerOf, DENY_ALL, nodeIdentityRules, parseRules, serviceIdentityRules } from "../../../../src/model/acl/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";

const of = (...texts: readonly string[]): ReturnType<typeof authorizerOf> => authorizerOf(texts.map(parseRules), "deny");

describe("an authorizer", () => {
  it("takes the exact rule, then the longest prefix, then the default", () => {
    const may = of(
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
    for (const [key, access, expected] of table) assert.equal(may.allows("key", key, access), expected, `${access} ${key}`);
    assert.equal(may.allows("node", "n", "read"), false);
    assert.equal(authorizerOf([], "allow").allows("node", "n", "write"), true);
  });

  it("joins policies: deny beats write, write beats list, list beats read", () => {
    const may = of('key "a" { policy = "read" } key "b" { policy = "write" }', 'key "a" { policy = "list" } key "b" { policy = "deny" }');
    assert.equal(may.allows("key", "a", "list"), true);
    assert.equal(may.allows("key", "b", "read"), false);
  });

  it("lets a whole prefix be written only where every rule below it allows that", () => {
    const may = of('key_prefix "a/" { policy = "write" } key "a/x/secret" { policy = "read" }');
    assert.equal(may.allowsWriteUnder("a/y"), true);
    assert.equal(may.allowsWriteUnder("a/x"), false);
    assert.equal(may.allowsWriteUnder(""), false);
    assert.equal(of('key "only" { policy = "write" }').allowsWriteUnder("only"), false);
  });

  it("knows rules for whole resources, snapshots by that of acl", () => {
    const may = of('operator = "read" acl = "write"');
    assert.deepEqual(
      [may.allowsWhole("operator", "read"), may.allowsWhole("operator", "write"), may.allowsWhole("keyring", "read"), may.allowsSnapshots],
      [true, false, false, true],
    );
  });

  it("allows programs on hosts where no rule speaks of them, unless the configuration asks for one", () => {
    const host = (rules: string, needsHost: boolean): readonly boolean[] => {
      const may = authorizerOf([parseRules(rules)], "deny", { needsHost });
      return [may.allowsWhole("host", "read"), may.allowsWhole("host", "write")];
    };
    assert.deepEqual(host('operator = "write"', false), [true, true]);
    assert.deepEqual(host('operator = "write"', true), [false, false]);
    for (const needsHost of [true, false]) {
      assert.deepEqual(host('host = "write"', needsHost), [true, true]);
      assert.deepEqual(host('{"host":"read"}', needsHost), [true, false]);
      assert.deepEqual(host('host = "deny"', needsHost), [false, false]);
    }
    assert.equal(ALLOW_ALL.allowsWhole("host", "write"), true);
    assert.equal(DENY_ALL.allowsWhole("host", "read"), false);
  });

  it("never allows more when a rule that denies is added", () => {
    const random = new SimRandom(7);
    const one = <T>(of: readonly T[]): T => of[random.int(of.length)] as T;
    const names = ["", "a", "a/", "a/b", "b"];
    const policy = (accesses: readonly string[]): string => {
      const named = () => `${one(["key", "service", "node", "event"])}${one(["", "_prefix"])} "${one(names)}" { policy = "${one(accesses)}" }`;
      const whole = () => `${one(["host", "operator", "keyring", "acl"])} = "${one(accesses)}"`;
      return one([named, whole])();
    };
    const answers = (may: Authorizer): readonly boolean[] => [
      ...(["key", "service", "node", "event"] as const).flatMap((resource) =>
        names.flatMap((name) => (["read", "write"] as const).map((access) => may.allows(resource, name, access))),
      ),
      ...(["host", "operator", "keyring", "acl"] as const).flatMap((resource) =>
        (["read", "write"] as const).map((access) => may.allowsWhole(resource, access)),
      ),
      ...names.flatMap((name) => [may.allowsWriteUnder(name), may.allowsIntentions(name, "read"), may.allowsIntentions(name, "write")]),
    ];
    for (let run = 0; run < 2_000; run++) {
      const rules = Array.from({ length: random.int(5) }, () => policy(["read", "write", "deny"]));
      const denial = policy(["deny"]);
      const [byDefault, needsHost] = [one(["allow", "deny"] as const), one([true, false])];
      const decided = (texts: readonly string[]) => answers(authorizerOf(texts.map(parseRules), byDefault, { needsHost }));
      const before = decided(rules);
      const more = decided([...rules, denial]).findIndex((allowed, at) => allowed && before[at] !== true);
      assert.equal(more, -1, `${denial} allows more beside ${rules.join(" ")}`);
    }
  });

  it("knows what it refused last, and to which token", () => {
    const may = authorizerOf([parseRules('key "a" { policy = "read" }')], "deny", { accessorId: "7c5a" });
    may.allows("key", "a", "read");
    assert.equal(may.lastRefusal, "");
    may.allows("key", "a", "write");
    assert.equal(may.lastRefusal, 'key "a": write, token 7c5a');
    may.allowsWhole("operator", "read");
    assert.equal(may.lastRefusal, "operator: read, token 7c5a");
  });

  it("grants what identities stand for", () => {
    const may = authorizerOf([serviceIdentityRules("web"), nodeIdentityRules("n1")], "deny");
    assert.deepEqual(
      [may.allows("service", "web", "write"), may.allows("service", "db", "write"), may.allows("service", "db", "read"), may.allows("node", "n1", "write")],
      [true, false, true, true],
    );
    assert.equal(may.allowsIntentions("db", "read"), true);
  });
});

describe("parseRules", () => {
  it("reads JSON, several bodies of one name, and passes over what it does not know", () => {
    const { named, whole } = parseRules('{"key_prefix":{"a/":{"policy":"read"}},"keys":{"x":{"policy":"odd"}},"keyring":"deny"}');
    assert.deepEqual(named, [{ resource: "key", name: "a/", isPrefix: true, access: "read" }]);
    assert.deepEqual(whole, { keyring: "deny" });
  });

  const refusals: readonly (readonly [rules: string, message: string | RegExp])[] = [
    ['key "a" { policy = "maybe" }', 'Invalid key policy: &acl.KeyRule{Prefix:"a", Policy:"maybe", EnterpriseRule:acl.EnterpriseRule{}}'],
    [
      'service "a" { policy = "list" }',
      'Invalid service policy: &acl.ServiceRule{Name:"a", Policy:"list", Intentions:"", EnterpriseRule:acl.EnterpriseRule{}}',
    ],
    ['agent "a" { policy = "list" }', 'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:"list"}'],
    ['host = "Deny"', 'Invalid host policy: "Deny"'],
    ['operator = "list"', 'Invalid operator policy: "list"'],
    ['key "a" {', /^Failed to parse ACL rules: At /],
  ];
  for (const [rules, message] of refusals) it(`refuses ${rules}`, () => assert.throws(() => parseRules(rules), { code: "internal", message }));
});
