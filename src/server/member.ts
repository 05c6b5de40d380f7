import type { NodeId } from "../lib/util/ids.ts";

/** A server or agent as whoever watches the members sees it. */
export interface Member {
  readonly id: NodeId;
  readonly name: string;
  /** `ip:port` of its server port; where a client gossips. */
  readonly address: string;
  readonly server: boolean;
  readonly status: "alive" | "leaving" | "failed" | "left";
  readonly voter: boolean;
  /** Milliseconds since it failed, by this server's clock; 0 while it is alive. */
  readonly failedForMs: number;
  /** Of Consul, as it says itself; empty when it does not. */
  readonly version: string;
  /** How many servers it waits for before the first election (`-bootstrap-expect`); 0: it does not say. */
  readonly expect: number;
  /** Whether it makes a cluster of itself alone. */
  readonly bootstrap: boolean;
}
