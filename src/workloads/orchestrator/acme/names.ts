import { isIP } from "node:net";
import { parse } from "tldts";
import { type Explanation, explain } from "../../../model/index.ts";
import type { AcmeSettings } from "../../../model/workload/index.ts";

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
export function explainUnsupportedName(
  host: string,
  needsPublicName: boolean,
): Explanation | undefined {
  if (host.startsWith("*")) return explain("acme-wildcard", { name: host });
  if (isIP(host) !== 0 || !DNS_NAME.test(host)) return explain("acme-invalid-name", { name: host });
  if (!needsPublicName) return undefined;
  const { isIcann, domain } = parse(host);
  const isPublic = isIcann === true && domain !== null && !/\.(arpa|onion)$/.test(host);
  return isPublic ? undefined : explain("acme-private-name", { name: host });
}
