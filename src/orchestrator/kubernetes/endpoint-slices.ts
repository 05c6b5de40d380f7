import {
  type EndpointPort,
  listContainers,
  type ObjectReference,
  type Pod,
  type Service,
} from "../../model/kubernetes/index.ts";
import { MAX_ENDPOINTS_PER_SLICE } from "./limits.ts";
import { hashValue, isTerminating, toControllerReference } from "./objects.ts";
import { isPodFinished, isPodReady } from "./pod-status.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";

interface Backend {
  readonly ip: string;
  readonly ready: boolean;
  readonly location: { readonly nodeName: string; readonly targetRef: ObjectReference };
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
  const backends = pods.flatMap(
    (pod) => toBackend(pod, spec.publishNotReadyAddresses === true) ?? [],
  );
  const ports = yield* resolvePorts(service, pods);
  const ownerReferences = [toControllerReference(service)];
  const labels = { ...metadata.labels, "kubernetes.io/service-name": metadata.name };
  pass.put({
    ...pass.getOrCreate("EndpointSlice", `${metadata.name}-${hashValue(metadata.uid)}`, {
      labels,
      ownerReferences,
    }),
    addressType: "IPv4",
    ports,
    endpoints: backends.map(({ ip, ready, location }) => ({
      addresses: [ip],
      conditions: { ready, serving: ready, terminating: false },
      ...location,
    })),
  });
  yield;
  const listAddresses = (
    ready: boolean,
  ): readonly (Backend["location"] & { readonly ip: string })[] =>
    backends
      .filter((backend) => backend.ready === ready)
      .map(({ ip, location }) => ({ ip, ...location }));
  const subset = { addresses: listAddresses(true), notReadyAddresses: listAddresses(false), ports };
  pass.put({
    ...pass.getOrCreate("Endpoints", metadata.name, { ownerReferences }),
    subsets: backends.length === 0 ? [] : [subset],
  });
}

function toBackend(pod: Pod, isAlwaysReady: boolean): Backend | undefined {
  const ip = pod.status?.podIP;
  if (ip === undefined) return undefined;
  const { name, namespace = "", uid } = pod.metadata;
  const location = {
    nodeName: pod.spec.nodeName ?? "",
    targetRef: { kind: "Pod", namespace, name, uid },
  };
  return { ip, ready: isAlwaysReady || isPodReady(pod), location };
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
  return ports.flatMap(({ name = "", protocol, targetPort }) => {
    const port = typeof targetPort === "number" ? targetPort : declared.get(targetPort);
    return port === undefined ? [] : { name, port, protocol };
  });
}
