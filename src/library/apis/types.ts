// The objects of the HTTP API. Fields have the API's names, which filter expressions also use.
// Responses can have more fields than are declared here.

export type CheckStatus = "passing" | "warning" | "critical";
export type Metadata = Readonly<Record<string, string>>;

export interface RaftIndexes {
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** A health check that an agent runs. Set one of `TTL`, `HTTP`, `TCP`, `UDP`, `GRPC` and `Args`. */
export interface CheckDefinition {
  readonly Name?: string;
  readonly Notes?: string;
  /** The status until the first result. Defaults to `critical`. */
  readonly Status?: CheckStatus;
  /** Durations are text, such as `10s`. */
  readonly Interval?: string;
  readonly Timeout?: string;
  readonly TTL?: string;
  readonly HTTP?: string;
  readonly Method?: string;
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  readonly Body?: string;
  readonly TCP?: string;
  readonly UDP?: string;
  readonly GRPC?: string;
  readonly GRPCUseTLS?: boolean;
  readonly Args?: readonly string[];
  readonly TLSSkipVerify?: boolean;
  readonly SuccessBeforePassing?: number;
  readonly FailuresBeforeCritical?: number;
  readonly DeregisterCriticalServiceAfter?: string;
}

export interface ServiceDefinition {
  readonly Name: string;
  /** Unique on the agent. Defaults to the name. */
  readonly ID?: string;
  /** Defaults to the node's address. */
  readonly Address?: string;
  readonly Port?: number;
  readonly Tags?: readonly string[];
  readonly Meta?: Metadata;
  readonly Weights?: { readonly Passing: number; readonly Warning: number };
  readonly EnableTagOverride?: boolean;
  readonly Checks?: readonly (CheckDefinition & { readonly CheckID?: string })[];
}

export interface Service {
  readonly ID: string;
  /** The service's name. */
  readonly Service: string;
  /** Empty if the service has the node's address. */
  readonly Address: string;
  readonly Port: number;
  readonly Tags: readonly string[] | null;
  readonly Meta: Metadata | null;
  readonly Weights: { readonly Passing: number; readonly Warning: number };
}

export interface CatalogNode extends RaftIndexes {
  readonly ID: string;
  /** The node's name. */
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Metadata | null;
  readonly Meta: Metadata | null;
}

export interface NodeServices {
  readonly Node: CatalogNode;
  readonly Services: Readonly<Record<string, Service>>;
}

/** An instance of a service, with the fields of its node. */
export interface CatalogService extends Omit<CatalogNode, "Meta"> {
  readonly NodeMeta: Metadata | null;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceAddress: string;
  readonly ServicePort: number;
  readonly ServiceTags: readonly string[] | null;
  readonly ServiceMeta: Metadata | null;
}

export interface HealthCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: CheckStatus;
  readonly Notes: string;
  readonly Output: string;
  /** Empty for a check of the node. */
  readonly ServiceID: string;
  readonly ServiceName: string;
}

/** An instance of a service, with its node and the checks of both. */
export interface ServiceHealth {
  readonly Node: CatalogNode;
  readonly Service: Service;
  readonly Checks: readonly HealthCheck[];
}

export interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Tags: Metadata;
  /** 1 is alive, 2 leaving, 3 left and 4 failed. */
  readonly Status: number;
}
