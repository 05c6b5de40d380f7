/** A certificate and its private key, both as PEM. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}
export type Authority = Issued;

/** What is sent to an authority to be signed (PKCS #10), and the private key, which stays. Both as PEM. */
export interface CertificateRequest {
  readonly request: string;
  readonly key: string;
}

export interface IssueRequest {
  /** Parts of the subject: who it is, as what, in which cluster. */
  readonly subject: { readonly commonName: string; readonly unit: string; readonly organization: string };
  /** IP addresses and DNS names that it answers for. */
  readonly addresses: readonly string[];
  /** Milliseconds since 1970. */
  readonly now: number;
  readonly lifeMs: number;
}

/** What anybody may know of an authority. */
export interface AuthorityFacts {
  /** As PEM. */
  readonly certificate: string;
  /** Base 64 of its name and of its public key, each as DER. */
  readonly subject: string;
  readonly publicKey: string;
}
