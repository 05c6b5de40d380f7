import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type AnyKubeObject,
  type EndpointPort,
  listContainers,
  type ObjectReference,
  type Pod,
  type Service,
} from "../../../model/kubernetes/index.ts";
import { MAX_ENDPOINTS_PER_SLICE } from "../limits.ts";
import { hashValue, isTerminating, toControllerReference, withMetadata } from "../objects.ts";
import { isPodFinished, isPodReady } from "../pod-status.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";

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
      labels: {
        ...labels,
        "kubernetes.io/service-name": metadata.name,
        "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
      },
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
  putBackends(pass, backends, inSubsets, (listed) => ({
    ...withMetadata(pass.getOrCreate("Endpoints", metadata.name, { ownerReferences }), {
      labels: { ...labels, "endpoints.kubernetes.io/managed-by": "endpoint-controller" },
    }),
    subsets:
      listed.length === 0
        ? []
        : [
            {
              addresses: listAddresses(listed, true),
              notReadyAddresses: listAddresses(listed, false),
              ports,
            },
          ],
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

function listAddresses(
  backends: readonly Backend[],
  ready: boolean,
): readonly (Backend["location"] & { readonly ip: string })[] {
  return backends
    .filter((backend) => backend.ready === ready)
    .map(({ ip, location }) => ({ ip, ...location }));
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
