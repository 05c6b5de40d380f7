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

/** This object is shared, because secure contexts are cached by identity. */
const SYSTEM_TRUST: TlsIdentity = {
  authorities: [],
  own: undefined,
  serverName: "",
  minVersion: "TLSv1.2",
};

/** Returns settings that trust the CAs in `pem`, or the system's CAs if it is empty. */
export function getOutboundIdentity(pem = ""): TlsIdentity {
  return pem === "" ? SYSTEM_TRUST : { ...SYSTEM_TRUST, authorities: [Buffer.from(pem)] };
}
