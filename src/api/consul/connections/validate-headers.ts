import type { IncomingMessage } from "node:http";

/** The characters that Go allows in a `Host` header. */
const HOST = /^[!$%&'()*+,\-.:;=[\]_~0-9A-Za-z]*$/;

export function isValidHostHeader(value: string): boolean {
  return HOST.test(value);
}

/**
 * Returns why Go's server would reject a request head that Node's parser accepted, or `undefined`
 * if it is valid.
 */
export function validateRequestHeaders({
  httpVersionMajor,
  httpVersionMinor,
  headers,
  rawHeaders,
}: IncomingMessage): string | undefined {
  if (httpVersionMajor !== 1) return "unsupported protocol version";
  if (headers.host === undefined)
    return httpVersionMinor === 0 ? undefined : "missing required Host header";
  let hosts = 0;
  for (let at = 0; at < rawHeaders.length; at += 2)
    if (rawHeaders[at]?.toLowerCase() === "host") hosts++;
  if (hosts > 1) return "too many Host headers";
  return isValidHostHeader(headers.host) ? undefined : "malformed Host header";
}
