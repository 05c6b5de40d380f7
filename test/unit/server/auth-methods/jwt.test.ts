import assert from "node:assert/strict";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { CompactSign } from "jose";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import { createAuthMethods } from "../../../../src/server/auth-methods/index.ts";

const NOW = 1_800_000_000;
const RSA = generateKeyPairSync("rsa", { modulusLength: 2048 });
const EC = generateKeyPairSync("ec", { namedCurve: "P-256" });
const OTHER_EC = generateKeyPairSync("ec", { namedCurve: "P-256" });
const ED = generateKeyPairSync("ed25519");
const DENIED = { code: "permission-denied" };

const toPem = (key: KeyObject) => String(key.export({ type: "spki", format: "pem" }));
const toJwk = (key: KeyObject, kid?: string) => ({ ...key.export({ format: "jwk" }), kid });
const STATIC = { JWTValidationPubKeys: [RSA, EC, ED].map(({ publicKey }) => toPem(publicKey)) };

function sign(
  claims: object = {},
  { key = EC.privateKey as KeyObject | Uint8Array, ...header } = {} as
    | Record<string, never>
    | { key: KeyObject | Uint8Array; alg?: string; kid?: string },
) {
  const payload = JSON.stringify({ sub: "bob", iat: NOW, exp: NOW + 3_600, ...claims });
  return new CompactSign(Buffer.from(payload))
    .setProtectedHeader({ alg: "ES256", ...header })
    .sign(key);
}

function setUp() {
  const clock = { seconds: NOW, wall: () => (clock.seconds * 1_000) as never };
  const methods = createAuthMethods(clock, new NodeOutboundHttpClient());
  const login = async (config: Record<string, unknown>, token: string | Promise<string>) =>
    methods.authenticate({ type: "jwt", config }, await token);
  const check = async (config: Record<string, unknown>, offline = false) =>
    methods.check({ type: "jwt", config }, { offline });
  return { clock, login, check };
}

