import type { Platform } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RpcAdmission, RpcTlsConfig } from "./security.ts";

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
   * The gossip pools. Connections come from the address of the pool through which the peer is known,
   * because that address is known to reach it. By default, both use `bind_addr`.
   */
  readonly pools?: Readonly<Record<"lan" | "wan", { readonly bind: string } | undefined>>;
  /**
   * Maximum concurrent connections from one host (`limits.rpc_max_conns_per_client`). Unlimited if
   * 0 or absent.
   */
  readonly maxConnectionsPerHost?: number;
  /** The handshake timeout (`limits.rpc_handshake_timeout`). Uses the default if 0 or absent. */
  readonly helloTimeoutMs?: number;
  /** TLS settings. Defaults to plaintext. */
  readonly security?: RpcTlsConfig;
  /** By default, `security` alone decides which peers are accepted. */
  readonly admission?: RpcAdmission;
}

/**
 * The target of a call. A target with a server ID reaches that server even if its address changes.
 * Otherwise, the target is a fixed address with an optional datacenter.
 */
export type RpcTarget =
  | { readonly id: NodeId; readonly address: string }
  | { readonly address: string; readonly datacenter?: string };

export interface RpcCallOptions {
  /** The timeout for this call. Defaults to the timeout defined for the RPC method. */
  readonly timeoutMs?: number;
  /**
   * How long the server may block before responding, as in a blocking query. The call's timeout is
   * extended by this duration, plus 10% to allow for the server's jitter.
   */
  readonly waitMs?: number;
  /** Called with a function that cancels the call on both the client and the server. */
  readonly onCancel?: ((cancel: () => void) => void) | undefined;
}
