import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type AclGrants,
  type Authorizer,
  AuthorizerFactory,
  buildServiceIdentityRules,
  createAuthorizer,
  parseAclRules,
} from "../../../../src/model/acl/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";

const NO_GRANTS: AclGrants = {
  accessorId: "",
  isManagement: false,
  rules: [],
  services: [],
  nodes: [],
};
const NAMES = ["", "a", "ab", "abc", "b"];
const allowKey = (name: string): string => `key "${name}" { policy = "read" }`;

function listDecisions(authorizer: Authorizer): unknown[] {
  return [...NAMES, "abcd"].flatMap((name) => [
    authorizer.allowsWriteUnder(name),
    authorizer.hasHostRule,
    ...(["read", "write"] as const).flatMap((access) => [
      authorizer.allows("key", name, access),
      authorizer.allows("service", name, access),
      authorizer.allowsIntentions(name, access),
      authorizer.allowsGlobal("mesh", access),
      authorizer.allowsGlobal("host", access),
    ]),
  ]);
}

describe("AuthorizerFactory", () => {
  it("decides like one merged policy, for any number of policies [slow]", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny" });
    for (let seed = 0; seed < 300; seed++) {
      const random = new SimRandom(seed);
      const pick = (items: readonly string[]): string => items[random.int(items.length)] ?? "";
      const pickAccess = (): string => pick(["read", "write", "write", "deny"]);
      const buildRule = (): string => {
        const resource = pick(["key", "key_prefix", "service", "service_prefix"]);
        return `${resource} "${pick(NAMES)}" { policy = "${pickAccess()}" }`;
      };
      const rules = Array.from({ length: random.int(8) }, () =>
        [
          `${pick(["operator", "mesh", "host", "acl"])} = "${pickAccess()}"`,
          ...Array.from({ length: random.int(4) }, buildRule),
        ].join("\n"),
      );
      const services = NAMES.slice(1, 1 + random.int(3));
      const policies = [...rules.map(parseAclRules), ...services.map(buildServiceIdentityRules)];
      assert.deepEqual(
        listDecisions(factory.create({ ...NO_GRANTS, rules, services })),
        listDecisions(createAuthorizer(policies, "deny")),
        `seed ${seed}`,
      );
    }
  });

  it("merges the same policies once, in whatever order tokens list them", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny" });
    const rules = [..."abcdefgh"].map(allowKey);
    factory.create({ ...NO_GRANTS, rules });
    factory.create({ ...NO_GRANTS, rules: [...rules].reverse() });
    assert.equal(factory.compilations, rules.length + 1);
  });

  it("does not copy large policies when tokens combine them differently", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny" });
    const teams = [..."abcdefgh"];
    const buildPolicy = (team: string): string =>
      Array.from({ length: 100 }, (_, at) => allowKey(`${team}/${at}`)).join("\n");
    const small = [allowKey("shared"), 'key "a/1" { policy = "deny" }'];
    for (const omitted of teams) {
      const large = teams.filter((team) => team !== omitted).map(buildPolicy);
      const authorizer = factory.create({ ...NO_GRANTS, rules: [...small, ...large] });
      for (const team of teams)
        assert.equal(authorizer.allows("key", `${team}/0`, "read"), team !== omitted);
      assert.equal(authorizer.allows("key", "shared", "read"), true);
      assert.equal(authorizer.allows("key", "a/1", "read"), false);
    }
    assert.equal(factory.compilations, teams.length + small.length + 1);
  });

  it("keeps the accessor ID and the last denial separate for each token", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny" });
    const [first, second] = ["1", "2"].map((accessorId) =>
      factory.create({ ...NO_GRANTS, accessorId, rules: [allowKey("a")] }),
    );
    first?.allows("key", "b", "read");
    assert.deepEqual([first?.lastDenial, second?.lastDenial], ['key "b": read, token 1', ""]);
  });

  it("evicts unused policies when its cache is full, and keeps one that is in use", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny", capacity: 4096 });
    for (let at = 0; at < 100; at++)
      factory.create({ ...NO_GRANTS, rules: [allowKey("shared"), allowKey(`${at}`)] });
    assert.equal(factory.compilations, 101);
    assert.ok(factory.evictions > 80);
  });
});

