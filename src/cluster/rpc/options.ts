import type { Platform } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RpcSecurity } from "./security.ts";

export interface RpcOptions {
  readonly platform: Pick<Platform, "clock" | "random" | "network" | "log" | "metrics">;
  readonly id: NodeId;
  readonly name: string;
  readonly datacenter: string;
  /**
   * The `ip:port` to listen on; port 0 picks any. Empty for a client, which accepts no connections.
   */
  readonly bind: string;
  /** The `ip:port` to advertise; port 0 means the bound port. Empty for a client. */
  readonly advertise: string;
  /**
   * Maximum concurrent connections from one host (`limits.rpc_max_conns_per_client`). Unlimited if
   * 0 or absent.
   */
  readonly maxConnectionsPerHost?: number;
  /** The handshake timeout (`limits.rpc_handshake_timeout`). Uses the default if 0 or absent. */
  readonly helloTimeoutMs?: number;
  /** TLS settings. Defaults to plaintext. */
  readonly security?: RpcSecurity;
}

/**
 * The target of a call: either a server ID, which is followed across address changes, or an address
 * with an optional datacenter.
 */
export type RpcTarget =
  | { readonly id: NodeId; readonly address: string }
  | { readonly address: string; readonly datacenter?: string };

export interface RpcCallOptions {
  /** The call's timeout. Defaults to the method's. */
  readonly timeoutMs?: number;
  /**
   * How long the server may block the call, as for a blocking query. Added to the timeout, plus 10%
   * for the server's jitter.
   */
  readonly waitMs?: number;
  /** Receives a function that cancels the call at both ends. */
  readonly onCancel?: ((cancel: () => void) => void) | undefined;
}
