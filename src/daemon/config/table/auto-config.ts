import {
  boolSetting,
  durationSetting,
  stringListSetting,
  stringMapSetting,
  stringSetting,
} from "./entry.ts";

/** Settings for client agents that fetch their configuration from the servers. */
export const AUTO_CONFIG_SETTINGS = {
  enabled: boolSetting(
    "auto_config.enabled",
    "Makes a client agent exchange a signed JWT for its certificate, gossip key, ACL token and server addresses.",
    {
      shown: "AutoConfig.Enabled",
    },
  ),
  introToken: stringSetting(
    "auto_config.intro_token",
    "The JWT to present to the servers. Can also be set with CONSUL_INTRO_TOKEN.",
    { shown: "AutoConfig.IntroToken", secret: true },
  ),
  introTokenFile: stringSetting(
    "auto_config.intro_token_file",
    "Path to a file that contains the JWT. Can also be set with CONSUL_INTRO_TOKEN_FILE.",
    { shown: "AutoConfig.IntroTokenFile" },
  ),
  serverAddresses: stringListSetting(
    "auto_config.server_addresses",
    "Addresses of the servers to request the configuration from. The port defaults to 8300.",
    { shown: "AutoConfig.ServerAddresses" },
  ),
};

const staticKey = (name: string): string => `auto_config.authorization.static.${name}`;

/**
 * Settings for servers that handle auto-config requests. JWTs are validated as by a `jwt` auth
 * method.
 */
/** A client may ask any server, so all of them should accept the same tokens. */
const COMPARED = { compared: "policy", comparedWith: "auto_config.authorization.enabled" } as const;

export const AUTO_CONFIG_AUTHORIZATION_SETTINGS = {
  enabled: boolSetting(
    "auto_config.authorization.enabled",
    "Allows this server to provide configuration to client agents that use `auto_config`.",
    { compared: "policy" },
  ),
  claimAssertions: stringListSetting(
    staticKey("claim_assertions"),
    `Filter expressions that the JWT must satisfy, such as value.node == "\${node}", where the variable is the agent's node name.`,
    COMPARED,
  ),
};

/**
 * Settings for validating auto-config JWTs. The property names match the configuration of a `jwt`
 * auth method.
 */
export const AUTO_CONFIG_JWT_SETTINGS = {
  JWTValidationPubKeys: stringListSetting(
    staticKey("jwt_validation_pub_keys"),
    "Public keys (PEM) for verifying JWT signatures. Set one of this, `jwks_url` or `oidc_discovery_url`.",
    COMPARED,
  ),
  JWKSURL: stringSetting(
    staticKey("jwks_url"),
    "URL of the JSON Web Key Set for verifying JWT signatures.",
    COMPARED,
  ),
  JWKSCACert: stringSetting(
    staticKey("jwks_ca_cert"),
    "CA certificate (PEM) to trust when connecting to `jwks_url`.",
    COMPARED,
  ),
  OIDCDiscoveryURL: stringSetting(
    staticKey("oidc_discovery_url"),
    "Discovery URL of the OpenID Connect provider that signs the JWTs.",
    COMPARED,
  ),
  OIDCDiscoveryCACert: stringSetting(
    staticKey("oidc_discovery_ca_cert"),
    "CA certificate (PEM) to trust when connecting to `oidc_discovery_url`.",
    COMPARED,
  ),
  JWTSupportedAlgs: stringListSetting(
    staticKey("jwt_supported_algs"),
    "Accepted signature algorithms. By default, all RSA, ECDSA and EdDSA algorithms.",
    COMPARED,
  ),
  BoundAudiences: stringListSetting(
    staticKey("bound_audiences"),
    "Accepted audiences. If there are none, tokens that have an audience are rejected, except with `oidc_discovery_url`.",
    COMPARED,
  ),
  BoundIssuer: stringSetting(
    staticKey("bound_issuer"),
    "Required issuer (`iss` claim) of the JWT.",
    COMPARED,
  ),
  ClaimMappings: stringMapSetting(
    staticKey("claim_mappings"),
    "Maps JWT claims to names that assertions can use as `value.NAME`.",
    COMPARED,
  ),
  ListClaimMappings: stringMapSetting(
    staticKey("list_claim_mappings"),
    "Maps list-valued JWT claims to names that assertions can use as `list.NAME`.",
    COMPARED,
  ),
  expirationLeewayMs: durationSetting(
    staticKey("expiration_leeway"),
    "Lifetime of a token that has no `exp` claim; 150 seconds by default.",
    COMPARED,
  ),
  notBeforeLeewayMs: durationSetting(
    staticKey("not_before_leeway"),
    "How long before `exp` a token without `nbf` and `iat` is valid; 150 seconds by default.",
    COMPARED,
  ),
  clockSkewLeewayMs: durationSetting(
    staticKey("clock_skew_leeway"),
    "Allowed clock skew when validating the JWT's timestamps.",
    COMPARED,
  ),
};
