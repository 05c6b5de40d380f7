import type {
  Endpoints,
  LabelSelector,
  LoadBalancerStatus,
  Service,
} from "../../../model/kubernetes/index.ts";
import { asFields, getPath } from "../../../model/kubernetes/schema/index.ts";
import { AGE, abbreviate, column, describeSelector, field, NAME, NONE, wide } from "./columns.ts";
import type { ColumnsByKind } from "./workloads.ts";

const UNSET = "<unset>";

export const NETWORKING_COLUMNS: ColumnsByKind = {
  Service: [
    NAME,
    column("Type", field("spec.type")),
    column("Cluster-IP", field("spec.clusterIP", NONE)),
    column("External-IP", describeExternalAddress),
    column("Port(s)", ({ spec: { ports = [] } }) => {
      const described = ports.map(
        ({ port, nodePort, protocol }) => `${port}${nodePort ? `:${nodePort}` : ""}/${protocol}`,
      );
      return described.join(",") || NONE;
    }),
    AGE,
    wide("Selector", ({ spec }) => describeSelector({ matchLabels: spec.selector ?? {} })),
  ],
  Endpoints: [NAME, column("Endpoints", (object) => abbreviate(listEndpoints(object), NONE)), AGE],
  EndpointSlice: [
    NAME,
    column("AddressType", field("addressType")),
    column("Ports", ({ ports = [] }) =>
      abbreviate(
        ports.map(({ port, name }) => port ?? name ?? "*"),
        UNSET,
      ),
    ),
    column("Endpoints", ({ endpoints = [] }) =>
      abbreviate(
        endpoints.flatMap(({ addresses }) => addresses),
        UNSET,
      ),
    ),
    AGE,
  ],
  Ingress: [
    NAME,
    column("Class", field("spec.ingressClassName", NONE)),
    column("Hosts", ({ spec: { rules = [] } }) =>
      abbreviate(
        rules.flatMap(({ host }) => host ?? []),
        "*",
      ),
    ),
    column("Address", ({ status }) => listLoadBalancerAddresses(status).join(",")),
    column("Ports", ({ spec }) => (spec.tls === undefined ? "80" : "80, 443")),
    AGE,
  ],
  IngressClass: [
    NAME,
    column("Controller", field("spec.controller")),
    column("Parameters", field("spec.parameters.name", NONE)),
    AGE,
  ],
  NetworkPolicy: [
    NAME,
    column("Pod-Selector", (object) =>
      describeSelector(asFields(getPath(object, "spec.podSelector")) as LabelSelector),
    ),
    AGE,
  ],
};

function listLoadBalancerAddresses(status: LoadBalancerStatus | undefined): readonly string[] {
  return status?.loadBalancer?.ingress?.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? [];
}

function describeExternalAddress({ spec, status }: Service): string {
  if (spec.type === "ExternalName") return spec.externalName ?? "";
  const addresses = [...listLoadBalancerAddresses(status), ...(spec.externalIPs ?? [])];
  return addresses.join(",") || (spec.type === "LoadBalancer" ? "<pending>" : NONE);
}

function listEndpoints({ subsets = [] }: Endpoints): readonly string[] {
  return subsets.flatMap(({ addresses = [], ports = [{}] }) =>
    ports.flatMap(({ port }) =>
      addresses.map(({ ip }) => (port === undefined ? ip : `${ip}:${port}`)),
    ),
  );
}
