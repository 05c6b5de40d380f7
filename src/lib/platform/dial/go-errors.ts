import type { Socket } from "node:net";
import { getErrorMessage, getSystemErrorCode } from "../../util/errors.ts";
import { formatAddress } from "./address.ts";
import { LookupError } from "./names/lookup-error.ts";

const SYSCALL_MESSAGES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connect: connection refused",
  EHOSTUNREACH: "connect: no route to host",
  ENETUNREACH: "connect: network is unreachable",
  EACCES: "connect: permission denied",
  EADDRNOTAVAIL: "connect: cannot assign requested address",
  ECONNRESET: "connect: connection reset by peer",
  ETIMEDOUT: "i/o timeout",
};

export const UNKNOWN_CA_MESSAGE = "x509: certificate signed by unknown authority";
const TLS_MESSAGES: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_CA_MESSAGE,
  // The issuer has a trusted CA's name but a different key.
  CERT_SIGNATURE_FAILURE: UNKNOWN_CA_MESSAGE,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_CA_MESSAGE,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_CA_MESSAGE,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_CA_MESSAGE,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_CA_MESSAGE,
  CERT_HAS_EXPIRED: "x509: certificate has expired or is not yet valid",
  CERT_NOT_YET_VALID: "x509: certificate has expired or is not yet valid",
};

/** Go's messages for TLS alerts, by alert number (RFC 8446 §6). */
const ALERTS: Readonly<Record<string, string>> = {
  10: "unexpected message",
  20: "bad record MAC",
  21: "decryption failed",
  22: "record overflow",
  40: "handshake failure",
  42: "bad certificate",
  43: "unsupported certificate",
  44: "revoked certificate",
  45: "expired certificate",
  46: "unknown certificate",
  47: "illegal parameter",
  48: "unknown certificate authority",
  49: "access denied",
  50: "error decoding message",
  51: "error decrypting message",
  70: "protocol version not supported",
  71: "insufficient security level",
  80: "internal error",
  86: "inappropriate fallback",
  90: "user canceled",
  109: "missing extension",
  110: "unsupported extension",
  112: "unrecognized name",
  113: "bad certificate status response",
  115: "unknown PSK identity",
  116: "certificate required",
  120: "no application protocol",
};

/**
 * Returns Go's message for a failed connection to `address`. Scripts and operators search health
 * check output for this text.
 */
export function describeDialError(error: unknown, address: string, network = "tcp"): string {
  const lookupError = findLookupError(error);
  if (lookupError !== undefined) return `dial ${network}: ${lookupError.message}`;
  const cause = getRootCause(error);
  const code = getSystemErrorCode(cause);
  if (code === "ENOENT") return `dial ${network} ${address}: connect: no such file or directory`;
  const goMessage = SYSCALL_MESSAGES[code];
  return goMessage === undefined
    ? `dial ${network} ${address}: ${getErrorMessage(cause)}`
    : `dial ${network} ${getDialedAddress(cause, address)}: ${goMessage}`;
}

/** Returns Go's message for a common TLS handshake error, or `undefined` for any other error. */
export function describeTlsError(error: unknown): string | undefined {
  const cause = getRootCause(error);
  const message = getErrorMessage(cause);
  if (message.includes("wrong version number"))
    return "tls: first record does not look like a TLS handshake";
  const alert = /SSL alert number (\d+)/.exec(message)?.[1];
  return alert === undefined
    ? TLS_MESSAGES[getSystemErrorCode(cause)]
    : `remote error: tls: ${ALERTS[alert] ?? `alert(${alert})`}`;
}

/** The local and remote endpoints of a connection. */
export type SocketEndpoints = {
  readonly [K in "localAddress" | "localPort" | "remoteAddress" | "remotePort"]: Socket[K];
};

/**
 * Describes a handshake error with Go's message if there is one, and Node's otherwise. `endpoints`
 * identifies the connection.
 */
export function describeHandshakeError(error: unknown, endpoints?: SocketEndpoints): string {
  const known = describeTlsError(error);
  if (known !== undefined) return known;
  const cause = getRootCause(error);
  if (getSystemErrorCode(cause) !== "ECONNRESET") return getErrorMessage(cause);
  // The peer closed the connection during the handshake.
  if (!getErrorMessage(cause).startsWith("read ")) return "EOF";
  const ends =
    endpoints === undefined
      ? ""
      : ` tcp ${formatAddress(endpoints.localAddress, endpoints.localPort)}->${formatAddress(endpoints.remoteAddress, endpoints.remotePort)}`;
  return `read${ends}: read: connection reset by peer`;
}

function findLookupError(error: unknown): LookupError | undefined {
  if (error instanceof LookupError) return error;
  return error instanceof Error && error.cause !== undefined
    ? findLookupError(error.cause)
    : undefined;
}

/** Returns the root cause of an error. For an `AggregateError`, follows the first error. */
export function getRootCause(error: unknown): unknown {
  if (error instanceof AggregateError && error.errors.length > 0)
    return getRootCause(error.errors[0]);
  return error instanceof Error && error.cause !== undefined ? getRootCause(error.cause) : error;
}

/** Returns the resolved `ip:port` recorded in the error, or `address` if there is none. */
function getDialedAddress(error: unknown, address: string): string {
  if (typeof error !== "object" || error === null) return address;
  const host: unknown = Reflect.get(error, "address");
  const port: unknown = Reflect.get(error, "port");
  if (typeof host !== "string" || typeof port !== "number") return address;
  return formatAddress(host, port);
}
