import { bool, duration, text, textMap, texts } from "./entry.ts";

/** Settings for client agents that fetch their configuration from the servers. */
export const AUTO_CONFIG = {
  enabled: bool(
    "auto_config.enabled",
    "Makes a client agent exchange a signed JWT for its certificate, gossip key, ACL token and server addresses.",
    {
      shown: "AutoConfig.Enabled",
    },
  ),
  introToken: text(
    "auto_config.intro_token",
    "The JWT to present to the servers. Can also be set with CONSUL_INTRO_TOKEN.",
    { shown: "AutoConfig.IntroToken", secret: true },
  ),
  introTokenFile: text(
    "auto_config.intro_token_file",
    "Path to a file that contains the JWT. Can also be set with CONSUL_INTRO_TOKEN_FILE.",
    { shown: "AutoConfig.IntroTokenFile" },
  ),
  serverAddresses: texts(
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
export const AUTHORIZATION = {
  enabled: bool(
    "auto_config.authorization.enabled",
    "Allows this server to provide configuration to client agents that use `auto_config`.",
  ),
  claimAssertions: texts(
    staticKey("claim_assertions"),
    `Filter expressions that the JWT must satisfy, such as value.node == "\${node}", where the variable is the agent's node name.`,
  ),
};

/** The property names match the configuration of auth methods. */
export const JWT_METHOD = {
  JWTValidationPubKeys: texts(
    staticKey("jwt_validation_pub_keys"),
    "Public keys (PEM) for verifying JWT signatures. Set one of this, `jwks_url` or `oidc_discovery_url`.",
  ),
  JWKSURL: text(staticKey("jwks_url"), "URL of the JSON Web Key Set for verifying JWT signatures."),
  JWKSCACert: text(
    staticKey("jwks_ca_cert"),
    "CA certificate (PEM) to trust when connecting to `jwks_url`.",
  ),
  OIDCDiscoveryURL: text(
    staticKey("oidc_discovery_url"),
    "Discovery URL of the OpenID Connect provider that signs the JWTs.",
  ),
  OIDCDiscoveryCACert: text(
    staticKey("oidc_discovery_ca_cert"),
    "CA certificate (PEM) to trust when connecting to `oidc_discovery_url`.",
  ),
  JWTSupportedAlgs: texts(
    staticKey("jwt_supported_algs"),
    "Accepted signature algorithms. By default, all RSA, ECDSA and EdDSA algorithms.",
  ),
  BoundAudiences: texts(
    staticKey("bound_audiences"),
    "Accepted audiences. If there are none, tokens that have an audience are rejected, except with `oidc_discovery_url`.",
  ),
  BoundIssuer: text(staticKey("bound_issuer"), "Required issuer (`iss` claim) of the JWT."),
  ClaimMappings: textMap(
    staticKey("claim_mappings"),
    "Maps JWT claims to names that assertions can use as `value.NAME`.",
  ),
  ListClaimMappings: textMap(
    staticKey("list_claim_mappings"),
    "Maps list-valued JWT claims to names that assertions can use as `list.NAME`.",
  ),
  expirationLeewayMs: duration(
    staticKey("expiration_leeway"),
    "Lifetime of a token that has no `exp` claim; 150 seconds by default.",
  ),
  notBeforeLeewayMs: duration(
    staticKey("not_before_leeway"),
    "How long before `exp` a token without `nbf` and `iat` is valid; 150 seconds by default.",
  ),
  clockSkewLeewayMs: duration(
    staticKey("clock_skew_leeway"),
    "Allowed clock skew when validating the JWT's timestamps.",
  ),
};
