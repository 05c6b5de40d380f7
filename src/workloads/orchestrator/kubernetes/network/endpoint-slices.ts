import { isIPv4 } from "node:net";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { containsAddress, parseCidrs } from "../../../../lib/util/net/subnet.ts";
import { MAX_PORT } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  type EndpointPort,
  type Endpoints,
  listContainers,
  type ObjectReference,
  type Pod,
  SERVICE_NAME_LABEL,
  SERVICE_SUBNET,
  type Service,
} from "../../../../model/kubernetes/index.ts";
import type { ListedBackend } from "../../../../model/workload/index.ts";
import { recordWarning } from "../events.ts";
import { isNamespaceTerminating } from "../garbage.ts";
import { MAX_ENDPOINTS_PER_SLICE } from "../limits.ts";
import { hashValue, isTerminating, toControllerReference, withMetadata } from "../objects.ts";
import { getPodAddress, isPodFinished, isPodReady } from "../pod-status.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { validateDnsLabel } from "../registry/validation/names.ts";
import type { Steps } from "../steps.ts";
import { INDEXES, ROW_INDEXES } from "../topics.ts";
import { allowsAnyAddress, markAnyAddress } from "./address-trust.ts";

const MANAGER_LABEL = "endpointslice.kubernetes.io/managed-by";
const SLICE_CONTROLLER = "endpointslice-controller.k8s.io";
const MIRRORING_CONTROLLER = "endpointslicemirroring-controller.k8s.io";
/** Addresses that mean something else on each node, and cluster IPs. */
const UNROUTABLE_SUBNETS = parseCidrs(
  `0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 224.0.0.0/3 ${SERVICE_SUBNET}`.split(" "),
);

interface Backend {
  readonly ip: string;
  readonly ready: boolean;
  readonly location: {
    readonly hostname?: string;
    readonly nodeName: string;
    readonly targetRef: ObjectReference;
  };
}

/**
 * Publishes a Service's pods in an EndpointSlice and an Endpoints object. These objects are
 * informational and are not used for routing.
 */
export function* syncEndpointObjects(pass: ReconcileContext, service: Service): Steps {
  const { metadata, spec } = service;
  if (spec.selector === undefined || spec.type === "ExternalName" || isTerminating(service)) return;
  const pods = (yield* pass.select("Pod", { matchLabels: spec.selector }))
    .filter((pod) => !isPodFinished(pod) && !isTerminating(pod))
    .slice(0, MAX_ENDPOINTS_PER_SLICE);
  const backends = pods.flatMap((pod) => toBackend(pod, service) ?? []);
  const ports = yield* resolvePorts(service, pods);
  const ownerReferences = [toControllerReference(service)];
  // Collectors select these objects by the labels of their Service.
  const labels = {
    ...metadata.labels,
    ...(spec.clusterIP === "None" && { "service.kubernetes.io/headless": "" }),
  };
  const slice = pass.getOrCreate("EndpointSlice", `${metadata.name}-${hashValue(metadata.uid)}`, {
    ownerReferences,
  });
  const inSlice = pass.get("EndpointSlice", slice.metadata.name)?.endpoints;
  putBackends(pass, backends, inSlice, (listed) => ({
    ...withMetadata(slice, {
      labels: { ...labels, [SERVICE_NAME_LABEL]: metadata.name, [MANAGER_LABEL]: SLICE_CONTROLLER },
    }),
    addressType: "IPv4",
    ports,
    endpoints: listed.map(({ ip, ready, location }) => ({
      addresses: [ip],
      conditions: { ready, serving: ready, terminating: false },
      ...location,
    })),
  }));
  yield;
  const inSubsets = pass
    .get("Endpoints", metadata.name)
    ?.subsets?.flatMap(({ addresses = [], notReadyAddresses = [] }) => [
      ...addresses,
      ...notReadyAddresses,
    ]);
  // The addresses come from pod statuses, so they lose the trust of an earlier writer.
  const endpoints = pass.getOrCreate("Endpoints", metadata.name, { ownerReferences });
  putBackends(pass, backends, inSubsets, (listed) => ({
    ...withMetadata(markAnyAddress(endpoints, false), {
      labels: { ...labels, "endpoints.kubernetes.io/managed-by": "endpoint-controller" },
    }),
    subsets: listed.length === 0 ? [] : [{ ...groupByReadiness(listed), ports }],
  }));
}

/**
 * Stages an object that lists backends. After the quota has refused a write, it first updates only
 * the stored entries, which needs no room, so that the address of a dead pod never stays listed.
 */
function putBackends(
  pass: ReconcileContext,
  backends: readonly Backend[],
  stored: readonly { readonly targetRef?: ObjectReference }[] | undefined,
  build: (listed: readonly Backend[]) => AnyKubeObject,
): void {
  if (!pass.wasOverQuota || stored === undefined) return pass.put(build(backends));
  const uids = new Set(stored.map(({ targetRef }) => targetRef?.uid));
  const pruned = build(backends.filter(({ location }) => uids.has(location.targetRef.uid)));
  const isPruned = deepEqual(pass.peek(pruned.kind, pruned.metadata.name), pruned);
  pass.put(isPruned ? build(backends) : pruned);
}

function groupByReadiness(backends: readonly Backend[]): NonNullable<Endpoints["subsets"]>[number] {
  const list = (isReady: boolean) =>
    backends
      .filter(({ ready }) => ready === isReady)
      .map(({ ip, location }) => ({ ip, ...location }));
  return { addresses: list(true), notReadyAddresses: list(false) };
}