async function serve(t: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe("a JWT method that an earlier version stored", () => {
  const { login } = setUp();

  it("ignores an unknown setting", async () => {
    const config = { BoundAudiences: ["a"], VerboseOIDCLogging: true, AllowedRedirectURIs: [] };
    await login({ ...STATIC, ...config }, sign({ aud: "a" }));
  });

  for (const name of ["BoundAudience", "bound_claims", "Issuer", "RequiredGroups"])
    it(`rejects logins if the unknown setting ${name} resembles a restriction`, async () => {
      await assert.rejects(login({ ...STATIC, [name]: "a" }, sign()), /invalid keys/);
    });
});

describe("JWT claims", () => {
  const { login } = setUp();
  const noTimes = { iat: undefined, exp: undefined };
  const cases: [string, Record<string, unknown>, object, boolean][] = [
    ["an audience, when none is bound", {}, { aud: "other" }, false],
    ["one bound audience among several", { BoundAudiences: ["a"] }, { aud: ["b", "a"] }, true],
    ["another audience", { BoundAudiences: ["a"] }, { aud: "b" }, false],
    ["no audience, when one is bound", { BoundAudiences: "a" }, {}, false],
    ["the bound issuer", { BoundIssuer: "a" }, { iss: "a" }, true],
    ["another issuer, with the setting in lower case", { boundissuer: "a" }, { iss: "b" }, false],
    ["no time claims", {}, noTimes, false],
    ["an expiration within the clock skew", {}, { iat: NOW - 99, exp: NOW - 59 }, true],
    [
      "an expiration beyond the clock skew",
      { ExpirationLeeway: "1h" },
      { iat: NOW - 99, exp: NOW - 61 },
      false,
    ],
    [
      "a recent expiration, with no clock skew allowed",
      { ClockSkewLeeway: -1 },
      { iat: NOW - 99, exp: NOW - 1 },
      false,
    ],
    ["only a recent issue time", {}, { ...noTimes, iat: NOW - 200 }, true],
    ["only an old issue time", {}, { ...noTimes, iat: NOW - 220 }, false],
    [
      "only an old issue time, within ExpirationLeeway",
      { ExpirationLeeway: "1h" },
      { ...noTimes, iat: NOW - 220 },
      true,
    ],
    ["only a near expiration", {}, { ...noTimes, exp: NOW + 200 }, true],
    ["only a distant expiration", {}, { ...noTimes, exp: NOW + 220 }, false],
    ["an issue time in the future", {}, { iat: NOW + 61 }, false],
    ["a start in the future", {}, { nbf: NOW + 61 }, false],
    ["an expiration that is a string", {}, { exp: "never" }, false],
    ["an object in a mapped claim", { ClaimMappings: { x: "x" } }, { x: {} }, false],
    ["an object in a mapped list", { ListClaimMappings: { x: "x" } }, { x: [{}] }, false],
  ];
  for (const [title, config, claims, isValid] of cases) {
    it(`${isValid ? "accepts" : "rejects"} a token with ${title}`, async () => {
      const result = login({ ...STATIC, ...config }, sign(claims));
      await (isValid ? assert.doesNotReject(result) : assert.rejects(result, DENIED));
    });
  }

  it("maps claims to binding rule variables and omits claims that are missing", async () => {
    const config = {
      ...STATIC,
      ClaimMappings: { sub: "user", "/org/size": "size", x: "x" },
      ListClaimMappings: { groups: "groups" },
    };
    const identity = await login(config, sign({ org: { size: 7.5 }, groups: ["dev", "ops"] }));
    assert.deepEqual(identity.variables, { "value.user": "bob", "value.size": "7" });
    const selectors = [
      "value.user==bob",
      "ops in list.groups",
      '"x" not in value',
      "value.user==eve",
    ];
    assert.deepEqual(selectors.map(identity.matches), [true, true, true, false]);
  });
});

describe("JWT signatures", () => {
  const { login } = setUp();

  it("accepts RSA, ECDSA and EdDSA keys in one method", async () => {
    const signers = [
      ["RS256", RSA],
      ["PS512", RSA],
      ["ES256", EC],
      ["EdDSA", ED],
    ] as const;
    for (const [alg, { privateKey: key }] of signers)
      await assert.doesNotReject(login(STATIC, sign({}, { key, alg })), alg);
  });

  it("rejects unknown keys, HMAC, excluded algorithms and malformed tokens", async () => {
    const unsigned = `${Buffer.from('{"alg":"none"}').toString("base64url")}.${(await sign()).split(".")[1]}.`;
    const hmac = sign({}, { key: Buffer.from(toPem(RSA.publicKey)), alg: "HS256" });
    for (const token of [sign({}, { key: OTHER_EC.privateKey }), hmac, unsigned, "x", "a.b.c", ""])
      await assert.rejects(login(STATIC, token), DENIED);
    await assert.rejects(login({ ...STATIC, JWTSupportedAlgs: ["RS256"] }, sign()), DENIED);
  });
});

describe("JWT settings", () => {
  const { check, login } = setUp();
  const cases: [Record<string, unknown>, RegExp][] = [
    [{ JWTValidationPubKeys: [] }, /exactly one of/],
    [{ JWKSURL: "http://127.0.0.1/" }, /exactly one of/],
    [{ JWTValidationPubKeys: ["x"] }, /JWTValidationPubKeys\[0\] is not a public key/],
    [
      { JWTValidationPubKeys: [EC.privateKey.export({ type: "pkcs8", format: "pem" })] },
      /is a private key/,
    ],
    [{ BoundAudience: ["a"], bound_issuer: "a" }, /invalid keys: BoundAudience, bound_issuer/],
    [{ BoundIssuer: "a", boundIssuer: "b" }, /set twice/],
    [{ BoundIssuer: ["a"] }, /BoundIssuer must be a string/],
    [{ JWTSupportedAlgs: ["HS256"] }, /unsupported algorithm "HS256"/],
    [{ ClaimMappings: { a: "x", b: "x" } }, /maps several claims to "x"/],
    [{ ClockSkewLeeway: "soon" }, /ClockSkewLeeway/],
    [{ JWKSCACert: "x" }, /not a certificate/],
  ];
  for (const [config, message] of cases) {
    it(`rejects invalid ${Object.keys(config)} with ${message} during both validation and login`, async () => {
      await assert.rejects(check({ ...STATIC, ...config }), message);
      await assert.rejects(login({ ...STATIC, ...config }, sign()), message);
    });
  }

  it("treats empty and null settings as absent", async () => {
    await assert.doesNotReject(
      check({
        ...STATIC,
        JWKSURL: "",
        BoundAudiences: null,
        ClaimMappings: null,
        ClockSkewLeeway: 0,
      }),
    );
  });
});

describe("keys from a key server", () => {
  it("follows a redirect, and tries every key for a token without a key ID", async (t) => {
    const keys = [{ kty: "unknown" }, toJwk(OTHER_EC.publicKey, "a"), toJwk(EC.publicKey, "b")];
    const url = await serve(t, (request, response) =>
      request.url === "/"
        ? response.writeHead(302, { location: "/keys" }).end()
        : response.end(JSON.stringify({ keys })),
    );
    await assert.doesNotReject(setUp().login({ JWKSURL: url }, sign()));
  });

  it("caches keys, follows key rotation and keeps using cached keys during an outage", async (t) => {
    const server = { fetches: 0, status: 200, keys: [toJwk(EC.publicKey)] };
    const JWKSURL = await serve(t, (_request, response) => {
      server.fetches++;
      response.writeHead(server.status).end(JSON.stringify(server));
    });
    const { clock, login } = setUp();
    const [oldToken, newToken] = [await sign(), await sign({}, { key: OTHER_EC.privateKey })];
    await Promise.all(Array.from({ length: 10 }, () => login({ JWKSURL }, oldToken)));
    await assert.rejects(login({ JWKSURL }, newToken), DENIED);
    assert.equal(server.fetches, 1);

    server.keys.push(toJwk(OTHER_EC.publicKey));
    clock.seconds += 2;
    await login({ JWKSURL }, newToken);

    server.keys.shift();
    clock.seconds += 301;
    await assert.rejects(login({ JWKSURL }, oldToken), DENIED);

    server.status = 503;
    clock.seconds += 301;
    await login({ JWKSURL }, newToken);
    assert.equal(server.fetches, 4);
  });

  it("reports a truncated JWKS response unless validation is offline", async (t) => {
    const JWKSURL = await serve(t, (_request, response) =>
      response.writeHead(200, { "content-length": 99 }).write('{"keys":', () => response.destroy()),
    );
    const { check, login } = setUp();
    await assert.rejects(login({ JWKSURL }, sign()), { code: "unavailable" });
    await assert.rejects(check({ JWKSURL }), /error validating auth method/);
    await check({ JWKSURL }, true);
  });

  it("rejects a token whose issuer does not match the OpenID Connect provider", async (t) => {
    const issuer: string = await serve(t, (_request, response) =>
      response.end(JSON.stringify({ issuer, jwks_uri: issuer, keys: [toJwk(EC.publicKey)] })),
    );
    const { check, login } = setUp();
    await login({ OIDCDiscoveryURL: issuer }, sign({ iss: issuer, aud: "client" }));
    await assert.rejects(login({ OIDCDiscoveryURL: issuer }, sign({ iss: "other" })), DENIED);
    await assert.rejects(
      login({ OIDCDiscoveryURL: issuer }, sign({ iss: issuer, exp: undefined })),
      DENIED,
    );
    await assert.rejects(check({ OIDCDiscoveryURL: `${issuer}/other` }), /different issuer/);
  });
});
