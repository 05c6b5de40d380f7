import { createHash, X509Certificate } from "node:crypto";

/** What a join token says: which authority the cluster has, and a secret of it. */
export interface JoinToken {
  /** SHA-256 of the authority's certificate, hex. */
  readonly digest: string;
  readonly secret: string;
}

const DIGEST_DIGITS = 50;
const SECRET_DIGITS = 25;
const BASE = 36;

/** SHA-256 of a certificate (PEM, or DER as TLS gives it), hex. */
export function digestOf(certificate: string | Buffer): string {
  return createHash("sha256").update(new X509Certificate(certificate).raw).digest("hex");
}

/** `SWMTKN-1-<digest>-<secret>`, both of base 36, as Swarm mode has it. */
export function formatJoinToken(certificate: string, secret: string): string {
  return `SWMTKN-1-${BigInt(`0x${digestOf(certificate)}`)
    .toString(BASE)
    .padStart(DIGEST_DIGITS, "0")}-${secret}`;
}

/** `undefined`: this is no join token. Blanks around it do not count. */
export function parseJoinToken(text: string): JoinToken | undefined {
  const [, digits = "", secret = ""] = new RegExp(`^SWMTKN-1-([0-9a-z]{${DIGEST_DIGITS}})-([0-9a-z]{${SECRET_DIGITS}})$`).exec(text.trim()) ?? [];
  if (secret === "") return undefined;
  let digest = 0n;
  for (const digit of digits) digest = digest * BigInt(BASE) + BigInt(Number.parseInt(digit, BASE));
  return { digest: digest.toString(16).padStart(64, "0"), secret };
}
