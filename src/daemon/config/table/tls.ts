import { boolSetting, type SettingDefinition, stringSetting } from "./entry.ts";

export const TLS_SETTINGS = {
  certFile: stringSetting("cert_file", "Certificate file for HTTPS and for TLS between agents.", {
    reloads: true,
    shown: "CertFile",
  }),
  keyFile: stringSetting("key_file", "Private key file for `cert_file`.", {
    reloads: true,
    shown: "KeyFile",
    secret: true,
  }),
  caFile: stringSetting("ca_file", "PEM file of trusted CA certificates.", {
    reloads: true,
    shown: "CAFile",
  }),
  caPath: stringSetting("ca_path", "Directory of PEM files with trusted CA certificates.", {
    reloads: true,
    shown: "CAPath",
  }),
  verifyIncoming: boolSetting(
    "verify_incoming_rpc",
    "Requires incoming connections from other agents to use TLS with a certificate signed by a CA in `ca_file` or `ca_path`.",
    {
      reloads: true,
      shown: "VerifyIncomingRPC",
      compared: "access",
    },
  ),
  verifyOutgoing: boolSetting(
    "verify_outgoing",
    "Requires TLS for outgoing connections to other agents, and verifies their certificates against `ca_file` or `ca_path`.",
    {
      reloads: true,
      shown: "VerifyOutgoing",
      compared: "policy",
    },
  ),
  verifyServerHostname: boolSetting(
    "verify_server_hostname",
    "Servers must have a certificate for `server.DATACENTER.DOMAIN`. Implies `verify_outgoing`.",
    {
      reloads: true,
      shown: "VerifyServerHostname",
      compared: "policy",
    },
  ),
  autoEncrypt: boolSetting(
    "auto_encrypt.tls",
    "Makes a client agent request its certificate from the servers.",
    { shown: "AutoEncryptTLS" },
  ),
  givesCertificates: boolSetting(
    "auto_encrypt.allow_tls",
    "Allows this server to issue certificates to client agents that have none.",
    { reloads: true, shown: "AutoEncryptAllowTLS", compared: "policy" },
  ),
  preferOurCiphers: boolSetting(
    "tls_prefer_server_cipher_suites",
    "Prefers the server's cipher suite order to the client's.",
    { reloads: true, shown: "TLSPreferServerCipherSuites" },
  ),
  forChecks: boolSetting(
    "enable_agent_tls_for_checks",
    "Uses `ca_file`, `cert_file` and `key_file` for HTTPS and gRPC health checks.",
    { shown: "EnableAgentTLSForChecks" },
  ),
  serverName: stringSetting(
    "server_name",
    "Server name that health checks over TLS expect in certificates.",
    { shown: "ServerName" },
  ),
};

/** Defines the settings under `tls.<section>` that all interfaces have in common. */
function interfaceSettings(
  section: string,
  name: string,
  options: { readonly reloads: true; readonly effect?: "none" },
): SettingDefinition[] {
  const describeOverride = (key: string): string => `Overrides \`${key}\` for ${name} only.`;
  return [
    ...["ca_file", "ca_path", "cert_file", "key_file", "tls_min_version", "tls_cipher_suites"].map(
      (key) => stringSetting(`tls.${section}.${key}`, describeOverride(key), options),
    ),
    boolSetting(`tls.${section}.verify_incoming`, describeOverride("verify_incoming"), options),
  ];
}

/** Settings that are converted before they are stored in `TlsSettings`. */
export const RAW_TLS_SETTINGS: readonly SettingDefinition[] = [
  boolSetting(
    "verify_incoming",
    "Enables both `verify_incoming_https` and `verify_incoming_rpc`.",
    {
      reloads: true,
      shown: "VerifyIncoming",
    },
  ),
  stringSetting("tls_min_version", "Minimum TLS version: tls10, tls11, tls12 or tls13.", {
    default: "tls12",
    reloads: true,
    shown: "TLSMinVersion",
    compared: "policy",
  }),
  stringSetting(
    "tls_cipher_suites",
    "Comma-separated list of TLS 1.2 cipher suites, using Go's names.",
    {
      reloads: true,
    },
  ),
  boolSetting(
    "verify_incoming_https",
    "Requires HTTPS clients to present a certificate signed by a CA in `ca_file` or `ca_path`.",
    { reloads: true, shown: "VerifyIncomingHTTPS", compared: "policy" },
  ),
  ...interfaceSettings("https", "the HTTPS API", { reloads: true }),
  boolSetting(
    "tls.https.verify_outgoing",
    "Accepted for compatibility: the agent never calls its own API over HTTPS.",
    { effect: "none" },
  ),
  ...interfaceSettings("internal_rpc", "connections between agents", { reloads: true }),
  boolSetting("tls.internal_rpc.verify_outgoing", "Overrides `verify_outgoing`.", {
    reloads: true,
  }),
  boolSetting("tls.internal_rpc.verify_server_hostname", "Overrides `verify_server_hostname`.", {
    reloads: true,
  }),
  ...interfaceSettings("grpc", "gRPC", { reloads: true, effect: "none" }),
  boolSetting("tls.grpc.use_auto_cert", "Accepted for compatibility: there is no gRPC server.", {
    effect: "none",
  }),
];