function toBackend(pod: Pod, { metadata, spec }: Service): Backend | undefined {
  const ip = pod.status?.podIP;
  if (ip === undefined) return undefined;
  const { name, namespace = "", uid } = pod.metadata;
  const { hostname, subdomain } = pod.spec;
  const location = {
    ...(hostname && subdomain === metadata.name && { hostname }),
    nodeName: pod.spec.nodeName ?? "",
    targetRef: { kind: "Pod", namespace, name, uid },
  };
  return { ip, ready: spec.publishNotReadyAddresses === true || isPodReady(pod), location };
}

/**
 * Resolves a Service's target ports to numbers. A named port is looked up in the first pod that
 * declares the name.
 */
function* resolvePorts({ spec }: Service, pods: readonly Pod[]): Steps<readonly EndpointPort[]> {
  const { ports = [] } = spec;
  const hasNames = ports.some(({ targetPort }) => typeof targetPort !== "number");
  const declared = new Map<string | undefined, number>();
  for (const pod of hasNames ? pods : []) {
    for (const container of listContainers(pod.spec))
      for (const { name, containerPort } of container.ports ?? [])
        if (!declared.has(name)) declared.set(name, containerPort);
    yield;
  }
  return ports.flatMap(({ name = "", protocol, appProtocol, targetPort }) => {
    const port = typeof targetPort === "number" ? targetPort : declared.get(targetPort);
    return port === undefined ? [] : { name, port, protocol, ...(appProtocol && { appProtocol }) };
  });
}

/** Copies each subset of the Endpoints of a Service without a selector to an EndpointSlice. */
export function* mirrorEndpoints(pass: ReconcileContext, service: Service | undefined): Steps {
  const source = service && !service.spec.selector ? pass.get("Endpoints", pass.name) : undefined;
  const isSkipped = source?.metadata.labels?.["endpointslice.kubernetes.io/skip-mirror"] === "true";
  const names = new Set<string>();
  if (source && !isSkipped && !isTerminating(source) && !isNamespaceTerminating(pass)) {
    const own = { [SERVICE_NAME_LABEL]: pass.name, [MANAGER_LABEL]: MIRRORING_CONTROLLER };
    const labels = { ...source.metadata.labels, ...own };
    const ownerReferences = [toControllerReference(source)];
    const subsets = source.subsets?.slice(0, MAX_ENDPOINTS_PER_SLICE) ?? [];
    for (const { addresses = [], notReadyAddresses = [], ports = [] } of subsets) {
      const name = `${pass.name}-${hashValue([source.metadata.uid, names.size])}`;
      names.add(name);
      const header = pass.getOrCreate("EndpointSlice", name, { ownerReferences });
      yield pass.put({
        ...markAnyAddress(withMetadata(header, { labels }), allowsAnyAddress(source)),
        addressType: "IPv4",
        ports: ports.map((port) => ({ name: "", ...port })),
        endpoints: [...addresses, ...notReadyAddresses].map(({ ip, ...location }, at) => ({
          addresses: [ip],
          conditions: { ready: at < addresses.length },
          ...location,
        })),
      });
    }
  }
  for (const slice of pass.list(INDEXES.slices(pass.namespace, pass.name))) {
    const { name, labels } = slice.metadata;
    if (labels?.[MANAGER_LABEL] === MIRRORING_CONTROLLER && !names.has(name)) pass.delete(slice);
    yield;
  }
}

/** Returns the ready addresses that users have listed, and records an event if one is unusable. */
export function* listUserBackends(
  pass: ReconcileContext,
  service: Service,
): Steps<ListedBackend[]> {
  const backends: ListedBackend[] = [];
  let podAddresses: ReadonlySet<string | undefined> | undefined;
  let problem: string | undefined;
  for (const slice of pass.list(INDEXES.slices(pass.namespace, pass.name))) {
    if (slice.metadata.labels?.[MANAGER_LABEL] === SLICE_CONTROLLER) continue;
    const valid = slice.ports?.filter(({ port = 0 }) => port > 0 && port <= MAX_PORT);
    const byName = new Map(valid?.map(({ name = "", port }) => [name, port]));
    const Ports = service.spec.ports?.map(({ name = "" }) => byName.get(name) ?? 0) ?? [];
    if (!allowsAnyAddress(slice)) podAddresses ??= yield* listPodAddresses(pass);
    for (const { addresses, conditions, hostname = "" } of slice.endpoints ?? []) {
      yield;
      if (conditions?.ready === false) continue;
      const Address = addresses?.[0] ?? "";
      if (!isIPv4(Address) || UNROUTABLE_SUBNETS.some((each) => containsAddress(each, Address)))
        problem ??= `${Address} gets no traffic, because it is not a routable IPv4 address`;
      else if (!allowsAnyAddress(slice) && !podAddresses?.has(Address))
        problem ??= `${Address} gets no traffic, because it is not a pod of this namespace. Write its Endpoints or EndpointSlice again with a token that has host access`;
      else if (backends.length === MAX_ENDPOINTS_PER_SLICE)
        problem ??= `Only the first ${backends.length} listed addresses get traffic`;
      else backends.push({ Address, Hostname: validateDnsLabel(hostname) ? "" : hostname, Ports });
    }
  }
  if (problem !== undefined) recordWarning(pass, service, "AddressIgnored", problem);
  return backends;
}

/** Reads the addresses from the tasks, because clients can write a pod's status. */
function* listPodAddresses(pass: ReconcileContext): Steps<ReadonlySet<string | undefined>> {
  const key = ROW_INDEXES.running(pass.namespace);
  pass.subscribe(key);
  const addresses = new Set<string | undefined>();
  for (const id of pass.index.members.get(key)) {
    const task = pass.view.tasks.get(id);
    if (task !== undefined) addresses.add(getPodAddress(task));
    yield;
  }
  return addresses;
}
