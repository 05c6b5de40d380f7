import type { NodeId } from "../lib/util/ids.ts";

/** A server or client agent in the cluster's member list. */
export interface Member {
  readonly id: NodeId;
  readonly name: string;
  /** The `ip:port` of a server's RPC port, or of a client's gossip port. */
  readonly address: string;
  readonly server: boolean;
  readonly status: "alive" | "leaving" | "failed" | "left";
  readonly voter: boolean;
  /** Milliseconds since it failed, by this server's clock; 0 while it is alive. */
  readonly failedForMs: number;
  /** The Consul version that it advertises, or empty. */
  readonly version: string;
  /** Its `-bootstrap-expect` value, or 0 if not set. */
  readonly expect: number;
  /** True if it runs with `-bootstrap`. */
  readonly bootstrap: boolean;
}
