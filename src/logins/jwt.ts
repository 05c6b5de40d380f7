import type { JWTPayload, JWTVerifyGetKey } from "jose";
import { durationToMs, parseDuration } from "../base/duration.ts";
import { KvorumError, messageOf } from "../base/errors.ts";
import { isJsonObject } from "../base/json.ts";
import { field, mapOf, struct, text, texts } from "../filter/index.ts";
import type { Clock } from "../platform/index.ts";
import { askJson } from "./ask.ts";
import { type AuthMethod, denied, pairsAt, textAt, textsAt } from "./method.ts";

interface Claims {
  readonly value: Readonly<Record<string, string>>;
  readonly list: Readonly<Record<string, readonly string[]>>;
}
type Config = Readonly<Record<string, unknown>>;

/** Consul docs, JWT auth method: algorithms when nothing is said. */
const DEFAULT_ALGORITHMS = ["RS256"];
/** Consul's leeway for clocks that differ. */
const DEFAULT_LEEWAY_MS = 60_000;
const SOURCES = ["JWTValidationPubKeys", "JWKSURL", "OIDCDiscoveryURL"] as const;

/** Tokens that somebody else has signed. The library is loaded with the first of them. */
export function jwtMethod(clock: Pick<Clock, "wall">): AuthMethod<Claims> {
  return {
    kind: struct({ value: field(({ value }: Claims) => value, mapOf(text)), list: field(({ list }: Claims) => list, mapOf(texts)) }),
    async check(config) {
      const given = SOURCES.filter((name) => textsAt(config, name).length > 0);
      if (given.length !== 1) throw new KvorumError("internal", `error validating auth method: exactly one of ${SOURCES.join(", ")} must be set`);
      const { importSPKI } = await import("jose");
      const [algorithm = ""] = algorithmsOf(config);
      for (const [at, key] of textsAt(config, "JWTValidationPubKeys").entries()) {
        await importSPKI(key, algorithm).catch((error: unknown) => {
          throw new KvorumError("internal", `error validating auth method: public key ${at} cannot be read: ${messageOf(error)}`, { cause: error });
        });
      }
    },
    async authenticate(config, bearerToken) {
      const audience = [...textsAt(config, "BoundAudiences")];
      const issuer = textAt(config, "BoundIssuer");
      const options = {
        algorithms: algorithmsOf(config),
        clockTolerance: leewayMs(config) / 1_000,
        // biome-ignore lint/style/noRestrictedGlobals: jose takes a date, and gets it from the platform's clock
        currentDate: new Date(clock.wall()),
        ...(audience.length === 0 ? {} : { audience }),
        ...(issuer === "" ? {} : { issuer }),
      };
      const { errors, jwtVerify } = await import("jose");
      let fault: unknown = new Error("no key has signed it");
      for (const key of await keysOf(config)) {
        try {
          const { payload } = await jwtVerify(bearerToken, key, options);
          return claimsOf(config, payload);
        } catch (error) {
          if (!(error instanceof errors.JOSEError)) throw error;
          fault = error;
        }
      }
      throw denied(messageOf(fault), fault);
    },
    variables: (config) => Object.values(pairsAt(config, "ClaimMappings")).map((name) => `value.${name}`),
    valuesOf: ({ value }) => Object.fromEntries(Object.entries(value).map(([name, claim]) => [`value.${name}`, claim])),
  };
}

function algorithmsOf(config: Config): string[] {
  const said = [...textsAt(config, "JWTSupportedAlgs")];
  return said.length === 0 ? DEFAULT_ALGORITHMS : said;
}

/** Whoever may have signed a token, each as a way to find the key for it. */
async function keysOf(config: Config): Promise<readonly JWTVerifyGetKey[]> {
  const { createLocalJWKSet, importSPKI } = await import("jose");
  const keys = textsAt(config, "JWTValidationPubKeys");
  if (keys.length > 0)
    return keys.map(
      (key): JWTVerifyGetKey =>
        async ({ alg }) =>
          importSPKI(key, alg ?? "RS256"),
    );
  const issuer = textAt(config, "OIDCDiscoveryURL").replace(/\/$/, "");
  const url = issuer === "" ? textAt(config, "JWKSURL") : await discovered(issuer, textAt(config, "OIDCDiscoveryCACert"));
  const set = await askJson({ url, authority: textAt(config, issuer === "" ? "JWKSCACert" : "OIDCDiscoveryCACert") });
  // jose looks at the shape itself, and throws an error of its own.
  return [createLocalJWKSet(set as unknown as Parameters<typeof createLocalJWKSet>[0])];
}

async function discovered(issuer: string, authority: string): Promise<string> {
  const about = await askJson({ url: `${issuer}/.well-known/openid-configuration`, authority });
  const uri = isJsonObject(about) ? about["jwks_uri"] : undefined;
  if (typeof uri !== "string") throw new KvorumError("unavailable", `${issuer} does not publish the address of its keys`);
  return uri;
}

/** The claims that binding rules may use, by the names that the settings give them. */
function claimsOf(config: Config, payload: JWTPayload): Claims {
  const value = Object.entries(pairsAt(config, "ClaimMappings")).flatMap(([claim, name]): [string, string][] => {
    const found = claimAt(payload, claim);
    if (typeof found !== "string" && typeof found !== "number" && typeof found !== "boolean") throw denied(`the token has no claim ${JSON.stringify(claim)}`);
    return [[name, String(found)]];
  });
  const list = Object.entries(pairsAt(config, "ListClaimMappings")).map(([claim, name]): [string, readonly string[]] => {
    const found = claimAt(payload, claim);
    return [name, (Array.isArray(found) ? found : found === undefined ? [] : [found]).map(String)];
  });
  return { value: Object.fromEntries(value), list: Object.fromEntries(list) };
}

/** `/a/b` names a claim within another, as in Consul. */
function claimAt(payload: JWTPayload, claim: string): unknown {
  if (!claim.startsWith("/")) return payload[claim];
  let found: unknown = payload;
  for (const part of claim.slice(1).split("/")) {
    const name = part.replaceAll("~1", "/").replaceAll("~0", "~");
    found = typeof found === "object" && found !== null && Object.hasOwn(found, name) ? (found as Readonly<Record<string, unknown>>)[name] : undefined;
  }
  return found;
}

/** One leeway for all three of Consul's settings: the largest. */
function leewayMs(config: Config): number {
  const given = ["ExpirationLeeway", "NotBeforeLeeway", "ClockSkewLeeway"].map((name) => {
    const value = config[name];
    if (typeof value === "string") return durationToMs(parseDuration(value));
    return typeof value === "number" ? value / 1e6 : 0;
  });
  return Math.max(...given) || DEFAULT_LEEWAY_MS;
}
