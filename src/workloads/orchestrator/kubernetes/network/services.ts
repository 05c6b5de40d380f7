import type { ResourceRow } from "../../../../model/index.ts";
import {
  type LoadBalancerStatus,
  readServiceAccess,
  type Service,
  type ServiceAccess,
  type ServicePort,
} from "../../../../model/kubernetes/index.ts";
import {
  type EndpointPort,
  type HeldPort,
  SERVICE_OPTION_LABELS,
  type ServiceEndpointSpec,
} from "../../../../model/workload/index.ts";
import { findHeldPort } from "../../routing/port-holders.ts";
import { recordWarning } from "../events.ts";
import { INGRESS_PORTS, MAX_LOAD_BALANCER_ADDRESSES } from "../limits.ts";
import { isTerminating, toObjectOwner } from "../objects.ts";
import { isPodFinished, isPodReady } from "../pod-status.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES, ROW_INDEXES, TOPICS } from "../topics.ts";
import { toProtocol } from "../translate/container.ts";
import { API_SERVICE_ID, syncApiService } from "./api-service.ts";
import { listUserBackends, mirrorEndpoints, syncEndpointObjects } from "./endpoint-slices.ts";

/** Translates a Service to an endpoint, and reports its addresses. */
export function* reconcileService(pass: ReconcileContext): Steps {
  const servers = pass.id === API_SERVICE_ID ? syncApiService(pass) : undefined;
  const service = pass.get("Service", pass.name);
  if (service !== undefined && servers !== undefined)
    return pass.syncRow("endpoints", { ...translateService(pass, service), ApiServers: servers });
  yield* mirrorEndpoints(pass, service);
  if (service === undefined) return pass.syncRow("endpoints", undefined);
  const { closed } = readServiceAccess(service);
  const isBalancer = service.spec.type === "LoadBalancer" && closed === undefined;
  const HeldPorts = isBalancer ? yield* claimPorts(pass, service) : [];
  const Backends = yield* listUserBackends(pass, service);
  pass.syncRow("endpoints", {
    ...translateService(pass, service),
    ...(HeldPorts.length > 0 && { HeldPorts }),
    ...(Backends.length > 0 && { Backends }),
  });
  yield* syncEndpointObjects(pass, service);
  if (closed !== undefined)
    recordWarning(pass, service, "PortClosed", `The ports stay closed because of ${closed}`);
  if (!isBalancer) return pass.put({ ...service, status: { loadBalancer: {} } });
  const serving = yield* listServingAddresses(pass, service);
  pass.put({ ...service, status: reportClosedPorts(pass, service, serving) });
}

export function getEndpointName(namespace: string, serviceName: string): string {
  return `${serviceName}.${namespace}`;
}

