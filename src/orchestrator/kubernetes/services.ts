import { type EndpointPort, listResources, type ServiceEndpointSpec } from "../../model/index.ts";
import type { Service, ServicePort } from "../../model/kubernetes/index.ts";
import { syncEndpointObjects } from "./endpoint-slices.ts";
import { recordWarning } from "./events.ts";
import { buildLoadBalancerStatus } from "./nodes.ts";
import { toObjectOwner } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { toProtocol } from "./translate/container.ts";

const INGRESS_PORTS = [80, 443];

/** Translates each Service to an endpoint, and reports its addresses. */
export function reconcileServices(pass: ReconcileContext): void {
  const services = pass.list("Service");
  pass.syncRows(
    "endpoints",
    services.map((service) => translateService(pass, service)),
  );
  for (const service of services) {
    syncEndpointObjects(pass, service);
    const isExternal = service.spec.type === "LoadBalancer";
    pass.put({
      ...service,
      status: isExternal ? buildLoadBalancerStatus(pass.view) : { loadBalancer: {} },
    });
  }
}

export function getEndpointName(namespace: string, serviceName: string): string {
  return `${serviceName}.${namespace}`;
}

function translateService(pass: ReconcileContext, service: Service): ServiceEndpointSpec {
  const { selector, clusterIP, externalName, ports = [], ...spec } = service.spec;
  return {
    Name: getEndpointName(pass.namespace, service.metadata.name),
    Labels: {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(service),
    Ports: ports.map((port) => translatePort(pass, service, port)),
    ...(selector && { Selector: selector }),
    ...(clusterIP && clusterIP !== "None" && { Address: clusterIP }),
    ...(spec.type === "ExternalName" && externalName && { ExternalName: externalName }),
    ...(spec.publishNotReadyAddresses === true && { IncludeNotReady: true }),
    ...(spec.externalTrafficPolicy === "Local" && { LocalOnly: true }),
    ...(spec.sessionAffinity === "ClientIP" && { Sticky: true }),
  };
}

function translatePort(pass: ReconcileContext, service: Service, port: ServicePort): EndpointPort {
  const published = new Set(port.nodePort === undefined ? [] : [port.nodePort]);
  if (service.spec.type === "LoadBalancer") {
    const holder = findPortHolder(pass, service, port);
    published.add(port.port);
    if (holder !== undefined)
      recordWarning(
        pass,
        service,
        "PortInUse",
        `Port ${port.port} is used by ${holder}; use the node port instead`,
      );
  }
  return {
    ...(port.name && { Name: port.name }),
    Protocol: toProtocol(port.protocol),
    Port: port.port,
    TargetPort: port.targetPort,
    ...(published.size > 0 && { Published: [...published] }),
  };
}

/**
 * Returns a description of the service or component that already uses a load balancer's port on the
 * nodes, or `undefined` if the load balancer can use the port.
 */
function findPortHolder(
  { view }: ReconcileContext,
  service: Service,
  { port, protocol }: ServicePort,
): string | undefined {
  if (protocol === "TCP" && INGRESS_PORTS.includes(port) && view.routes.size > 0)
    return "the ingress proxy";
  for (const [, { spec, endpoint }] of view.services.entries()) {
    if (
      endpoint.ports.some(
        (each) => each.PublishedPort === port && each.Protocol === toProtocol(protocol),
      )
    )
      return `service ${spec.Name}`;
  }
  const [oldest] = listResources(view.resources, "Service")
    .filter(
      ({ object: { spec } }) =>
        spec.type === "LoadBalancer" &&
        spec.ports?.some((each) => each.port === port && each.protocol === protocol),
    )
    .sort((a, b) => a.createIndex - b.createIndex);
  return oldest === undefined || oldest.object.metadata.uid === service.metadata.uid
    ? undefined
    : "another load balancer";
}