describe("AuthorizerFactory's compilation", () => {
  const createFactory = (): AuthorizerFactory => new AuthorizerFactory({ defaultPolicy: "deny" });
  const buildPolicy = (name: string, length: number): string =>
    Array.from({ length }, (_, at) => allowKey(`${name}/${at}`)).join("\n");

  it("grants everything to a management token, and combines identities", () => {
    assert.equal(
      createFactory().create({ ...NO_GRANTS, isManagement: true }).allowsSnapshots,
      true,
    );
    const authorizer = createFactory().create({ ...NO_GRANTS, services: ["web"], nodes: ["n1"] });
    assert.deepEqual(
      [authorizer.allows("service", "web", "write"), authorizer.allows("node", "n1", "write")],
      [true, true],
    );
  });

  it("requires a host rule only on request", () => {
    const strict = new AuthorizerFactory({ defaultPolicy: "deny", needsHost: true });
    assert.equal(strict.create(NO_GRANTS).allowsGlobal("host", "write"), false);
    assert.equal(createFactory().create(NO_GRANTS).allowsGlobal("host", "write"), true);
  });

  it("weighs a policy by the length of its text", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny", capacity: 2000 });
    factory.create({ ...NO_GRANTS, rules: [" ".repeat(800), " ".repeat(801)] });
    assert.equal(factory.evictions, 1);
  });

  it("merges at least two policies of at most 64 rules, besides the three largest", () => {
    for (const [names, size, merges] of [
      ["abcd", 1, 0],
      ["abcde", 64, 1],
      ["abcde", 65, 0],
    ] as const) {
      const factory = createFactory();
      const rules = [...names].map((name) => buildPolicy(name, size).replace("key", "key_prefix"));
      factory.create({ ...NO_GRANTS, rules });
      assert.equal(factory.compilations, names.length + merges);
    }
  });

  it("gives derived policies half of the capacity, weighed by their rules", () => {
    const factory = new AuthorizerFactory({ defaultPolicy: "deny", capacity: 2000 });
    for (const node of "abc") factory.create({ ...NO_GRANTS, nodes: [node] });
    assert.equal(factory.evictions, 1);
  });

  it("asks for precompiling above 16 KiB of uncached text", () => {
    const factory = createFactory();
    const rules = [" ".repeat(16 * 1024), " "];
    assert.deepEqual(
      [rules.slice(0, 1), rules].map((texts) => factory.needsPrecompiling(texts)),
      [false, true],
    );
    assert.equal([...factory.precompile(["invalid {", ...rules])].length, 3);
    assert.equal(factory.needsPrecompiling(rules), false);
  });

  it("yields after every 256 rules, both when it parses and when it indexes them", () => {
    const countSteps = (size: number): number =>
      [...createFactory().precompile([buildPolicy("a", size)])].length;
    const [fewer = 0, more = 0] = [255, 256].map(countSteps);
    assert.ok(more >= fewer + 2 && more < 50, `${fewer} and ${more} steps`);
  });

  it("finishes a pending compilation instead of repeating it", () => {
    const factory = createFactory();
    const [first, second] = [[buildPolicy("a", 256)], [buildPolicy("b", 256)]];
    const begin = (rules: string[]): Generator<void> => {
      const steps = factory.precompile(rules);
      steps.next();
      steps.next();
      return steps;
    };
    const pending = begin(first);
    factory.create({ ...NO_GRANTS, rules: [allowKey("x")] });
    assert.equal(factory.compilations, 1);
    factory.create({ ...NO_GRANTS, rules: first });
    begin(second);
    assert.deepEqual([[...pending], factory.compilations], [[], 2]);
    Array.from(factory.precompile([...first, allowKey("y")]));
    assert.equal(factory.compilations, 4);
  });
});
