import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { startPolicyPrecompiler } from "../../../../src/server/access/policy-precompiler.ts";
import { ACL_DISABLED_SETTINGS, TokenResolver } from "../../../../src/server/access/tokens.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";
import { TenantIndex } from "../../../../src/server/workloads/access/kubernetes/tenants.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { applyAclChanges, createAclStore, putPolicy, putToken } from "./acl-store.ts";

const IDS = Array.from({ length: 200 }, (_, at) => `token ${at}`);
const allowKeys = (prefix: string): string => `key_prefix "${prefix}" { policy = "read" }`;

function setUp(): { state: StateStore; tokens: TokenResolver; countReaders(key: string): number } {
  const state = createAclStore([
    putPolicy("a", allowKeys("a/")),
    putPolicy("b", allowKeys("b/")),
    ...IDS.map((id) => putToken(id, { policies: [{ id: "a" }, { id: "b" }] })),
  ]);
  const tokens = new TokenResolver({
    state,
    settings: { enabled: true, defaultPolicy: "deny", needsKeyList: false, datacenter: "dc1" },
    wall: () => 0,
  });
  const countReaders = (key: string): number =>
    IDS.filter((id) => tokens.authorizer(`secret of ${id}`).allows("key", key, "read")).length;
  return { state, tokens, countReaders };
}

describe("TokenResolver", () => {
  it("compiles each policy once for all tokens, and only the edited one again", () => {
    const { state, tokens, countReaders } = setUp();
    assert.deepEqual([countReaders("a/x"), tokens.compilations], [IDS.length, 2]);
    applyAclChanges(state, [putPolicy("a", allowKeys("c/"))]);
    assert.deepEqual([countReaders("a/x"), countReaders("c/x")], [0, IDS.length]);
    assert.equal(tokens.compilations, 3);
  });

  it("compiles large policies before their first use, and skips an invalid one", () => {
    const { state, tokens, countReaders } = setUp();
    const clock = new ManualClock();
    const buildRules = (prefix: string): string =>
      IDS.map((id) => allowKeys(`${prefix}/${id}`)).join("\n");
    applyAclChanges(state, [
      putPolicy("a", buildRules("a")),
      putPolicy("c", `${buildRules("c")} {`),
    ]);
    using _precompiler = startPolicyPrecompiler(state, tokens, clock);
    assert.equal(tokens.compilations, 0);
    clock.advanceTo(clock.now() + 10);
    applyAclChanges(state, [putPolicy("b", buildRules("b"))]);
    state.applied(state.lastIndex);
    clock.advanceTo(clock.now() + 10);
    const before = tokens.compilations;
    assert.deepEqual([countReaders("b/token 1"), tokens.compilations], [IDS.length, before]);
  });

  it("frees the compiled form of rules that no policy has any more", () => {
    const { state, tokens, countReaders } = setUp();
    using _precompiler = startPolicyPrecompiler(state, tokens, new ManualClock());
    for (const prefix of ["a/", "c/", "a/"]) {
      applyAclChanges(state, [putPolicy("a", allowKeys(prefix))]);
      state.applied(state.lastIndex);
      assert.equal(countReaders(`${prefix}x`), IDS.length);
    }
    assert.equal(tokens.compilations, 4);
  });

  it("prepares a token with many rules one policy at a time, and others at once", () => {
    const { state, tokens } = setUp();
    assert.equal(tokens.prepare("secret of token 1"), undefined);
    assert.equal(tokens.prepare("unknown"), undefined);
    applyAclChanges(state, [
      ...IDS.map((id) => putPolicy(id, allowKeys(id).repeat(5))),
      putToken("wide", { policies: IDS.map((id) => ({ id })) }),
    ]);
    const before = tokens.compilations;
    const steps = tokens.prepare("secret of wide") ?? assert.fail();
    assert.deepEqual(
      Array.from(steps, () => tokens.compilations - before),
      [...IDS.keys()],
    );
    assert.equal(tokens.prepare("secret of wide"), undefined);
    assert.equal(tokens.authorizer("secret of wide").allows("key", "token 7", "read"), true);
  });

  it("compiles one large policy in many steps, which concurrent requests share", () => {
    const { state, tokens } = setUp();
    const rules = Array.from({ length: 2000 }, (_, at) => allowKeys(`${at}/`)).join("\n");
    applyAclChanges(state, [putPolicy("a", rules)]);
    const first = tokens.prepare("secret of token 1") ?? assert.fail();
    for (let step = 0; step < 20; step++) first.next();
    assert.equal(tokens.compilations, 0);
    Array.from(tokens.prepare("secret of token 2") ?? assert.fail());
    Array.from(first);
    assert.equal(tokens.authorizer("secret of token 1").allows("key", "1999/x", "read"), true);
    assert.equal(tokens.compilations, 2);
  });

  it("prepares the tenants of namespaces one policy at a time", () => {
    const { state, tokens } = setUp();
    applyAclChanges(state, [
      ...IDS.map((id, at) => putPolicy(id, `kubernetes_namespace "n${at}" { policy = "write" }`)),
      putToken("tenant", { policies: [{ id: "token 1" }, { id: "a" }] }),
    ]);
    const tenants = new TenantIndex(state, ACL_DISABLED_SETTINGS, tokens);
    const counts = Array.from(tenants.prepare(), () => tokens.compilations);
    assert.equal(tenants.getLimits("n1").tenants.length, 1);
    assert.equal(new Set([...counts, tokens.compilations]).size, tokens.compilations + 1);
    assert.deepEqual([...tenants.prepare()], []);
  });

  it("resolves only the edited token again", () => {
    const { state, tokens } = setUp();
    const resolveAll = (): unknown[] => IDS.map((id) => tokens.authorizer(`secret of ${id}`));
    const before = resolveAll();
    applyAclChanges(state, [putToken("token 7")]);
    const after = resolveAll();
    assert.deepEqual(
      IDS.filter((_, at) => before[at] !== after[at]),
      ["token 7"],
    );
    assert.equal(tokens.authorizer("secret of token 7").allows("key", "a/x", "read"), false);
  });

  it("rejects a cached token once it is deleted", () => {
    const { state, tokens, countReaders } = setUp();
    countReaders("a/x");
    applyAclChanges(state, [{ table: "aclTokens", seen: undefined, delete: "token 7" }]);
    assert.throws(() => tokens.authorizer("secret of token 7"), { code: "permission-denied" });
  });
});
