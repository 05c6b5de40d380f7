/**
 * A check's status, normally `passing`, `warning` or `critical`. The catalog also accepts other
 * strings and stores them unchanged.
 */
type CheckStatus = string;
/**
 * Empty, `connect-proxy`, `mesh-gateway`, `terminating-gateway` or `ingress-gateway`. The catalog
 * also accepts other strings.
 */
type ServiceKind = string;

/** A node in the catalog. Node names are case-insensitive. */
export interface CatalogNode {
  /** A UUID, or empty if the node was registered without one. */
  readonly id: string;
  readonly node: string;
  readonly address: string;
  readonly datacenter: string;
  readonly taggedAddresses: Readonly<Record<string, string>> | undefined;
  readonly meta: Readonly<Record<string, string>> | undefined;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/**
 * An instance of a service on a node. `undefined` fields are encoded as `null`. Proxy and Connect
 * settings are stored as submitted.
 */
export interface ServiceInstance {
  readonly node: string;
  readonly id: string;
  readonly kind: ServiceKind;
  readonly service: string;
  readonly tags: readonly string[] | undefined;
  readonly address: string;
  readonly taggedAddresses:
    | Readonly<Record<string, { readonly address: string; readonly port: number }>>
    | undefined;
  readonly meta: Readonly<Record<string, string>> | undefined;
  readonly port: number;
  /**
   * The service's named ports. If this field is set, `port` holds the number of the default port.
   */
  readonly ports?: readonly ServicePort[];
  readonly socketPath?: string;
  readonly weights: { readonly passing: number; readonly warning: number };
  readonly enableTagOverride: boolean;
  /** Consul's `Proxy` JSON, treated as opaque. `undefined` means empty settings. */
  readonly proxy: unknown;
  /** Consul's `Connect` JSON, treated as opaque. `undefined` means empty settings. */
  readonly connect: unknown;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** A health check for a service, or for the node itself if `serviceId` is empty. */
export interface Check {
  readonly node: string;
  readonly checkId: string;
  readonly name: string;
  readonly status: CheckStatus;
  readonly notes: string;
  readonly output: string;
  readonly serviceId: string;
  readonly serviceName: string;
  readonly serviceTags: readonly string[];
  readonly type: string;
  /** Consul's `Definition` JSON, treated as opaque. `undefined` means an empty definition. */
  readonly definition: unknown;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

export interface ServiceWithNode {
  readonly service: ServiceInstance;
  readonly node: CatalogNode;
}

export interface InstanceWithChecks extends ServiceWithNode {
  readonly checks: readonly Check[];
}

/** A catalog registration. Only the node is required. */
export interface CatalogRegistration {
  readonly node: Omit<CatalogNode, "createIndex" | "modifyIndex">;
  /**
   * If true, the registration does not change the address, metadata or other fields of an existing
   * node.
   */
  readonly skipNodeUpdate: boolean;
  readonly service: Omit<ServiceInstance, "createIndex" | "modifyIndex"> | undefined;
  readonly checks: readonly Omit<Check, "createIndex" | "modifyIndex">[];
}

/** One of the named ports of a service. */
export interface ServicePort {
  readonly name: string;
  readonly port: number;
  readonly isDefault: boolean;
}

/** The size of a datacenter's catalog. */
export interface CatalogUsage {
  readonly nodes: number;
  readonly services: number;
  readonly instances: number;
  /**
   * The number of service instances, excluding proxies, gateways and the built-in `consul` service.
   */
  readonly plainInstances: number;
  /** Service mesh instances by kind, including `connect-native`. */
  readonly meshInstances: Readonly<Record<string, number>>;
}
