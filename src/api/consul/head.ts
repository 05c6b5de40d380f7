import type { IncomingMessage } from "node:http";

/** What Go lets stand in a `Host` header. */
const HOST = /^[!$%&'()*+,\-.:;=[\]_~0-9A-Za-z]*$/;

export function isHost(value: string): boolean {
  return HOST.test(value);
}

/** Why Go's server refuses a head that Node's parser takes; `undefined`: it takes it too. */
export function headFault({ httpVersionMajor, httpVersionMinor, headers, rawHeaders }: IncomingMessage): string | undefined {
  if (httpVersionMajor !== 1) return "unsupported protocol version";
  if (headers.host === undefined) return httpVersionMinor === 0 ? undefined : "missing required Host header";
  let hosts = 0;
  for (let at = 0; at < rawHeaders.length; at += 2) if (rawHeaders[at]?.toLowerCase() === "host") hosts++;
  if (hosts > 1) return "too many Host headers";
  return isHost(headers.host) ? undefined : "malformed Host header";
}
