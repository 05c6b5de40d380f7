import type { CatalogLookup, LookupResult } from "./lookups.ts";
import type { DnsRecord } from "./records.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";

/**
 * A generator that builds a response. It yields lookups one at a time and is resumed with each
 * result, synchronously or asynchronously.
 */
export type DnsLookupGenerator<T> = Generator<CatalogLookup, T, LookupResult>;

/** Inputs, other than the question, that are needed to build a response. */
export interface DnsResponseContext {
  readonly identity: DnsIdentity;
  readonly settings: DnsSettings;
  readonly transport: "udp" | "tcp";
  /** IP address of the client. */
  readonly clientIp: string;
  /** Unix time in seconds, used as the SOA serial number. */
  readonly nowS: number;
  /** A large random integer that selects both the first instance and the cached variant. */
  readonly chance: number;
  /** Returns a uniformly random integer in [0, below). */
  readonly randomInt: (below: number) => number;
}

/** An `DnsResponseContext` that can also follow CNAMEs. */
export interface CnameResolveContext extends DnsResponseContext {
  /** Resolves a CNAME target: locally if it is in our domain, otherwise through the recursors. */
  readonly follow: (name: string) => DnsLookupGenerator<readonly DnsRecord[]>;
}
