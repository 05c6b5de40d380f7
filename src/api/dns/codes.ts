/** Types of records and questions. RFC 1035 §3.2.2, RFC 3596, RFC 2782, RFC 6891. */
export const RECORD_TYPE = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  AXFR: 252,
  ANY: 255,
} as const;

/** Response codes (RFC 1035 §4.1.1). */
export const RCODE = {
  noError: 0,
  formatError: 1,
  serverFailure: 2,
  nameError: 3,
  notImplemented: 4,
  refused: 5,
} as const;
export type DnsResponseCode = (typeof RCODE)[keyof typeof RCODE];

export const DNS_OPCODE = { query: 0, notify: 4 } as const;

/** The Internet class, used for all records in responses. */
export const DNS_CLASS_IN = 1;

/** The EDNS Client Subnet option (RFC 7871). */
export const EDNS_CLIENT_SUBNET_OPTION = 8;
