/** TLS client settings. Certificates and keys are in PEM format. */
export interface TlsIdentity {
  /** Trusted CA certificates. If empty, the system's CAs are used. */
  readonly authorities: readonly Uint8Array[];
  /** Client certificate and key, presented if the server requests one. */
  readonly own: { readonly cert: Uint8Array; readonly key: Uint8Array } | undefined;
  /** The name that the server's certificate must match. If empty, the dialed host name is used. */
  readonly serverName: string;
  /** Minimum TLS version. Defaults to TLS 1.0. */
  readonly minVersion?: "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";
}
