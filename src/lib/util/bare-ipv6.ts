/**
 * `host:port` or a host with the brackets that an IPv6 address needs in a URL (RFC 3986, section 3.2.2). Programs that join host and port leave them out, and
 * Go's client takes what follows the last colon for the port.
 */
export function bracketed(authority: string): string {
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(authority) ?? [];
  if (isIPv6(host)) return `[${host}]:${port}`;
  return isIPv6(authority) ? `[${authority}]` : authority;
}

function isIPv6(host: string): boolean {
  return URL.canParse(`http://[${host}]/`);
}

/** The same for a whole URL. */
export function withBrackets(url: string): string {
  return url.replace(
    /^([a-z][a-z0-9+.-]*:\/\/(?:[^/?#@]*@)?)([0-9a-f:.]+)(?=[/?#]|$)/i,
    (_, before: string, authority: string) => before + bracketed(authority),
  );
}
