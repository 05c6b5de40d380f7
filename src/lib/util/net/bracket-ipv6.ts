/**
 * Adds the brackets that an IPv6 address needs in a URL (RFC 3986, section 3.2.2) to a host or
 * `host:port`. Clients often omit them, and Go then treats the text after the last colon as the
 * port.
 */
export function bracketIpv6Host(hostPort: string): string {
  if (hostPort.indexOf(":") === hostPort.lastIndexOf(":")) return hostPort;
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(hostPort) ?? [];
  if (isIPv6(host)) return `[${host}]:${port}`;
  return isIPv6(hostPort) ? `[${hostPort}]` : hostPort;
}

function isIPv6(host: string): boolean {
  return URL.canParse(`http://[${host}]/`);
}

/** Adds missing brackets around the IPv6 host of a URL. */
export function bracketIpv6Url(url: string): string {
  return url.replace(
    /^([a-z][a-z0-9+.-]*:\/\/(?:[^/?#@]*@)?)([0-9a-f:.]+)(?=[/?#]|$)/i,
    (_, before: string, hostPort: string) => before + bracketIpv6Host(hostPort),
  );
}
