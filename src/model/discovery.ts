import type { PageStream } from "../lib/util/page-stream.ts";
import type { CatalogNode, Check, InstanceWithChecks, ServiceInstance } from "./catalog.ts";
import type { PreparedQuery } from "./operator.ts";
import type { ReadMeta } from "./options.ts";

/** A node with all of its services and checks, as returned by the web UI's endpoints. */
export interface CatalogNodeDetails {
  readonly node: CatalogNode;
  readonly services: readonly ServiceInstance[];
  readonly checks: readonly Check[];
  /**
   * Set in the pages of a response if the node is too large for one page. Its services and then its
   * checks are spread over consecutive parts.
   */
  readonly part?: {
    readonly isFirst: boolean;
    /** True for the part that has the last of the services and the first of the checks. */
    readonly isMiddle: boolean;
    readonly isLast: boolean;
  };
}

/** Sort key for the list of all service instances. Ties are broken by service name, node and ID. */
export type ServiceInstanceSortKey = "service" | "node" | "status";

/** Filter and pagination options for listing the instances of all services. */
export interface InstanceQuery {
  /** Returns only instances that have all of these tags, compared case-insensitively. */
  readonly tags: readonly string[];
  readonly nodeMeta: Readonly<Record<string, string>>;
  /** Returns only instances whose checks are all passing. */
  readonly onlyPassing: boolean;
  readonly order: ServiceInstanceSortKey;
  readonly descending: boolean;
  /** Maximum number of results, or 0 for no limit. */
  readonly limit: number;
  /** The `next` cursor of the previous page, or empty for the first page. */
  readonly after: string;
}

/** A page of the instances of all services. */
export interface InstancePage {
  readonly instances: readonly InstanceWithChecks[];
  /** Total number of instances across all pages. */
  readonly total: number;
  /** Cursor for the next page, or empty on the last page. */
  readonly next: string;
}

/** The origin of a prepared query request. */
export interface QuerySource {
  /**
   * Sorts the results by network distance from this node. If empty, the prepared query's `Near`
   * setting applies.
   */
  readonly near: string;
  /** The client's address, used when `near` is `_ip`. */
  readonly ip: string;
  /** The agent that received the request, used when `near` is `_agent`. */
  readonly agent: string;
  /** The datacenter of the agent that received the request. */
  readonly datacenter: string;
}

/** The instances that a prepared query matched. */
export interface PreparedQueryResult {
  readonly service: string;
  readonly instances: readonly InstanceWithChecks[];
  readonly ttl: string;
  readonly datacenter: string;
}

/**
 * The result of executing a prepared query. `meta` is the metadata of the read that fetched the
 * query's definition.
 */
export interface QueryExecution {
  readonly found: PreparedQueryResult;
  /** Number of other datacenters that were queried. */
  readonly failovers: number;
  readonly meta: ReadMeta;
  /** The pages that follow `found`. See `ReadResponse.more`. */
  readonly more?: PageStream<PreparedQueryResult>;
}

/**
 * A prepared query with its template rendered, and the instances that it matches in this
 * datacenter.
 */
export interface ResolvedPreparedQuery {
  readonly query: PreparedQuery;
  readonly instances: readonly InstanceWithChecks[];
}

/** The records of one name in a DNS zone. */
export type ZoneRecords =
  | { readonly kind: "missing" }
  | { readonly kind: "alias"; readonly target: string }
  | { readonly kind: "pointer"; readonly target: string }
  | {
      readonly kind: "records";
      readonly addresses: readonly string[];
      readonly services: readonly { readonly target: string; readonly port: number }[];
    };
