// Finds the owner of the address in a reverse lookup name.
import { formatIpBytes, parseUnmappedIp } from "../../lib/util/net/ip.ts";
import { compareStrings } from "../../lib/util/sort-steps.ts";
import type { CatalogNode, InstanceWithChecks } from "../../model/index.ts";

/**
 * Returns the address of a lowercase name such as `4.3.2.1.in-addr.arpa`, or `undefined` if the
 * name stands for none (RFC 1035 §3.5, RFC 3596 §2.5).
 */
export function parseReverseName(name: string): string | undefined {
  const labels = name.split(".").slice(0, -2).reverse();
  const isIpv6 = name.endsWith(".ip6.arpa");
  const address = isIpv6 ? formatIpBytes(Buffer.from(labels.join(""), "hex")) : labels.join(".");
  return address !== undefined && toReverseName(address) === name ? address : undefined;
}

/** Returns the DNS name of the first node with the address of a reverse name. */
export function findNodeOwner(
  name: string,
  nodes: readonly CatalogNode[],
  domain: string,
): string | undefined {
  const owner = nodes.find(({ address }) => toReverseName(address) === name);
  return owner && `${owner.node}.node.${owner.datacenter}.${domain}`;
}

/** Returns the DNS name of the service whose instance has the address, the first by node and ID. */
export function findServiceOwner(
  name: string,
  instances: readonly InstanceWithChecks[],
  domain: string,
): string | undefined {
  const getRank = ({ node, service }: InstanceWithChecks): string =>
    `${node.node}\0${service.id}`.toLowerCase();
  const [owner] = instances
    .filter(({ service }) => toReverseName(service.address) === name)
    .sort((a, b) => compareStrings(getRank(a), getRank(b)));
  return owner && `${owner.service.service}.service.${owner.node.datacenter}.${domain}`;
}

function toReverseName(ip: string): string | undefined {
  const bytes = parseUnmappedIp(ip);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return `${[...bytes].reverse().join(".")}.in-addr.arpa`;
  return `${[...bytes.toString("hex")].reverse().join(".")}.ip6.arpa`;
}
