import { createHash, X509Certificate } from "node:crypto";

/** The contents of a join token: the digest of the cluster's CA certificate and a secret. */
export interface JoinToken {
  /** Hex-encoded SHA-256 of the CA certificate. */
  readonly digest: string;
  readonly secret: string;
}

const DIGEST_DIGITS = 50;
const SECRET_DIGITS = 25;
const BASE = 36;

/** Returns the hex-encoded SHA-256 of a certificate in PEM or DER format. */
export function getCertificateDigest(certificate: string | Buffer): string {
  return createHash("sha256").update(new X509Certificate(certificate).raw).digest("hex");
}

/**
 * Formats a token as `SWMTKN-1-<digest>-<secret>`, with both parts in base 36, as in Swarm mode.
 */
export function formatJoinToken(certificate: string, secret: string): string {
  return `SWMTKN-1-${BigInt(`0x${getCertificateDigest(certificate)}`)
    .toString(BASE)
    .padStart(DIGEST_DIGITS, "0")}-${secret}`;
}

/** Parses a join token, ignoring surrounding whitespace. Returns `undefined` if it is malformed. */
export function parseJoinToken(text: string): JoinToken | undefined {
  const [, digits = "", secret = ""] =
    new RegExp(`^SWMTKN-1-([0-9a-z]{${DIGEST_DIGITS}})-([0-9a-z]{${SECRET_DIGITS}})$`).exec(
      text.trim(),
    ) ?? [];
  if (secret === "") return undefined;
  let digest = 0n;
  for (const digit of digits) digest = digest * BigInt(BASE) + BigInt(Number.parseInt(digit, BASE));
  return { digest: digest.toString(16).padStart(64, "0"), secret };
}
