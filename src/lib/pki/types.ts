/** A certificate and its private key, both in PEM format. */
export interface CertificateKeyPair {
  readonly certificate: string;
  readonly key: string;
}
export type CertificateAuthority = CertificateKeyPair;

/**
 * A PKCS #10 signing request and its private key, both in PEM format. Only the request is sent to
 * the CA.
 */
export interface CertificateRequest {
  readonly request: string;
  readonly key: string;
}

export interface CertificateIssueRequest {
  /** The subject: the agent's identity, role and cluster. */
  readonly subject: {
    readonly commonName: string;
    readonly unit: string;
    readonly organization: string;
  };
  /** IP addresses and DNS names for the subject alternative names. */
  readonly addresses: readonly string[];
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly lifetimeMs: number;
}

/** The public information about a CA. */
export interface CaInfo {
  /** In PEM format. */
  readonly certificate: string;
  /** The Base64-encoded DER of the subject name and of the public key. */
  readonly subject: string;
  readonly publicKey: string;
}
