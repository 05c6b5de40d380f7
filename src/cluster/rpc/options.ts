import type { Platform } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RpcSecurity } from "./security.ts";

export interface RpcOptions {
  readonly platform: Pick<Platform, "clock" | "random" | "network" | "log" | "metrics">;
  readonly id: NodeId;
  readonly name: string;
  readonly datacenter: string;
  /** `ip:port` to listen on, port 0 for any; empty for a client, which calls servers and is called by nobody. */
  readonly bind: string;
  /** `ip:port` that others are told; a port 0 in it stands for the one bound. Empty for a client. */
  readonly advertise: string;
  /** Connections that one host may have here at a time, servers and agents alike; 0 or nothing: no limit. `limits.rpc_max_conns_per_client`. */
  readonly maxConnectionsPerHost?: number;
  /** How long a caller may take to say who it is, milliseconds; 0 or nothing: the usual time. `limits.rpc_handshake_timeout`. */
  readonly helloTimeoutMs?: number;
  /** Plain text when nothing is said. */
  readonly security?: RpcSecurity;
}

/** Who is called: by id, wherever it is; or whoever is at an address, in another datacenter where one is named. */
export type Callee = { readonly id: NodeId; readonly address: string } | { readonly address: string; readonly datacenter?: string };

export interface RpcCallOptions {
  /** Milliseconds until `timeout`; those of the method when nothing is said. */
  readonly timeoutMs?: number;
  /** How long the other end may hold the call, as it does with a blocking query. Comes on top, with the tenth at most that it adds by chance. */
  readonly waitMs?: number;
  /** Called with what ends the call early, here and at the other end. */
  readonly onCancel?: ((cancel: () => void) => void) | undefined;
}
