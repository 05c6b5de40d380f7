import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { describe, it } from "node:test";
import { SignJWT } from "jose";
import { authMethods } from "../../../src/server/auth-methods/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { introduce } from "../../../src/server/endpoints/acl/introduce.ts";
import { WRITE } from "./cluster.ts";

const NOW = 1_800_000_000_000;
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const pem = String(publicKey.export({ type: "spki", format: "pem" }));

const tokenFor = (node: string): Promise<string> =>
  new SignJWT({ node })
    .setProtectedHeader({ alg: "RS256" })
    .setIssuedAt(NOW / 1_000)
    .setExpirationTime(NOW / 1_000 + 60)
    .sign(privateKey);

/** A leader without access control. */
function leader(claimAssertions: readonly string[]): ServerContext {
  const method = { JWTValidationPubKeys: [pem], ClaimMappings: { node: "node" } };
  return {
    settings: { introductions: { method, claimAssertions }, datacenter: "dc1" },
    logins: authMethods({ wall: () => NOW as never }),
    access: { settings: { enabled: false } },
  } as unknown as ServerContext;
}

describe("an agent that comes with a signed token (auto_config)", () => {
  const context = leader([`value.node == "\${node}"`]);
  const ask = async (node: string, bearerToken: string) => introduce(context, { node, bearerToken, options: WRITE });

  it("is taken in by the name that its token is for", async () => {
    assert.deepEqual(await ask("web-1", await tokenFor("web-1")), { secretId: "" });
  });

  it("is refused by another name, or with a token that nobody signed", async () => {
    await assert.rejects(ask("web-2", await tokenFor("web-1")), { code: "permission-denied", message: "Permission denied: Failed JWT claim assertion" });
    await assert.rejects(ask("web-1", "a.b.c"), { code: "permission-denied", message: /^Permission denied: Failed JWT authorization: / });
  });

  it("cannot write an assertion of its own into its name", async () => {
    await assert.rejects(ask('x" or value.node != "x', await tokenFor("web-1")), { code: "permission-denied", message: /is no name for an agent$/ });
  });

  it("is refused where no server gives settings", async () => {
    const without = { ...context, settings: { ...context.settings, introductions: undefined } };
    await assert.rejects(introduce(without, { node: "a", bearerToken: "", options: WRITE }), { message: "Permission denied: Auto Config is disabled" });
  });
});
