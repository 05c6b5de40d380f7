/** Whom a program asked by TLS is believed by, and what is shown to it. In PEM. */
export interface TlsIdentity {
  /** Authorities; those of the system when there are none. */
  readonly authorities: readonly Uint8Array[];
  /** Certificate and its key, for those who ask for one. */
  readonly own: { readonly cert: Uint8Array; readonly key: Uint8Array } | undefined;
  /** The name that the other's certificate must have; empty: the one it is asked by. */
  readonly serverName: string;
  /** The oldest version of TLS that will do; from 1.0 on when not given. */
  readonly minVersion?: "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";
}
