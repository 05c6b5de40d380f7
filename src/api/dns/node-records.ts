import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import type { CatalogNode } from "../../model/index.ts";
import { selectNodeAddress } from "./addresses.ts";
import { RECORD_TYPE } from "./codes.ts";
import { buildAddressRecord, buildCnameRecord, buildTxtRecord, type DnsRecord } from "./records.ts";
import type { CnameResolveContext, DnsLookupGenerator } from "./response-context.ts";

/** Metadata keys with this prefix produce a TXT record with only the value (RFC 1035 §3.3.14). */
const RAW_TXT_PREFIX = "rfc1035-";

/** Query types that accept an address record of either family. */
const ANY_FAMILY_TYPES: ReadonlySet<number> = new Set([
  RECORD_TYPE.SRV,
  RECORD_TYPE.ANY,
  RECORD_TYPE.NS,
  RECORD_TYPE.TXT,
]);

export interface NodeRecordOptions {
  /** Owner name of the records. */
  readonly name: string;
  /** The query type. */
  readonly type: number;
  readonly ttl: number;
}

/**
 * Returns a node's address record. If the address is a host name, returns a CNAME record and the
 * records of the CNAME target. Returns no records if the address family does not match the query.
 */
export function* buildNodeRecords(
  node: CatalogNode,
  { name, type, ttl }: NodeRecordOptions,
  context: CnameResolveContext,
): DnsLookupGenerator<readonly DnsRecord[]> {
  const address = selectNodeAddress(node, type, node.datacenter, context.identity);
  if (address !== "" && !(parseUnmappedIp(address) !== undefined)) {
    const target = stripTrailingDot(node.address);
    return [buildCnameRecord(name, target, ttl), ...(yield* context.follow(target))];
  }
  const record = buildAddressRecord(name, address, ttl);
  return record === undefined || !matchesQueryType(record, type) ? [] : [record];
}

/** Returns whether an address record matches the query type. */
export function matchesQueryType(record: DnsRecord, type: number): boolean {
  return record.type === type || ANY_FAMILY_TYPES.has(type);
}

/** Returns node metadata as `key=value` TXT records, escaped as in RFC 1464 §2. */
export function buildNodeMetaRecords(
  { meta }: CatalogNode,
  name: string,
  ttl: number,
): readonly DnsRecord[] {
  return Object.entries(meta ?? {}).map(([key, value]) =>
    buildTxtRecord(
      name,
      key.toLowerCase().startsWith(RAW_TXT_PREFIX) ? value : `${quotedKey(key)}=${quoted(value)}`,
      ttl,
    ),
  );
}

function quotedKey(key: string): string {
  const marked = (spaces: string): string => "` ".repeat(spaces.length);
  return quoted(key).replaceAll("=", "`=").replace(/^ +/, marked).replace(/ +$/, marked);
}

function quoted(text: string): string {
  return text.replaceAll("`", "``");
}

export function stripTrailingDot(name: string): string {
  return name.endsWith(".") ? name.slice(0, -1) : name;
}
