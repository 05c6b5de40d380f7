import { bool, duration, text, textMap, texts } from "./entry.ts";

/** Of clients that get their settings from the servers. */
export const AUTO_CONFIG = {
  enabled: bool("auto_config.enabled", "A client gets certificate, gossip key, access token and addresses of servers for a signed token (JWT).", {
    shown: "AutoConfig.Enabled",
  }),
  introToken: text("auto_config.intro_token", "That token. Also CONSUL_INTRO_TOKEN.", { shown: "AutoConfig.IntroToken", secret: true }),
  introTokenFile: text("auto_config.intro_token_file", "File with that token. Also CONSUL_INTRO_TOKEN_FILE.", { shown: "AutoConfig.IntroTokenFile" }),
  serverAddresses: texts("auto_config.server_addresses", "Servers to ask, each with a port where that is not 8300.", { shown: "AutoConfig.ServerAddresses" }),
};

const at = (name: string): string => `auto_config.authorization.static.${name}`;

/** Of servers that give them. The tokens are judged as those of an auth method of type `jwt`. */
export const AUTHORIZATION = {
  enabled: bool("auto_config.authorization.enabled", "A server gives settings to clients with `auto_config`."),
  claimAssertions: texts(
    at("claim_assertions"),
    `Filter expressions that must hold for a token, such as value.node == "\${node}", with the name of the agent.`,
  ),
};

/** Named as in the settings of auth methods. */
export const JWT_METHOD = {
  JWTValidationPubKeys: texts(at("jwt_validation_pub_keys"), "Public keys (PEM) that may have signed tokens. This, `jwks_url` or `oidc_discovery_url`."),
  JWKSURL: text(at("jwks_url"), "Where such keys are published."),
  JWKSCACert: text(at("jwks_ca_cert"), "Authority (PEM) to trust there."),
  OIDCDiscoveryURL: text(at("oidc_discovery_url"), "OpenID Connect provider that has signed tokens."),
  OIDCDiscoveryCACert: text(at("oidc_discovery_ca_cert"), "Authority (PEM) to trust there."),
  JWTSupportedAlgs: texts(at("jwt_supported_algs"), "Accepted signature algorithms. By default, all RSA, ECDSA and EdDSA algorithms."),
  BoundAudiences: texts(
    at("bound_audiences"),
    "Accepted audiences. If there are none, tokens that have an audience are rejected, except with `oidc_discovery_url`.",
  ),
  BoundIssuer: text(at("bound_issuer"), "The token must be of this issuer."),
  ClaimMappings: textMap(at("claim_mappings"), "Claims of the token, by their names as `value.NAME` in assertions."),
  ListClaimMappings: textMap(at("list_claim_mappings"), "The same for lists, as `list.NAME`."),
  expirationLeewayMs: duration(at("expiration_leeway"), "Lifetime of a token that has no `exp` claim; 150 seconds by default."),
  notBeforeLeewayMs: duration(at("not_before_leeway"), "How long before `exp` a token without `nbf` and `iat` is valid; 150 seconds by default."),
  clockSkewLeewayMs: duration(at("clock_skew_leeway"), "How much clocks may differ."),
};
