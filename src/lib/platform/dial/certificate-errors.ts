import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity, type TLSSocket } from "node:tls";
import { getErrorMessage, getSystemErrorCode } from "../../util/errors.ts";
import { describeHandshakeError, UNKNOWN_CA_MESSAGE } from "./go-errors.ts";

/**
 * Returns the first error that Go would report for the peer's certificate, or `undefined` if it is
 * valid.
 */
export function checkPeerCertificate(socket: TLSSocket, name: string): string | undefined {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return UNKNOWN_CA_MESSAGE;
  if (
    checkValidityPeriod(leaf) === undefined &&
    checkServerIdentity(name, leaf.toLegacyObject()) !== undefined
  )
    return describeNameMismatch(leaf.subjectAltName ?? "", leaf.subject, name);
  return checkCertificateTrust(socket, leaf);
}

/** Like `checkPeerCertificate`, but does not verify the host name. */
export function checkCertificateTrust(
  socket: TLSSocket,
  leaf: X509Certificate,
): string | undefined {
  const validityError = checkValidityPeriod(leaf);
  if (validityError !== undefined || socket.authorized) return validityError;
  const { authorizationError } = socket;
  return describeHandshakeError(
    Object.assign(new Error(getErrorMessage(authorizationError)), {
      code: String(getSystemErrorCode(authorizationError) || authorizationError),
    }),
  );
}

function checkValidityPeriod({ validFrom, validTo }: X509Certificate): string | undefined {
  const now = Date.now();
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  if (now >= from && now <= to) return undefined;
  return `x509: certificate has expired or is not yet valid: current time ${formatTimestamp(now)} is ${now < from ? `before ${formatTimestamp(from)}` : `after ${formatTimestamp(to)}`}`;
}

function describeNameMismatch(alternatives: string, subject: string, name: string): string {
  const namesOfType = (kind: string): readonly string[] =>
    alternatives
      .split(", ")
      .filter((one) => one.startsWith(kind))
      .map((one) => one.slice(kind.length));
  const addresses = namesOfType("IP Address:");
  if (isIP(name) !== 0 && addresses.length === 0)
    return `x509: cannot validate certificate for ${name} because it doesn't contain any IP SANs`;
  const common = alternatives === "" ? /^CN=(.*)$/m.exec(subject)?.[1] : undefined;
  const valid =
    isIP(name) !== 0 ? addresses : common === undefined ? namesOfType("DNS:") : [common];
  return valid.length === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${name}`
    : `x509: certificate is valid for ${valid.join(", ")}, not ${name}`;
}

/** Formats a time as RFC 3339 in UTC, with second precision. */
function formatTimestamp(at: number): string {
  return new Date(at).toISOString().replace(/\.\d+Z$/, "Z");
}
