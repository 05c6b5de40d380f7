import type { RpcBackend, ServiceInstance } from "../../model/index.ts";

export type DnsRpcBackend = Pick<RpcBackend, "call">;

/** The LAN gossip pool. */
export interface DnsMemberList {
  member(name: string): { readonly status: string } | undefined;
}

/** The agent's own services and checks, which it knows without the servers. */
export interface DnsRegistrations {
  services(): readonly Pick<ServiceInstance, "service" | "tags">[];
  /** Returns `undefined` unless the agent has an instance with this ID. */
  service(id: string): object | undefined;
  /** Returns the checks of an instance and of the node. */
  checksOf(serviceId: string): readonly { readonly checkId: string; readonly status: string }[];
}

/** A lookup in this datacenter that found nothing, as happens if ACLs hide the name. */
export interface EmptyLookup {
  readonly resource: "node" | "service";
  readonly name: string;
  /** Whether the server said that it has hidden rows, which it never tells an anonymous caller. */
  readonly isFiltered: boolean;
}

/** Returns the reason if a lookup is empty because the agent's token lacks a permission. */
export type EmptyLookupExplainer = (lookup: EmptyLookup) => string | undefined;
