import type { CatalogNode, InstanceWithChecks, PreparedQueryResult } from "../../model/index.ts";
import type { DnsRecord } from "./records.ts";

/** A request for data needed to build a response. Names are lowercase. */
export type CatalogLookup =
  | { readonly kind: "node"; readonly node: string; readonly datacenter: string }
  | {
      readonly kind: "instances";
      readonly service: string;
      readonly tag: string;
      readonly connect: boolean;
      readonly datacenter: string;
    }
  | {
      readonly kind: "query";
      readonly query: string;
      readonly datacenter: string;
      readonly clientIp: string;
    }
  /** Finds the owner of the address in a reverse name such as `4.3.2.1.in-addr.arpa`. */
  | { readonly kind: "reverse"; readonly name: string }
  /**
   * Resolves an external name through the recursors. Yields no records if no recursor is configured
   * or no recursor can resolve the name.
   */
  | { readonly kind: "elsewhere"; readonly name: string };

/** The result of a lookup. `failed` produces SERVFAIL, and the client retries. */
export type LookupResult =
  | { readonly kind: "node"; readonly node: CatalogNode | undefined }
  | { readonly kind: "instances"; readonly instances: readonly InstanceWithChecks[] }
  /**
   * `needsShuffle` is true if the caller must shuffle the instances, and false if they are already
   * in response order.
   */
  | {
      readonly kind: "query";
      readonly found: PreparedQueryResult | undefined;
      readonly needsShuffle: boolean;
    }
  | { readonly kind: "reverse"; readonly target: string | undefined }
  | { readonly kind: "elsewhere"; readonly records: readonly DnsRecord[] }
  | { readonly kind: "failed" };

export const FAILED_LOOKUP: LookupResult = { kind: "failed" };

/** A lookup of one name in the catalog. */
export type NamedLookup = Extract<CatalogLookup, { kind: "node" | "instances" | "query" }>;

export function countRows(result: LookupResult): number {
  switch (result.kind) {
    case "instances":
      return result.instances.length;
    case "query":
      return result.found?.instances.length ?? 0;
    case "node":
      return Number(result.node !== undefined);
    case "reverse":
      return Number(result.target !== undefined);
    case "elsewhere":
    case "failed":
      return 0;
  }
}
