// This type has its own file to keep `lib/platform` out of the package's declarations.

/** The CAs that an HTTPS client trusts and its client certificate, in PEM format. */
export interface TlsClientOptions {
  /** Trusted CA certificates. If empty, the system CAs are used. */
  readonly authorities: readonly Uint8Array[];
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /** Name to verify the server certificate against, instead of the host in the address. */
  readonly serverName?: string;
  /** Disables verification of the server certificate. */
  readonly skipVerify?: boolean;
}
