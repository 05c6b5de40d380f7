// These types declare a field as required if the API server always fills in a default for it.
import type { IntOrString, KubeObject, ObjectReference, StringMap } from "./meta.ts";
import type { Protocol } from "./pod.ts";

/** The range of cluster IPs. */
export const SERVICE_SUBNET = "10.96.0.0/16";

/**
 * An annotation of a Namespace that only operators can change. It lists the route hosts that the
 * namespace holds in any case, separated by commas. `*` stands for rules without a host.
 */
export const NAMESPACE_HOSTS_ANNOTATION = "kvorum.io/hosts";

/** Parses a Namespace's assigned hosts to lower case. An empty host stands for `*`. */
export function listAssignedHosts({ metadata }: KubeObject): readonly string[] {
  const text = metadata.annotations?.[NAMESPACE_HOSTS_ANNOTATION] ?? "";
  return (text.toLowerCase().match(/[^\s,]+/g) ?? []).map((host) => (host === "*" ? "" : host));
}

export interface LoadBalancerStatus {
  readonly loadBalancer?: {
    readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[];
  };
}

export interface ServicePort {
  readonly name?: string;
  readonly protocol: Protocol;
  readonly appProtocol?: string;
  readonly port: number;
  readonly targetPort: IntOrString;
  readonly nodePort?: number;
}

export interface Service extends KubeObject<"Service"> {
  readonly spec: {
    readonly type: "ClusterIP" | "NodePort" | "LoadBalancer" | "ExternalName";
    readonly selector?: StringMap;
    readonly ports?: readonly ServicePort[];
    /** `None` for a headless service. Absent for the type `ExternalName`. */
    readonly clusterIP?: string;
    readonly clusterIPs?: readonly string[];
    readonly externalName?: string;
    readonly externalIPs?: readonly string[];
    readonly externalTrafficPolicy?: "Cluster" | "Local";
    readonly internalTrafficPolicy?: "Cluster" | "Local";
    readonly sessionAffinity?: "None" | "ClientIP";
    readonly publishNotReadyAddresses?: boolean;
    readonly allocateLoadBalancerNodePorts?: boolean;
    readonly loadBalancerSourceRanges?: readonly string[];
  };
  readonly status?: LoadBalancerStatus;
}

export interface EndpointPort {
  readonly name?: string;
  readonly port?: number;
  readonly protocol?: Protocol;
  readonly appProtocol?: string;
}

export const SERVICE_NAME_LABEL = "kubernetes.io/service-name";

export interface EndpointSlice extends KubeObject<"EndpointSlice"> {
  readonly addressType: "IPv4" | "IPv6" | "FQDN";
  readonly ports?: readonly EndpointPort[];
  readonly endpoints?: readonly {
    readonly addresses: readonly string[];
    readonly conditions?: {
      readonly ready?: boolean;
      readonly serving?: boolean;
      readonly terminating?: boolean;
    };
    readonly hostname?: string;
    readonly nodeName?: string;
    readonly targetRef?: ObjectReference;
  }[];
}

interface EndpointAddress {
  readonly ip: string;
  readonly hostname?: string;
  readonly nodeName?: string;
  readonly targetRef?: ObjectReference;
}

export interface Endpoints extends KubeObject<"Endpoints"> {
  readonly subsets?: readonly {
    readonly addresses?: readonly EndpointAddress[];
    readonly notReadyAddresses?: readonly EndpointAddress[];
    readonly ports?: readonly EndpointPort[];
  }[];
}

export interface IngressBackend {
  readonly service?: {
    readonly name: string;
    readonly port?: { readonly name?: string; readonly number?: number };
  };
}

interface IngressPath {
  readonly path?: string;
  readonly pathType: "Exact" | "Prefix" | "ImplementationSpecific";
  readonly backend: IngressBackend;
}

export interface Ingress extends KubeObject<"Ingress"> {
  readonly spec: {
    readonly ingressClassName?: string;
    readonly defaultBackend?: IngressBackend;
    readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[];
    readonly rules?: readonly {
      readonly host?: string;
      readonly http?: { readonly paths: readonly IngressPath[] };
    }[];
  };
  readonly status?: LoadBalancerStatus;
}

export interface IngressClass extends KubeObject<"IngressClass"> {
  readonly spec?: { readonly controller?: string };
}
