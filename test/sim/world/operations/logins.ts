import { createPrivateKey, createPublicKey, sign } from "node:crypto";
import { type CertificateAuthority, createCa } from "../../../../src/lib/pki/index.ts";
import { Api, addWebServer, select } from "../api.ts";
import type { Feature } from "../interfaces.ts";

export const ISSUER = "https://issuer.test";
const DAY_SECONDS = 86_400;

interface Login {
  readonly Type: string;
  readonly Config: object;
  readonly Selector: string;
  /** The variable that holds the caller's name, which is `billing`. */
  readonly variable: string;
  readonly valid: string;
  readonly invalid: string;
}

/** Logs in through each type of auth method, with a simulated identity provider. */
export const loginsFeature: Feature = {
  name: "logins",
  share: 0.2,
  requires: ["acls"],
  excludes: ["quota"],
  create(world, random) {
    const keys: object[] = [];
    return {
      extendPlatform: (_run, platform) => ({
        web: addWebServer(platform, ({ url, body = [] }) => {
          if (!url.startsWith(ISSUER)) return undefined;
          if (url.endsWith("/keys")) return [200, { keys }];
          if (!url.endsWith("/tokenreviews"))
            return [200, { issuer: ISSUER, jwks_uri: `${ISSUER}/keys` }];
          const user = { username: "system:serviceaccount:shop:billing", uid: "1" };
          return [200, { status: { authenticated: Buffer.from(body).includes("genuine"), user } }];
        }),
      }),
      async check() {
        const ca = await createCa("issuer", Date.now());
        keys.push(createPublicKey(ca.key).export({ format: "jwk" }));
        for (const login of listLogins(ca)) await checkLogin(new Api(world, random), login);
      },
    };
  },
};

function listLogins({ key, certificate }: CertificateAuthority): readonly Login[] {
  const jwt = {
    Type: "jwt",
    Selector: "staff in list.groups",
    variable: "value.name",
    valid: signJwt(key, "kvorum"),
    invalid: signJwt(key, "another"),
  };
  const claims = {
    BoundIssuer: ISSUER,
    BoundAudiences: ["kvorum"],
    JWTSupportedAlgs: ["ES256"],
    ClaimMappings: { "/app/name": "name" },
    ListClaimMappings: { groups: "groups" },
  };
  const publicKey = createPublicKey(key).export({ format: "pem", type: "spki" });
  return [
    { ...jwt, Config: { ...claims, JWTValidationPubKeys: [publicKey] } },
    { ...jwt, Config: { ...claims, OIDCDiscoveryURL: ISSUER } },
    {
      Type: "kubernetes",
      Config: { Host: ISSUER, CACert: certificate, ServiceAccountJWT: jwt.valid },
      Selector: "serviceaccount.namespace==shop",
      variable: "serviceaccount.name",
      valid: "genuine",
      invalid: "unknown",
    },
  ];
}

export function signJwt(pem: string, aud: string): string {
  const now = Math.floor(Date.now() / 1000);
  const period = { nbf: now - DAY_SECONDS, exp: now + DAY_SECONDS };
  const claims = { iss: ISSUER, aud, app: { name: "billing" }, groups: ["staff"], ...period };
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
  const signed = `${encode({ alg: "ES256" })}.${encode(claims)}`;
  const key = { key: createPrivateKey(pem), dsaEncoding: "ieee-p1363" } as const;
  return `${signed}.${sign("sha256", Buffer.from(signed), key).toString("base64url")}`;
}

async function checkLogin(api: Api, login: Login): Promise<void> {
  const { Type, Config, Selector, variable, valid, invalid } = login;
  const AuthMethod = "provider";
  const tokens = `acl/tokens?authmethod=${AuthMethod}`;
  const logIn = (status: number, BearerToken: string): Promise<unknown> =>
    api.withToken("").expectStatus(status, "POST", "acl/login", { AuthMethod, BearerToken });
  await api.put("acl/auth-method", { Name: AuthMethod, Type, Config });
  await logIn(403, valid);
  await api.put("acl/binding-rule", {
    AuthMethod,
    Selector,
    BindType: "service",
    BindName: `\${${variable}}`,
  });
  await logIn(403, invalid);
  const user = api.withToken(String(select(await logIn(200, valid), "SecretID")));
  await user.expect("acl/token/self", "ServiceIdentities.*.ServiceName", ["billing"]);
  await logIn(200, valid);
  await user.expectStatus(200, "POST", "acl/logout");
  await api.expect(tokens, "length", 1);
  await api.delete(`acl/auth-method/${AuthMethod}`);
  await api.expect(tokens, "length", 0);
  await api.expect("acl/binding-rules", "length", 0);
}
