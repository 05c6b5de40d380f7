import type { JsonObject } from "../lib/util/json.ts";
import type { Check, ServiceInstance, ServicePort } from "./catalog.ts";

/**
 * A health check definition, as in Consul's check registration API. A field is unset if its value
 * is an empty string or 0.
 */
export interface CheckDefinition {
  /** For a check nested in a service, this is its `CheckID`. */
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  readonly serviceId: string;
  readonly token: string;
  /** Initial status, before the first run. */
  readonly status: string;
  /** Command and arguments of a script check. */
  readonly args: readonly string[];
  /** URL of an HTTP check. */
  readonly http: string;
  readonly header: Readonly<Record<string, readonly string[]>>;
  readonly method: string;
  readonly body: string;
  /** `host:port` of a TCP check. */
  readonly tcp: string;
  /** `host:port` of a gRPC check, optionally followed by `/service`. */
  readonly grpc: string;
  readonly grpcUseTls: boolean;
  readonly tlsSkipVerify: boolean;
  /** The name to send in the TLS handshake and to verify, instead of the target's host name. */
  readonly tlsServerName?: string;
  readonly disableRedirects?: boolean;
  readonly tcpUseTls?: boolean;
  /** `host:port` of a UDP check. */
  readonly udp?: string;
  /** `host:port` of an HTTP/2 ping check. */
  readonly h2ping?: string;
  /** Defaults to true. */
  readonly h2pingUseTls?: boolean;
  /**
   * The number of consecutive failures after which the status becomes `warning`. The status becomes
   * `critical` after `failuresBeforeCritical` failures.
   */
  readonly failuresBeforeWarning?: number;
  readonly dockerContainerId: string;
  readonly shell: string;
  readonly aliasNode: string;
  readonly aliasService: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly ttlMs: number;
  readonly successBeforePassing: number;
  readonly failuresBeforeCritical: number;
  readonly deregisterCriticalServiceAfterMs: number;
  /** Maximum output size, or 0 to use the agent's limit. */
  readonly outputMaxBytes: number;
}

/** A service to register with an agent, as in Consul's service registration API. */
export interface ServiceDefinition {
  readonly kind: string;
  readonly id: string;
  readonly name: string;
  readonly tags: readonly string[] | undefined;
  readonly address: string;
  readonly taggedAddresses: ServiceInstance["taggedAddresses"];
  readonly meta: ServiceInstance["meta"];
  readonly port: number;
  readonly ports?: readonly ServicePort[];
  /**
   * Path of a Unix socket to use instead of an address and port, or empty. Consul added this field
   * after 1.8.7.
   */
  readonly socketPath: string;
  readonly weights: ServiceInstance["weights"] | undefined;
  readonly token: string;
  readonly enableTagOverride: boolean;
  /** Connect proxy settings, in normalized Consul JSON. */
  readonly proxy: JsonObject | undefined;
  readonly connect:
    | { readonly native: boolean; readonly sidecar: ServiceDefinition | undefined }
    | undefined;
  readonly checks: readonly CheckDefinition[];
}

/** A service in the agent's local state. */
export type LocalService = Omit<ServiceInstance, "createIndex" | "modifyIndex">;
/** A check in the agent's local state. */
export type LocalCheck = Omit<Check, "createIndex" | "modifyIndex">;

/** A check's interval and timeout as Go durations. Each is empty if it is not set. */
export interface CheckTiming {
  readonly interval: string;
  readonly timeout: string;
}

/** A change of a check's status, with the output at that time. */
export interface CheckTransition {
  /** Unix time in milliseconds. */
  readonly at: number;
  readonly from: string;
  readonly to: string;
  readonly output: string;
}
