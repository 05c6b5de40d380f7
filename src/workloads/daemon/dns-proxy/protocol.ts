import type { DnsOptions } from "../../../api/dns/index.ts";
import type { ServiceRoutingInfo } from "../../../model/workload/index.ts";
import type { LocalNameState } from "../../agent/network/proxy/index.ts";

/** The only argument of the program, in JSON. */
export interface DnsProxyArguments extends Pick<DnsOptions, "identity" | "settings"> {
  /** Path of the network namespace in which to listen. */
  readonly namespace: string;
  readonly address: string;
  /** Path of the Unix socket that identifies the current proxy. */
  readonly socketPath: string;
  /** How long the proxy keeps serving without an agent. */
  readonly gracePeriodMs: number;
}

export interface NameChanges {
  readonly services?: readonly ServiceRoutingInfo[];
  readonly removed?: readonly string[];
  readonly local?: LocalNameState;
}

export interface DnsProxyCalls {
  /** Agent to proxy. */
  update(changes: NameChanges): void;
  /** Agent to proxy, once that has all names. */
  listen(): void;
  /** Proxy to agent. Both messages are in base64, and an empty response is not sent. */
  resolve(query: { readonly message: string; readonly ip: string }): string;
}
