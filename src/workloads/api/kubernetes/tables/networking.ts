import { getNestedField } from "../../../../lib/util/objects.ts";
import type {
  Endpoints,
  LabelSelector,
  LoadBalancerStatus,
  Service,
} from "../../../../model/kubernetes/index.ts";
import { toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import {
  AGE_COLUMN,
  createFieldCell,
  defineColumn,
  defineWideColumn,
  describeSelector,
  EMPTY_CELL_TEXT,
  formatTruncatedList,
  NAME_COLUMN,
} from "./columns.ts";
import type { ColumnsByKind } from "./workloads.ts";

const UNSET = "<unset>";

export const NETWORKING_COLUMNS: ColumnsByKind = {
  Service: [
    NAME_COLUMN,
    defineColumn("Type", createFieldCell("spec.type")),
    defineColumn("Cluster-IP", createFieldCell("spec.clusterIP", EMPTY_CELL_TEXT)),
    defineColumn("External-IP", describeExternalAddress),
    defineColumn("Port(s)", ({ spec: { ports = [] } }) => {
      const described = ports.map(
        ({ port, nodePort, protocol }) => `${port}${nodePort ? `:${nodePort}` : ""}/${protocol}`,
      );
      return described.join(",") || EMPTY_CELL_TEXT;
    }),
    AGE_COLUMN,
    defineWideColumn("Selector", ({ spec }) =>
      describeSelector({ matchLabels: spec.selector ?? {} }),
    ),
  ],
  Endpoints: [
    NAME_COLUMN,
    defineColumn("Endpoints", (object) =>
      formatTruncatedList(listEndpoints(object), EMPTY_CELL_TEXT),
    ),
    AGE_COLUMN,
  ],
  EndpointSlice: [
    NAME_COLUMN,
    defineColumn("AddressType", createFieldCell("addressType")),
    defineColumn("Ports", ({ ports = [] }) =>
      formatTruncatedList(
        ports.map(({ port, name }) => port ?? name ?? "*"),
        UNSET,
      ),
    ),
    defineColumn("Endpoints", ({ endpoints = [] }) =>
      formatTruncatedList(
        endpoints.flatMap(({ addresses }) => addresses),
        UNSET,
      ),
    ),
    AGE_COLUMN,
  ],
  Ingress: [
    NAME_COLUMN,
    defineColumn("Class", createFieldCell("spec.ingressClassName", EMPTY_CELL_TEXT)),
    defineColumn("Hosts", ({ spec: { rules = [] } }) =>
      formatTruncatedList(
        rules.flatMap(({ host }) => host ?? []),
        "*",
      ),
    ),
    defineColumn("Address", ({ status }) => listLoadBalancerAddresses(status).join(",")),
    defineColumn("Ports", ({ spec }) => (spec.tls === undefined ? "80" : "80, 443")),
    AGE_COLUMN,
  ],
  IngressClass: [
    NAME_COLUMN,
    defineColumn("Controller", createFieldCell("spec.controller")),
    defineColumn("Parameters", createFieldCell("spec.parameters.name", EMPTY_CELL_TEXT)),
    AGE_COLUMN,
  ],
  NetworkPolicy: [
    NAME_COLUMN,
    defineColumn("Pod-Selector", (object) =>
      describeSelector(
        toObjectOrEmpty(getNestedField(object, "spec.podSelector")) as LabelSelector,
      ),
    ),
    AGE_COLUMN,
  ],
};

function listLoadBalancerAddresses(status: LoadBalancerStatus | undefined): readonly string[] {
  return status?.loadBalancer?.ingress?.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? [];
}

function describeExternalAddress({ spec, status }: Service): string {
  if (spec.type === "ExternalName") return spec.externalName ?? "";
  const addresses = [...listLoadBalancerAddresses(status), ...(spec.externalIPs ?? [])];
  return addresses.join(",") || (spec.type === "LoadBalancer" ? "<pending>" : EMPTY_CELL_TEXT);
}

function listEndpoints({ subsets = [] }: Endpoints): readonly string[] {
  return subsets.flatMap(({ addresses = [], ports = [{}] }) =>
    ports.flatMap(({ port }) =>
      addresses.map(({ ip }) => (port === undefined ? ip : `${ip}:${port}`)),
    ),
  );
}
