import type { JWTPayload, ProtectedHeaderParameters } from "jose";
import type { Clock, OutboundHttpClient } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  createMapFilterType,
  createStructFilterType,
  filterField,
  stringFilterType,
  stringListFilterType,
} from "../../model/filter/index.ts";
import { type MappedClaims, mapClaims, validateClaims } from "./jwt-claims.ts";
import { decodeJwtSettings, JWT_SETTING_NAMES, SUPPORTED_ALGORITHMS } from "./jwt-settings.ts";
import { JwtKeySetCache, type KeySet } from "./key-sets.ts";
import { type AuthMethod, createLoginDeniedError } from "./method.ts";
import { createInvalidAuthConfigError } from "./settings.ts";

/** Creates the `jwt` auth method. The jose library is loaded on the first login. */
export function createJwtMethod(
  clock: Pick<Clock, "wall">,
  web: OutboundHttpClient | undefined,
): AuthMethod<MappedClaims> {
  const keySets = new JwtKeySetCache(clock, web);
  return {
    settingNames: JWT_SETTING_NAMES,
    findWarning(config) {
      const { BoundAudiences, OIDCDiscoveryURL } = decodeJwtSettings(config);
      return BoundAudiences.length === 0 && OIDCDiscoveryURL === ""
        ? "tokens that have an audience (aud) are rejected until BoundAudiences is set"
        : undefined;
    },
    kind: createStructFilterType({
      value: filterField(({ value }: MappedClaims) => value, createMapFilterType(stringFilterType)),
      list: filterField(
        ({ list }: MappedClaims) => list,
        createMapFilterType(stringListFilterType),
      ),
    }),
    async check(config, { offline }) {
      const settings = decodeJwtSettings(config);
      try {
        if (!offline) await keySets.refresh(settings);
      } catch (error) {
        throw error instanceof KvorumError
          ? createInvalidAuthConfigError(error.message, error)
          : error;
      }
    },
    async authenticate(config, token) {
      const settings = decodeJwtSettings(config);
      const { header, payload } = await decodeToken(token);
      const algorithms =
        settings.JWTSupportedAlgs.length > 0 ? settings.JWTSupportedAlgs : SUPPORTED_ALGORITHMS;
      if (!algorithms.includes(header.alg ?? ""))
        throw createLoginDeniedError(
          `the token must be signed with one of ${algorithms.join(", ")}`,
        );

      let keySet = await keySets.get(settings);
      if (!(await isSignedBy(keySet, token, header.kid))) {
        const cached = keySet;
        keySet = await keySets.refresh(settings);
        const mayHaveNewKeys = keySet !== cached && settings.JWTValidationPubKeys.length === 0;
        if (!mayHaveNewKeys || !(await isSignedBy(keySet, token, header.kid)))
          throw createLoginDeniedError("no known key verifies the token's signature");
      }
      validateClaims(payload, settings, clock.wall(), keySet.issuer);
      return mapClaims(payload, settings);
    },
    variables: (config) =>
      Object.values(decodeJwtSettings(config).ClaimMappings).map((name) => `value.${name}`),
    valuesOf: ({ value }) =>
      Object.fromEntries(Object.entries(value).map(([name, claim]) => [`value.${name}`, claim])),
  };
}

async function decodeToken(
  token: string,
): Promise<{ header: ProtectedHeaderParameters; payload: JWTPayload }> {
  const { decodeJwt, decodeProtectedHeader, errors } = await import("jose");
  try {
    return { header: decodeProtectedHeader(token), payload: decodeJwt(token) };
  } catch (error) {
    throw error instanceof errors.JOSEError || error instanceof TypeError
      ? createLoginDeniedError("the bearer token is not a valid JWT", error)
      : error;
  }
}

async function isSignedBy(
  { keys }: KeySet,
  token: string,
  keyId: string | undefined,
): Promise<boolean> {
  const { compactVerify } = await import("jose");
  const candidates = keys.filter(
    ({ id }) => id === undefined || keyId === undefined || id === keyId,
  );
  // `compactVerify` also rejects if the key type does not match the token's algorithm, so that
  // needs no separate check.
  const attempts = await Promise.allSettled(candidates.map(({ key }) => compactVerify(token, key)));
  return attempts.some(({ status }) => status === "fulfilled");
}
