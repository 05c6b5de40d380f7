import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ALLOW_ALL } from "../../../../src/model/acl/index.ts";
import { ANONYMOUS_SECRET } from "../../../../src/model/index.ts";
import {
  ACL_DISABLED_SETTINGS,
  type ServerAclSettings,
  TokenResolver,
} from "../../../../src/server/access/tokens.ts";
import { applyAclChanges, createAclStore, putPolicy, putToken } from "./acl-store.ts";

const SECRET = "secret of t";
const POLICIES = { policies: [{ id: "p", name: "p" }] };
const ENABLED: ServerAclSettings = {
  ...ACL_DISABLED_SETTINGS,
  enabled: true,
  defaultPolicy: "deny",
};

/** Returns a resolver at time 100, whose token `t` has one policy. */
function createResolver(rules = 'acl = "write"', settings = ENABLED) {
  const state = createAclStore([putPolicy("p", rules), putToken("t", POLICIES)]);
  const resolveSigned = (secret: string) => (secret === "signed" ? ALLOW_ALL : undefined);
  return { state, tokens: new TokenResolver({ state, settings, wall: () => 100, resolveSigned }) };
}

describe("a token's secret", () => {
  it("must be stored, signed or anonymous, unless ACLs are disabled", () => {
    const { tokens } = createResolver();
    assert.deepEqual(
      [SECRET, "", ANONYMOUS_SECRET, "other"].map((secret) => tokens.isUnknown(secret)),
      [false, false, false, true],
    );
    assert.deepEqual(
      [SECRET, "signed", ""].map((secret) => tokens.authorizer(secret).allowsSnapshots),
      [true, true, false],
    );
    assert.throws(() => tokens.authorizer("other"), { code: "permission-denied" });
    const disabled = createResolver("", ACL_DISABLED_SETTINGS).tokens;
    assert.deepEqual(
      [disabled.isUnknown("other"), disabled.authorizer("other").allowsSnapshots],
      [false, true],
    );
  });

  it("is valid until its expiry, and known until its deletion", () => {
    const { state, tokens } = createResolver();
    applyAclChanges(state, [putToken("t", { expiresAt: 101 })]);
    assert.equal(tokens.token(SECRET)?.id, "t");
    applyAclChanges(state, [putToken("t", { expiresAt: 100 })]);
    assert.throws(() => tokens.token(SECRET), { code: "permission-denied" });
    assert.equal(tokens.isUnknown(SECRET), false);
    applyAclChanges(state, [{ table: "aclTokens", seen: undefined, delete: "t" }]);
    assert.equal(tokens.isUnknown(SECRET), true);
  });

  it("loses a permission by a restore that has the same indexes", async () => {
    const { state, tokens } = createResolver();
    assert.equal(tokens.authorizer(SECRET).allowsSnapshots, true);
    const chunks = [...createResolver("").state.snapshot().chunks()];
    await state.restore(async () => chunks.shift() ?? new Uint8Array(), { index: state.lastIndex });
    assert.equal(tokens.authorizer(SECRET).allowsSnapshots, false);
  });

  it("is looked up once after a change to another token", (t) => {
    const { state, tokens } = createResolver();
    tokens.prepare(SECRET);
    applyAclChanges(state, [putToken("other")]);
    tokens.authorizer(SECRET);
    Array.from(tokens.precompile([""]));
    const lookups = [
      t.mock.method(state.acl, "getByName"),
      t.mock.method(state.acl, "getTableIndex"),
    ];
    for (const method of ["prepare", "isUnknown", "authorizer"] as const) tokens[method](SECRET);
    assert.deepEqual(
      lookups.map(({ mock }) => mock.callCount()),
      [0, 0],
    );
  });

  it("needs preparing when its policy grows, but not if it is unknown or invalid", () => {
    const { state, tokens } = createResolver();
    applyAclChanges(state, [putToken("anonymous", { ...POLICIES, secretId: ANONYMOUS_SECRET })]);
    assert.deepEqual(
      [tokens.prepare(""), tokens.prepare("other"), tokens.compilations],
      [undefined, undefined, 1],
    );
    applyAclChanges(state, [putPolicy("p", " ".repeat(20_000))]);
    assert.notEqual(tokens.prepare(""), undefined);
    assert.equal(createResolver("invalid {").tokens.prepare(SECRET), undefined);
  });
});
