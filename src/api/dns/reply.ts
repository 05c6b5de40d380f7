import { type DnsResponseCode, EDNS_CLIENT_SUBNET_OPTION, RCODE } from "./codes.ts";
import type { DnsQuestion, EdnsOptions, QueryHeader } from "./question.ts";
import type { DnsRecord } from "./records.ts";

/** A DNS response before encoding. */
export interface DnsReply {
  readonly head: QueryHeader;
  code: DnsResponseCode;
  authoritative: boolean;
  recursionAvailable: boolean;
  truncated: boolean;
  answers: readonly DnsRecord[];
  authorities: readonly DnsRecord[];
  additionals: readonly DnsRecord[];
  /** The OPT record, present only if the query had one. */
  edns: EdnsReply | undefined;
  /**
   * Whether the response is valid for all clients. If so, its client subnet scope is 0 (RFC 7871
   * §7.2.1).
   */
  isShareable: boolean;
  /** The number of instances or servers from which the records were drawn in random order. */
  shuffledCount: number;
}

export interface EdnsReply {
  readonly size: number;
  /** The encoded client subnet option, or empty if the client sent none. */
  readonly option: Uint8Array;
}

/** Creates an empty, non-authoritative reply. */
export function createEmptyReply(
  head: QueryHeader,
  code: DnsResponseCode = RCODE.noError,
): DnsReply {
  return {
    head,
    code,
    authoritative: false,
    recursionAvailable: false,
    truncated: false,
    answers: [],
    authorities: [],
    additionals: [],
    edns: undefined,
    isShareable: true,
    shuffledCount: 0,
  };
}

/**
 * Builds the OPT record. The record echoes the client's buffer size and subnet, and adds the subnet
 * scope of the response.
 */
export function buildEdnsReply(
  { edns }: Pick<DnsQuestion, "edns">,
  { code, isShareable }: Pick<DnsReply, "code" | "isShareable">,
): EdnsReply | undefined {
  if (edns === undefined) return undefined;
  const global = isShareable || (code !== RCODE.noError && code !== RCODE.formatError);
  return { size: edns.size, option: subnetOption(edns, global) };
}

/** Returns the size of the OPT record in the response to this query. */
export function getEdnsRecordSize({ edns }: Pick<DnsQuestion, "edns">): number {
  return edns === undefined ? 0 : OPT_RECORD_BYTES + subnetOption(edns, true).length;
}

/** Size of an OPT record without options: root name, type, class, TTL and length. */
export const OPT_RECORD_BYTES = 11;

function subnetOption({ subnet }: EdnsOptions, global: boolean): Uint8Array {
  if (subnet === undefined) return new Uint8Array(0);
  const { family, prefix, address } = subnet;
  const shown = Math.ceil(prefix / 8);
  const option = Buffer.alloc(8 + shown);
  option.writeUInt16BE(EDNS_CLIENT_SUBNET_OPTION, 0);
  option.writeUInt16BE(4 + shown, 2);
  option.writeUInt16BE(family, 4);
  option[6] = prefix;
  option[7] = global ? 0 : prefix;
  option.set(address.subarray(0, shown), 8);
  const spare = shown * 8 - prefix;
  if (spare > 0) option[option.length - 1] = (option[option.length - 1] ?? 0) & (0xff << spare);
  return option;
}
