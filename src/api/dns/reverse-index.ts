import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import type { CatalogNode, InstanceWithChecks } from "../../model/index.ts";
import { REVERSE_INDEX_ROWS_PER_STEP } from "./limits.ts";
import type { DnsIdentity } from "./settings.ts";

/**
 * Maps each reverse lookup name to the node with that IP address, or to a service if no node has
 * the address. If several nodes share an address, the first by node name wins. If several services
 * share an address, the first by node name and service ID wins.
 */
export type ReverseLookupIndex = ReadonlyMap<string, string>;

/** Builds the index, and yields after each bounded step. */
export function* buildReverseLookupIndex(
  nodes: readonly CatalogNode[],
  instances: readonly InstanceWithChecks[],
  { domain }: DnsIdentity,
): Generator<undefined, ReverseLookupIndex> {
  let rows = 0;
  const index = new Map<string, string>();
  const note = (address: string, target: string): void => {
    const name = toReverseLookupName(address);
    if (name !== undefined && !index.has(name)) index.set(name, target);
  };
  for (const { address, node, datacenter } of nodes) {
    if (++rows % REVERSE_INDEX_ROWS_PER_STEP === 0) yield;
    note(address, `${node}.node.${datacenter}.${domain}`);
  }
  const nodeAddresses = new Set(index.keys());
  const owners = new Map<string, string>();
  for (const { node, service } of instances) {
    if (++rows % REVERSE_INDEX_ROWS_PER_STEP === 0) yield;
    const name = toReverseLookupName(service.address);
    if (name === undefined || nodeAddresses.has(name)) continue;
    const owner = `${node.node}\0${service.id}`.toLowerCase();
    const first = owners.get(name);
    if (first !== undefined && first <= owner) continue;
    owners.set(name, owner);
    index.set(name, `${service.service}.service.${node.datacenter}.${domain}`);
  }
  return index;
}

/**
 * Returns the reverse lookup name of an IP address without the trailing dot, or `undefined` if the
 * address is invalid (RFC 1035 §3.5, RFC 3596 §2.5).
 */
function toReverseLookupName(ip: string): string | undefined {
  const bytes = parseUnmappedIp(ip);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return `${[...bytes].reverse().join(".")}.in-addr.arpa`;
  return `${[...bytes.toString("hex")].reverse().join(".")}.ip6.arpa`;
}
