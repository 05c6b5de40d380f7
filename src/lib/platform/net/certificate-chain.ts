import { X509Certificate } from "node:crypto";

export function splitCertificates(bundle: string): readonly string[] {
  return bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

/**
 * Returns the reason for which a peer with these CAs would refuse a PEM chain, ignoring dates. It
 * serves diagnostics only: it omits checks of a handshake, such as those of constraints.
 */
export function findCertificateFault(
  chain: string,
  cas: string,
  requiredName: string | undefined,
): "issuer" | "name" | undefined {
  const [leaf, ...intermediates] = splitCertificates(chain).map((pem) => new X509Certificate(pem));
  const trusted = splitCertificates(cas).map((pem) => new X509Certificate(pem));
  if (leaf === undefined || trusted.length === 0) return undefined;
  const path = new Set([leaf]);
  for (const subject of path)
    for (const issuer of [...intermediates, ...trusted]) {
      const isIssuer = subject.checkIssued(issuer) && subject.verify(issuer.publicKey);
      if (isIssuer || subject.raw.equals(issuer.raw)) path.add(issuer);
    }
  if (!trusted.some((ca) => path.has(ca))) return "issuer";
  return requiredName !== undefined && !leaf.checkHost(requiredName) ? "name" : undefined;
}
