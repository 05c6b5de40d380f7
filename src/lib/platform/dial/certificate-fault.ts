import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { checkServerIdentity, type TLSSocket } from "node:tls";
import { messageOf } from "../../util/errors.ts";
import { codeOf, handshakeFault, UNKNOWN_AUTHORITY } from "./go-faults.ts";

/** What Go finds wrong with the other end's certificate first; `undefined`: nothing. */
export function certificateFault(socket: TLSSocket, name: string): string | undefined {
  const leaf = socket.getPeerX509Certificate();
  if (leaf === undefined) return UNKNOWN_AUTHORITY;
  if (timeFault(leaf) === undefined && checkServerIdentity(name, leaf.toLegacyObject()) !== undefined)
    return nameFault(leaf.subjectAltName ?? "", leaf.subject, name);
  return trustFault(socket, leaf);
}

/** The same, whatever the name in it. */
export function trustFault(socket: TLSSocket, leaf: X509Certificate): string | undefined {
  const outOfTime = timeFault(leaf);
  if (outOfTime !== undefined || socket.authorized) return outOfTime;
  const { authorizationError } = socket;
  return handshakeFault(Object.assign(new Error(messageOf(authorizationError)), { code: String(codeOf(authorizationError) || authorizationError) }));
}

function timeFault({ validFrom, validTo }: X509Certificate): string | undefined {
  const now = Date.now();
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  if (now >= from && now <= to) return undefined;
  return `x509: certificate has expired or is not yet valid: current time ${second(now)} is ${now < from ? `before ${second(from)}` : `after ${second(to)}`}`;
}

function nameFault(alternatives: string, subject: string, name: string): string {
  const of = (kind: string): readonly string[] =>
    alternatives
      .split(", ")
      .filter((one) => one.startsWith(kind))
      .map((one) => one.slice(kind.length));
  const addresses = of("IP Address:");
  if (isIP(name) !== 0 && addresses.length === 0) return `x509: cannot validate certificate for ${name} because it doesn't contain any IP SANs`;
  const common = alternatives === "" ? /^CN=(.*)$/m.exec(subject)?.[1] : undefined;
  const valid = isIP(name) !== 0 ? addresses : common === undefined ? of("DNS:") : [common];
  return valid.length === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${name}`
    : `x509: certificate is valid for ${valid.join(", ")}, not ${name}`;
}

/** A time to the second, in UTC. RFC 3339. */
function second(at: number): string {
  return new Date(at).toISOString().replace(/\.\d+Z$/, "Z");
}
