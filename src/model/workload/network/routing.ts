import type { ObjectRow } from "../../changes.ts";
import type { PortReference } from "../container.ts";
import type { Annotations, Labels } from "../spec.ts";
import type { RouteOptions } from "./route-options.ts";

/** Name of the overlay network on which the endpoints' virtual IPs are reachable. */
export const ENDPOINT_NETWORK = "kubernetes";
/** Name prefix of the engine networks through which each namespace joins `ENDPOINT_NETWORK`. */
export const POD_NETWORK_PREFIX = "kvorum-pods.";
/** The subnet for the virtual IPs of endpoints. It is never allocated from the address pools. */
export const ENDPOINT_SUBNET = "10.96.0.0/16";
export const ENDPOINT_DOMAIN = "cluster.local";
/** The virtual IP of the Kubernetes API, at which pods on the host's network also reach DNS. */
export const HOST_RESOLVER_ADDRESS = "10.96.0.1";
/** The port on which each node's relay to the Kubernetes API listens in the overlay namespace. */
export const API_RELAY_PORT = 6_443;

/** A stable address and DNS name for the ready tasks that match a selector. */
export interface EndpointRow extends ObjectRow {
  readonly spec: ServiceEndpointSpec;
}

/**
 * The spec of an endpoint. `Name` has the form `NAME.NAMESPACE`, and containers resolve the
 * endpoint as `NAME.NAMESPACE.svc.cluster.local`.
 */
export interface ServiceEndpointSpec extends Annotations {
  /** Selects the tasks in `Namespace` that have all of these labels. If absent, selects none. */
  readonly Selector?: Labels;
  /**
   * The endpoint's virtual IP. If absent, the endpoint's DNS name resolves to the task addresses,
   * and each instance also gets its own DNS name.
   */
  readonly Address?: string;
  /** Makes the DNS name an alias (CNAME) for this host name. */
  readonly ExternalName?: string;
  readonly Ports: readonly EndpointPort[];
  /** Also selects running tasks that are not ready. */
  readonly IncludeNotReady?: boolean;
  /** Forwards published ports only to tasks on the node that accepted the connection. */
  readonly LocalOnly?: boolean;
  /** Sends all connections from one client address to the same task. */
  readonly Sticky?: boolean;
  /** Replaces the tasks with the servers of the Kubernetes API, each as `ip:port`. */
  readonly ApiServers?: readonly string[];
  /** Further backends that a user has listed by address. */
  readonly Backends?: readonly ListedBackend[];
  readonly HeldPorts?: readonly HeldPort[];
}

export interface ListedBackend {
  readonly Address: string;
  readonly Hostname: string;
  /** The backend's port for each of the endpoint's `Ports`, or 0 if it does not serve that one. */
  readonly Ports: readonly number[];
}

/** A published port, such as `80/tcp`, that an endpoint keeps when another one asks for it. */
export interface HeldPort {
  readonly Port: string;
  /** Whether the endpoint had the port before HTTP routes could need it, and so keeps it too. */
  readonly PrecedesRoutes: boolean;
}

export interface EndpointPort {
  readonly Name?: string;
  readonly Protocol: "tcp" | "udp" | "sctp";
  /** The port on the virtual IP. */
  readonly Port: number;
  readonly TargetPort: PortReference;
  /** Ports that every node opens and forwards to `TargetPort`. */
  readonly Published?: readonly number[];
  /**
   * A port that is published only to clients in the networks of `Allow`. It is not in `Published`,
   * so that a release that cannot enforce the networks does not open it.
   */
  readonly Restricted?: { readonly Port: number; readonly Allow: readonly string[] };
}

/** HTTP routing rules, which the ingress proxy on every node serves. */
export interface RouteRow extends ObjectRow {
  readonly spec: RouteSpec;
}

export interface RouteSpec extends Annotations {
  readonly Rules: readonly RouteRule[];
  /**
   * Certificates by server name. Each secret has the entries `tls.crt` and `tls.key`. An empty
   * `Secret` asks for HTTPS without naming a certificate.
   */
  readonly Tls?: readonly { readonly Hosts: readonly string[]; readonly Secret: string }[];
}

export interface RouteRule {
  /**
   * The host name to match. `*.DOMAIN` matches any name that is one DNS label below the domain, and
   * an empty string matches any host.
   */
  readonly Host: string;
  readonly Path: string;
  /** `prefix` matches whole path segments. `default` applies only if no other rule matches. */
  readonly Match: "exact" | "prefix" | "default";
  /**
   * The destination of matching requests. `Port` is a port of the endpoint or, for a service, a
   * port of the service's tasks.
   */
  readonly Backend: {
    readonly Kind: "endpoint" | "service";
    readonly Name: string;
    readonly Port: PortReference;
  };
  readonly Options?: RouteOptions;
}

/** An address at which clients can reach a service. */
export interface ServiceRoute {
  readonly Kind: "http" | "port" | "host-port" | "dns";
  readonly Address: string;
  /** The task port that receives the traffic. */
  readonly Target: string;
}
