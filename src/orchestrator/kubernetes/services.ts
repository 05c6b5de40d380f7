import type { ResourceRow } from "../../model/index.ts";
import type { LoadBalancerStatus, Service, ServicePort } from "../../model/kubernetes/index.ts";
import type { EndpointPort, ServiceEndpointSpec } from "../../model/workload/index.ts";
import { syncEndpointObjects } from "./endpoint-slices.ts";
import { recordWarning } from "./events.ts";
import { toObjectOwner } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";
import { INDEXES, ROW_INDEXES, TOPICS } from "./topics.ts";
import { toProtocol } from "./translate/container.ts";

const INGRESS_PORTS = [80, 443];

/** Translates a Service to an endpoint, and reports its addresses. */
export function* reconcileService(pass: ReconcileContext): Steps {
  const service = pass.get("Service", pass.name);
  pass.syncRow("endpoints", service && translateService(pass, service));
  if (service === undefined) return;
  yield* syncEndpointObjects(pass, service);
  const isExternal = service.spec.type === "LoadBalancer";
  if (isExternal) yield* reportPortConflicts(pass, service);
  const status = isExternal ? reportClosedPorts(pass, service) : { loadBalancer: {} };
  pass.put({ ...service, status });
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
    Ports: ports.map((port) => translatePort(service, port)),
    ...(selector && { Selector: selector }),
    ...(clusterIP && clusterIP !== "None" && { Address: clusterIP }),
    ...(spec.type === "ExternalName" && externalName && { ExternalName: externalName }),
    ...(spec.publishNotReadyAddresses === true && { IncludeNotReady: true }),
    ...(spec.externalTrafficPolicy === "Local" && { LocalOnly: true }),
    ...(spec.sessionAffinity === "ClientIP" && { Sticky: true }),
  };
}

function translatePort(service: Service, port: ServicePort): EndpointPort {
  const published = new Set(port.nodePort === undefined ? [] : [port.nodePort]);
  if (service.spec.type === "LoadBalancer") published.add(port.port);
  return {
    ...(port.name && { Name: port.name }),
    Protocol: toProtocol(port.protocol),
    Port: port.port,
    TargetPort: port.targetPort,
    ...(published.size > 0 && { Published: [...published] }),
  };
}

/**
 * Records an event for each port that a node cannot open, and returns the status without the nodes
 * that have none of the ports. If no node remains, all are listed for their node ports.
 */
function reportClosedPorts(pass: ReconcileContext, service: Service): LoadBalancerStatus {
  const { ports = [] } = service.spec;
  const errorsByPort = ports.map(({ port, protocol }) => {
    const key = `${port}/${toProtocol(protocol)}`;
    const errors = pass.index.ports?.listPortErrors(key) ?? new Map<string, string>();
    const [first] = [...errors.keys()].sort();
    if (first !== undefined) {
      const others = errors.size > 1 ? " and other nodes" : "";
      const message = `Port ${key} is closed on ${pass.getNodeName(first) ?? first}${others}: ${errors.get(first)}`;
      recordWarning(pass, service, "PortUnavailable", message);
    }
    return errors;
  });
  const closedAddresses = [...(errorsByPort[0]?.keys() ?? [])]
    .filter((nodeId) => errorsByPort.every((errors) => errors.has(nodeId)))
    .map((nodeId) => pass.getNode(nodeId)?.status.address);
  const status = pass.getLoadBalancerStatus();
  const ingress = status.loadBalancer?.ingress?.filter(({ ip }) => !closedAddresses.includes(ip));
  return ingress?.length ? { loadBalancer: { ingress } } : status;
}

function* reportPortConflicts(pass: ReconcileContext, service: Service): Steps {
  for (const port of service.spec.ports ?? []) {
    const holder = yield* findPortHolder(pass, service, port);
    yield;
    if (holder === undefined) continue;
    const message = `Port ${port.port} is used by ${holder}; use the node port instead`;
    recordWarning(pass, service, "PortInUse", message);
  }
}

/**
 * Returns a description of the service or component that already uses a load balancer's port on the
 * nodes, or `undefined` if the load balancer can use the port.
 */
function* findPortHolder(
  pass: ReconcileContext,
  service: Service,
  { port, protocol }: ServicePort,
): Steps<string | undefined> {
  if (protocol === "TCP" && INGRESS_PORTS.includes(port)) {
    pass.subscribe(TOPICS.ingressProxy);
    if (pass.view.routes.size > 0) return "the ingress proxy";
  }
  const publishers = ROW_INDEXES.servicesByPort(toProtocol(protocol), port);
  pass.subscribe(publishers);
  const [publisherId] = [...pass.index.members.get(publishers)].sort();
  if (publisherId !== undefined) return `service ${pass.view.services.get(publisherId)?.spec.Name}`;
  const balancers = INDEXES.loadBalancersByPort(toProtocol(protocol), port);
  pass.subscribe(TOPICS.spec(balancers));
  const oldest = yield* pass.index.summarize(balancers, () => findOldestUid(pass, balancers));
  return oldest === undefined || oldest === service.metadata.uid
    ? undefined
    : "another load balancer";
}

function* findOldestUid({ view, index }: ReconcileContext, key: string): Steps<string | undefined> {
  let oldest: ResourceRow | undefined;
  for (const id of [...index.members.get(key)].sort()) {
    const row = view.resources.get(id);
    if (row !== undefined && (oldest === undefined || row.createIndex < oldest.createIndex))
      oldest = row;
    yield;
  }
  return oldest?.object.metadata.uid;
}
