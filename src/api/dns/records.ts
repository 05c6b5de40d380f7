import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import { RECORD_TYPE } from "./codes.ts";

/** Maximum length of one string in a TXT record; longer text is split (RFC 1035 §3.3). */
const TXT_STRING_MAX_BYTES = 255;

/** The RDATA of a record. Names have no trailing dot. */
type RecordData =
  | { readonly kind: "bytes"; readonly bytes: Uint8Array }
  | { readonly kind: "name"; readonly target: string }
  | {
      readonly kind: "srv";
      readonly priority: number;
      readonly weight: number;
      readonly port: number;
      readonly target: string;
    }
  | {
      readonly kind: "soa";
      readonly server: string;
      readonly mailbox: string;
      readonly numbers: readonly [
        serial: number,
        refresh: number,
        retry: number,
        expire: number,
        minTtl: number,
      ];
    };

/** A resource record of class IN. */
export interface DnsRecord {
  /** The owner name. */
  readonly name: string;
  readonly type: number;
  /** In seconds. */
  readonly ttl: number;
  readonly data: RecordData;
}

/** Builds an A or AAAA record. Returns `undefined` if `ip` is invalid. */
export function buildAddressRecord(name: string, ip: string, ttl: number): DnsRecord | undefined {
  const bytes = parseUnmappedIp(ip);
  if (bytes === undefined) return undefined;
  return {
    name,
    type: bytes.length === 4 ? RECORD_TYPE.A : RECORD_TYPE.AAAA,
    ttl,
    data: { kind: "bytes", bytes },
  };
}

export function buildCnameRecord(name: string, target: string, ttl: number): DnsRecord {
  return { name, type: RECORD_TYPE.CNAME, ttl, data: { kind: "name", target } };
}

/** Builds a TXT record, splitting long text into multiple strings. */
export function buildTxtRecord(name: string, text: string, ttl: number): DnsRecord {
  const whole = Buffer.from(text);
  const chunks: Uint8Array[] = [];
  let at = 0;
  do {
    const chunk = whole.subarray(at, at + TXT_STRING_MAX_BYTES);
    chunks.push(Buffer.of(chunk.length), chunk);
    at += TXT_STRING_MAX_BYTES;
  } while (at < whole.length);
  return {
    name,
    type: RECORD_TYPE.TXT,
    ttl,
    data: { kind: "bytes", bytes: Buffer.concat(chunks) },
  };
}