function translateService(pass: ReconcileContext, service: Service): ServiceEndpointSpec {
  const { selector, clusterIP, externalName, ports = [], ...spec } = service.spec;
  const access = readServiceAccess(service);
  const { publishLocally } = SERVICE_OPTION_LABELS;
  const keepsClient = service.metadata.annotations?.[publishLocally] === "true";
  return {
    Name: getEndpointName(pass.namespace, service.metadata.name),
    Labels: keepsClient ? { [publishLocally]: "true" } : {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(service),
    Ports: ports.map((port) => translatePort(service, port, access)),
    ...(selector && { Selector: selector }),
    ...(clusterIP && clusterIP !== "None" && { Address: clusterIP }),
    ...(spec.type === "ExternalName" && externalName && { ExternalName: externalName }),
    ...(spec.publishNotReadyAddresses === true && { IncludeNotReady: true }),
    ...(spec.externalTrafficPolicy === "Local" && { LocalOnly: true }),
    ...(spec.sessionAffinity === "ClientIP" && { Sticky: true }),
  };
}

function translatePort(
  service: Service,
  port: ServicePort,
  { allow, closed }: ServiceAccess,
): EndpointPort {
  const published = new Set(port.nodePort === undefined ? [] : [port.nodePort]);
  // As in Kubernetes, the restrictions of a load balancer do not apply to its node ports.
  const external = service.spec.type === "LoadBalancer" ? port.port : port.nodePort;
  if (external !== undefined) {
    if (allow === undefined && closed === undefined) published.add(external);
    else published.delete(external);
  }
  return {
    ...(port.name && { Name: port.name }),
    Protocol: toProtocol(port.protocol),
    Port: port.port,
    TargetPort: port.targetPort,
    ...(published.size > 0 && { Published: [...published] }),
    ...(allow && external !== undefined && { Restricted: { Port: external, Allow: allow } }),
  };
}

/** Lists the addresses of the nodes that are asked to open the ports of a load balancer. */
function* listServingAddresses(
  pass: ReconcileContext,
  { spec }: Service,
): Steps<readonly string[]> {
  if (spec.externalTrafficPolicy !== "Local")
    return pass.getLoadBalancerStatus().loadBalancer?.ingress?.flatMap(({ ip }) => ip ?? []) ?? [];
  const addresses = new Set<string>();
  for (const pod of yield* pass.select("Pod", spec.selector && { matchLabels: spec.selector })) {
    const isServing = spec.publishNotReadyAddresses ? !isPodFinished(pod) : isPodReady(pod);
    if (isServing && !isTerminating(pod) && pod.status?.hostIP) addresses.add(pod.status.hostIP);
    yield;
  }
  return [...addresses].sort().slice(0, MAX_LOAD_BALANCER_ADDRESSES);
}

/**
 * Records an event for each port that a node cannot open, and returns the status without the nodes
 * that have none of the ports. If no node remains, all are listed for their node ports.
 */
function reportClosedPorts(
  pass: ReconcileContext,
  service: Service,
  addresses: readonly string[],
): LoadBalancerStatus {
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
  const open = addresses.filter((ip) => !closedAddresses.includes(ip));
  const ingress = (open.length > 0 ? open : addresses).map((ip) => ({ ip }));
  return { loadBalancer: ingress.length > 0 ? { ingress } : {} };
}

/** Keeps the ports that a load balancer holds, claims the free ones, and reports the others. */
function* claimPorts(pass: ReconcileContext, service: Service): Steps<readonly HeldPort[]> {
  const held = new Map(
    pass.listOwned("endpoints")[0]?.spec.HeldPorts?.map((one) => [one.Port, one]),
  );
  const claims: HeldPort[] = [];
  for (const { port, protocol } of service.spec.ports ?? []) {
    const Port = `${port}/${toProtocol(protocol)}`;
    let holder = held.has(Port) ? undefined : yield* findRival(pass, port, toProtocol(protocol));
    pass.subscribe(TOPICS.ingressProxy);
    // A node can serve routes on any port, so the order is recorded for all of them.
    const hasRoutes = protocol === "TCP" && pass.index.proxyUsage[port === 443 ? "https" : "http"];
    const PrecedesRoutes = held.get(Port)?.PrecedesRoutes === true || !hasRoutes;
    if (holder === undefined) claims.push({ Port, PrecedesRoutes });
    if (!PrecedesRoutes && INGRESS_PORTS.includes(port)) holder ??= "the ingress proxy";
    const message = `Port ${port} is used by ${holder}; use the node port instead`;
    if (holder !== undefined) recordWarning(pass, service, "PortInUse", message);
    yield;
  }
  return claims;
}

/** Describes the other service that holds a port or is next in line for it, if there is one. */
function* findRival(
  pass: ReconcileContext,
  port: number,
  protocol: string,
): Steps<string | undefined> {
  const publishers = ROW_INDEXES.servicesByPort(protocol, port);
  pass.subscribe(publishers);
  const [publisherId] = [...pass.index.members.get(publishers)].sort();
  if (publisherId !== undefined) return `service ${pass.view.services.get(publisherId)?.spec.Name}`;
  const nodePortUser = pass.view.idOf("resources", String(port)) ?? pass.id;
  pass.subscribe(nodePortUser);
  if (nodePortUser !== pass.id) return "a node port";
  const balancers = INDEXES.loadBalancersByPort(protocol, port);
  pass.subscribe(TOPICS.spec(balancers));
  const firstId = yield* pass.index.summarize(balancers, function* () {
    let oldest: ResourceRow | undefined;
    for (const id of [...pass.index.members.get(balancers)].sort()) {
      yield;
      const row = pass.view.resources.get(id);
      if (row?.object.kind !== "Service" || readServiceAccess(row.object).closed) continue;
      if (findHeldPort(pass.view, row, `${port}/${protocol}`)) return id;
      if (row.createIndex < (oldest?.createIndex ?? Infinity)) oldest = row;
    }
    return oldest?.id;
  });
  return firstId === pass.id ? undefined : "another load balancer";
}
