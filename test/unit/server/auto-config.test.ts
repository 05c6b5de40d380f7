import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { describe, it } from "node:test";
import { SignJWT } from "jose";
import { SAFE_TO_REPEAT } from "../../../src/model/index.ts";
import { createAuthMethods } from "../../../src/server/auth-methods/index.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { authorizeAutoConfig } from "../../../src/server/endpoints/acl/auto-config.ts";
import { WRITE } from "./cluster.ts";

const NOW = 1_800_000_000_000;
const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const pem = String(publicKey.export({ type: "spki", format: "pem" }));

const signToken = (node: string): Promise<string> =>
  new SignJWT({ node })
    .setProtectedHeader({ alg: "RS256" })
    .setIssuedAt(NOW / 1_000)
    .setExpirationTime(NOW / 1_000 + 60)
    .sign(privateKey);

/** Creates the context of a leader with ACLs disabled. */
function createLeaderContext(claimAssertions: readonly string[]): ServerContext {
  const method = { JWTValidationPubKeys: [pem], ClaimMappings: { node: "node" } };
  return {
    settings: { autoConfigAuth: { method, claimAssertions }, datacenter: "dc1" },
    logins: createAuthMethods({ wall: () => NOW as never }),
    access: { settings: { enabled: false } },
  } as unknown as ServerContext;
}

describe("auto_config authorization", () => {
  const context = createLeaderContext([`value.node == "\${node}"`]);
  const authorize = async (node: string, bearerToken: string) =>
    authorizeAutoConfig(context, SAFE_TO_REPEAT, { node, bearerToken, options: WRITE });

  it("accepts an agent whose name matches its token", async () => {
    assert.deepEqual(await authorize("web-1", await signToken("web-1")), { secretId: "" });
  });

  it("rejects a mismatched name or an unsigned token", async () => {
    await assert.rejects(authorize("web-2", await signToken("web-1")), {
      code: "permission-denied",
      message: "Permission denied: Failed JWT claim assertion",
    });
    await assert.rejects(authorize("web-1", "a.b.c"), {
      code: "permission-denied",
      message: /^Permission denied: Failed JWT authorization: /,
    });
  });

  it("rejects a node name that injects a filter expression", async () => {
    await assert.rejects(authorize('x" or value.node != "x', await signToken("web-1")), {
      code: "permission-denied",
      message: /is not a valid node name$/,
    });
  });

  it("rejects the request when auto_config is disabled", async () => {
    const without = { ...context, settings: { ...context.settings, autoConfigAuth: undefined } };
    await assert.rejects(
      authorizeAutoConfig(without, SAFE_TO_REPEAT, { node: "a", bearerToken: "", options: WRITE }),
      {
        message: "Permission denied: Auto Config is disabled",
      },
    );
  });
});
