import { isIP } from "node:net";
import { parse } from "tldts";
import type { AcmeSettings } from "../../model/workload/index.ts";

const DNS_NAME = /^(?=.{1,253}$)((?!-)[a-z\d-]{1,63}(?<!-)(\.|$))+$/;

/** Reports whether the settings ask for a certificate for a host. */
export function isInScope(host: string, { domains }: AcmeSettings): boolean {
  return domains.length === 0 || domains.some((domain) => `.${host}`.endsWith(`.${domain}`));
}

/** Returns the domain that a host's certificates count toward, by the Public Suffix List. */
export function getRegisteredDomain(host: string): string {
  return parse(host, { allowPrivateDomains: true }).domain ?? host;
}

/** Returns why no order for a host can succeed, or `undefined` if one can. */
export function explainUnsupportedName(host: string, needsPublicName: boolean): string | undefined {
  const remedy = "Give the route a TLS secret, or exclude the host with acme.domains";
  if (host.startsWith("*")) return `HTTP-01 cannot validate a wildcard. ${remedy}`;
  if (isIP(host) !== 0 || !DNS_NAME.test(host)) return `This is not a valid DNS name. ${remedy}`;
  if (!needsPublicName) return undefined;
  const { isIcann, domain } = parse(host);
  const isPublic = isIcann === true && domain !== null && !/\.(arpa|onion)$/.test(host);
  return isPublic ? undefined : `Let's Encrypt certifies only public names. ${remedy}`;
}
