import type { RandomSource } from "../../../../lib/platform/index.ts";
import { assert } from "../../../../lib/util/assert.ts";
import {
  containsAddress,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
} from "../../../../lib/util/net/subnet.ts";
import { buildResourceId, getResource } from "../../../../model/index.ts";
import {
  API_SERVICE,
  SERVICE_SUBNET,
  type Service,
  type ServicePort,
} from "../../../../model/kubernetes/index.ts";
import {
  createInvalidObjectError,
  omitFields,
  StatusError,
} from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { DYNAMIC_PORT_RANGE_END, DYNAMIC_PORT_RANGE_START } from "../../plan/index.ts";
import { FieldErrorCollector } from "./validation/checker.ts";

type ServiceSpec = Service["spec"];

/**
 * Number of reserved addresses at the start of the cluster IP range. They are assigned only to
 * services that request them explicitly.
 */
const RESERVED_ADDRESSES = 256;
const IP_FIELDS = ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"];

interface Allocation {
  /** The ID of the service's row. */
  readonly id: string;
  readonly stored: ServiceSpec | undefined;
  readonly view: WorkloadStateView;
  readonly random: RandomSource;
  readonly check: FieldErrorCollector;
}

/**
 * Assigns a cluster IP and node ports to a service. If an update omits them, the stored values are
 * kept. If a concurrent write has taken the same value, the table's unique index rejects this
 * write.
 */
export function allocateClusterIpAndNodePorts(
  service: Service,
  { view, random }: Pick<Allocation, "view" | "random">,
): Service {
  const { namespace, name } = service.metadata;
  const row = getResource(view.resources, "Service", namespace, name);
  const id = buildResourceId("Service", namespace, name);
  const check = new FieldErrorCollector();
  const allocation = { id, stored: row?.object.spec, view, random, check: check.at("spec") };
  const current = dropStaleFields(service.spec, allocation.stored);
  const spec = withNodePorts(withClusterIp(current, allocation), allocation);
  if (check.errors.length > 0)
    throw createInvalidObjectError({ kind: "Service", name }, check.errors);
  return { ...service, spec };
}

function hasNodePorts({ type }: ServiceSpec): boolean {
  return type === "NodePort" || type === "LoadBalancer";
}

/** Clears the fields that the service's previous type required but its new type does not allow. */
function dropStaleFields(spec: ServiceSpec, stored: ServiceSpec | undefined): ServiceSpec {
  if (stored === undefined || stored.type === spec.type) return spec;
  const stale = [
    ...(spec.type === "ExternalName" ? [...IP_FIELDS, "internalTrafficPolicy"] : []),
    ...(spec.type === "LoadBalancer" ? [] : ["allocateLoadBalancerNodePorts"]),
    ...(hasNodePorts(spec) ? [] : ["externalTrafficPolicy"]),
  ];
  const ports = hasNodePorts(spec) ? spec.ports : spec.ports?.map(withoutNodePort);
  return { ...omitFields(spec, ...stale), type: spec.type, ...(ports && { ports }) };
}

function withoutNodePort({ nodePort: _dropped, ...port }: ServicePort): ServicePort {
  return port;
}

function withClusterIp(spec: ServiceSpec, allocation: Allocation): ServiceSpec {
  if (spec.type === "ExternalName") return spec;
  const { id, view, stored, random, check } = allocation;
  const subnet = parseSubnet(SERVICE_SUBNET);
  assert(subnet !== undefined, "the service subnet is valid");
  const isTaken = (address: string): boolean => (view.idOf("resources", address) ?? id) !== id;
  const requested = spec.clusterIP ?? spec.clusterIPs?.[0] ?? stored?.clusterIP;
  if (requested !== undefined && requested !== "None") {
    const reject = (cause: string): void =>
      check.at("clusterIPs").invalid([requested], `failed to allocate IP ${requested}: ${cause}`);
    const isReserved = requested === API_SERVICE.address && requested !== stored?.clusterIP;
    if (requested.includes(":") || !containsAddress(subnet, requested))
      reject(`the provided IP is not in the valid range. The range is ${SERVICE_SUBNET}`);
    else if (isTaken(requested) || isReserved) reject("provided IP is already allocated");
  }
  const size = Number(getSubnetSize(subnet)) - RESERVED_ADDRESSES - 1;
  const getAddress = (at: number): string =>
    formatSubnetAddress(subnet, BigInt(RESERVED_ADDRESSES + at));
  const clusterIP = requested ?? pickFree("cluster IP", { size, isTaken, random }, getAddress);
  const defaults = { ipFamilies: ["IPv4"], ipFamilyPolicy: "SingleStack" };
  return { ...defaults, ...spec, clusterIP, clusterIPs: [clusterIP] };
}

function withNodePorts(spec: ServiceSpec, allocation: Allocation): ServiceSpec {
  if (!hasNodePorts(spec) || spec.ports === undefined) return spec;
  const { stored, random, check } = allocation;
  const held = stored?.ports ?? [];
  for (const [at, { nodePort }] of spec.ports.entries()) {
    if (nodePort === undefined || held.some((port) => port.nodePort === nodePort)) continue;
    const field = check.at("ports").item(at).at("nodePort");
    const range = `The range of valid ports is ${DYNAMIC_PORT_RANGE_START}-${DYNAMIC_PORT_RANGE_END}`;
    if (nodePort < DYNAMIC_PORT_RANGE_START || nodePort > DYNAMIC_PORT_RANGE_END)
      field.invalid(nodePort, `provided port is not in the valid range. ${range}`);
    else if (isPortOpen(allocation, nodePort))
      field.invalid(nodePort, "provided port is already allocated");
  }
  const requested = new Set(spec.ports.map(({ nodePort }) => nodePort));
  const own = new Set([...requested, ...held.map((port) => port.nodePort)]);
  const isTaken = (port: number): boolean => own.has(port) || isPortOpen(allocation, port);
  const size = DYNAMIC_PORT_RANGE_END - DYNAMIC_PORT_RANGE_START + 1;
  const ports = spec.ports.map((port) => {
    if (port.nodePort !== undefined) return port;
    const previous = held.find(({ name }) => name === port.name)?.nodePort;
    if (previous !== undefined && !requested.has(previous)) return { ...port, nodePort: previous };
    if (spec.allocateLoadBalancerNodePorts === false) return port;
    const nodePort = pickFree(
      "node port",
      { size, isTaken, random },
      (at) => DYNAMIC_PORT_RANGE_START + at,
    );
    own.add(nodePort);
    return { ...port, nodePort };
  });
  return { ...spec, ports };
}

/** Reports whether another service, of Kubernetes or Swarm, opens a port on the nodes. */
export function isPortOpen({ id, view }: Pick<Allocation, "id" | "view">, port: number): boolean {
  return (
    view.resourcesOfPort(port).some((row) => row.id !== id) || view.servicesOfPort(port).length > 0
  );
}

/** Returns the first free value of a range, starting at a random position. */
function pickFree<T>(
  what: string,
  range: {
    readonly size: number;
    readonly isTaken: (value: T) => boolean;
    readonly random: RandomSource;
  },
  getValue: (at: number) => T,
): T {
  const start = range.random.int(range.size);
  for (let step = 0; step < range.size; step++) {
    const value = getValue((start + step) % range.size);
    if (!range.isTaken(value)) return value;
  }
  throw new StatusError(500, "InternalError", `failed to allocate a ${what}: range is full`);
}
