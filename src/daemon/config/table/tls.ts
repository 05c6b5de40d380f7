import { bool, type SettingEntry, text } from "./entry.ts";

export const TLS = {
  certFile: text("cert_file", "Certificate of HTTPS, and of TLS between agents.", { reloads: true, shown: "CertFile" }),
  keyFile: text("key_file", "Key of `cert_file`.", { reloads: true, shown: "KeyFile", secret: true }),
  caFile: text("ca_file", "Certificate authorities to trust: a file in PEM form.", { reloads: true, shown: "CAFile" }),
  caPath: text("ca_path", "Certificate authorities to trust: a folder of such files.", { reloads: true, shown: "CAPath" }),
  verifyIncoming: bool("verify_incoming_rpc", "Other agents must use TLS and show certificates of `ca_file` or `ca_path`.", {
    reloads: true,
    shown: "VerifyIncomingRPC",
  }),
  verifyOutgoing: bool("verify_outgoing", "Other agents are called by TLS alone, and must show certificates of `ca_file` or `ca_path`.", {
    reloads: true,
    shown: "VerifyOutgoing",
  }),
  verifyServerHostname: bool("verify_server_hostname", "Servers must have a certificate for `server.DATACENTER.DOMAIN`. Implies `verify_outgoing`.", {
    reloads: true,
    shown: "VerifyServerHostname",
  }),
  autoEncrypt: bool("auto_encrypt.tls", "A client gets its certificate from the servers.", { shown: "AutoEncryptTLS" }),
  givesCertificates: bool("auto_encrypt.allow_tls", "A server gives certificates to clients that have none.", { reloads: true, shown: "AutoEncryptAllowTLS" }),
  preferOurCiphers: bool("tls_prefer_server_cipher_suites", "The server chooses the cipher.", { reloads: true, shown: "TLSPreferServerCipherSuites" }),
  forChecks: bool("enable_agent_tls_for_checks", "Checks by HTTPS and gRPC use `ca_file`, `cert_file` and `key_file`.", { shown: "EnableAgentTLSForChecks" }),
  serverName: text("server_name", "Name that checks by TLS expect in certificates.", { shown: "ServerName" }),
};

/** Returns the settings that `tls.<section>` accepts for every interface. */
function interfaceSettings(section: string, name: string, options: { readonly reloads: true; readonly effect?: "none" }): SettingEntry[] {
  const about = (key: string): string => `Overrides \`${key}\` for ${name} only.`;
  return [
    ...["ca_file", "ca_path", "cert_file", "key_file", "tls_min_version", "tls_cipher_suites"].map((key) => text(`tls.${section}.${key}`, about(key), options)),
    bool(`tls.${section}.verify_incoming`, about("verify_incoming"), options),
  ];
}

/** Those that become something else: `TlsSettings`. */
export const TLS_OTHERS: readonly SettingEntry[] = [
  bool("verify_incoming", "`verify_incoming_https` and `verify_incoming_rpc` in one.", { reloads: true, shown: "VerifyIncoming" }),
  text("tls_min_version", "Oldest version of TLS that is spoken: tls10, tls11, tls12 or tls13.", {
    default: "tls12",
    reloads: true,
    shown: "TLSMinVersion",
  }),
  text("tls_cipher_suites", "Ciphers of TLS 1.2, commas between, in Go's names.", { reloads: true }),
  bool("verify_incoming_https", "HTTPS clients must show certificates of `ca_file` or `ca_path`.", { reloads: true, shown: "VerifyIncomingHTTPS" }),
  ...interfaceSettings("https", "the HTTPS API", { reloads: true }),
  bool("tls.https.verify_outgoing", "Accepted for compatibility: the agent never calls its own API over HTTPS.", { effect: "none" }),
  ...interfaceSettings("internal_rpc", "connections between agents", { reloads: true }),
  bool("tls.internal_rpc.verify_outgoing", "Overrides `verify_outgoing`.", { reloads: true }),
  bool("tls.internal_rpc.verify_server_hostname", "Overrides `verify_server_hostname`.", { reloads: true }),
  ...interfaceSettings("grpc", "gRPC", { reloads: true, effect: "none" }),
  bool("tls.grpc.use_auto_cert", "Accepted for compatibility: there is no gRPC server.", { effect: "none" }),
];
