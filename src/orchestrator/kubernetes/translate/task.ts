import {
  type ContainerSpec,
  isProcessImage,
  type PortConfig,
  type Resources,
  type ServiceSpec,
  type TaskSpec,
} from "../../../model/index.ts";
import {
  type Container,
  listContainers,
  type PodSpec,
  type PodTemplateSpec,
  type StringMap,
} from "../../../model/kubernetes/index.ts";
import { ensurePodNetwork } from "../cluster.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { toProtocol, translateContainer } from "./container.ts";
import type { PodContext } from "./downward-api.ts";
import { translatePlacement } from "./placement.ts";
import { toResources } from "./units.ts";
import { toSecretOrConfigRef, translateVolumes } from "./volumes.ts";

/** The container label that records which pod template a task was translated from. */
const REVISION_LABEL = "io.kvorum.revision";
const CLUSTER_DOMAIN = "cluster.local";
/**
 * Maximum length of the prefix of a generated pod name. The prefix and the suffix together must fit
 * in a host name.
 */
const MAX_GENERATED_PREFIX_LENGTH = 55;
const RESTARTS = { Always: "always", OnFailure: "on-failure", Never: "never" } as const;

export interface PodSource {
  readonly template: PodTemplateSpec;
  /** The revision of the pod template. Tasks are replaced only when the revision changes. */
  readonly revision: string;
  readonly instance: NonNullable<TaskSpec["Instance"]>;
}

export function getTaskRevision({ ContainerSpec: container }: TaskSpec): string | undefined {
  return container?.Labels?.[REVISION_LABEL];
}

export function withTemplateLabels(template: PodTemplateSpec, labels: StringMap): PodTemplateSpec {
  return {
    ...template,
    metadata: { ...template.metadata, labels: { ...template.metadata?.labels, ...labels } },
  };
}

/** Translates a pod template. Returns `undefined` until the pod network exists. */
export function translatePod(
  pass: ReconcileContext,
  { template, revision, instance }: PodSource,
): Pick<ServiceSpec, "TaskTemplate" | "EndpointSpec"> | undefined {
  const pod = { ...template, namespace: pass.namespace };
  const { spec } = pod;
  const isProcess = spec.containers.every(({ image }) => isProcessImage(image));
  const networkId = isProcess ? "" : findNetwork(pass, spec);
  if (networkId === undefined) return undefined;
  const shared = buildSharedOptions(pass, pod, isProcess);
  const translate = (container: Container): ContainerSpec => ({
    ...shared,
    ...translateContainer(pod, container),
  });
  const [main, ...sidecars] = spec.containers.map(translate);
  const fsGroup = spec.securityContext?.fsGroup;
  const prefix =
    instance.Suffix === "id"
      ? instance.Prefix.slice(0, MAX_GENERATED_PREFIX_LENGTH)
      : instance.Prefix;
  const task: TaskSpec = {
    ContainerSpec: { ...main, Labels: { [REVISION_LABEL]: revision } },
    InitContainers: (spec.initContainers ?? []).map((container) => ({
      ...translate(container),
      ...(container.restartPolicy === "Always" && { Background: true }),
    })),
    Sidecars: sidecars,
    Volumes: translateVolumes(pod),
    ContainerRestart: RESTARTS[spec.restartPolicy],
    Namespace: pod.namespace,
    Labels: pod.metadata?.labels ?? {},
    Instance: { ...instance, Prefix: prefix },
    Resources: { Reservations: sumRequests(spec) },
    Placement: translatePlacement(spec),
    Networks: isProcess ? [] : [{ Target: networkId }],
    ForceUpdate: 0,
    Runtime: "container",
    ...(spec.subdomain && { Domain: `${spec.subdomain}.${pod.namespace}.svc.${CLUSTER_DOMAIN}` }),
    ...(fsGroup !== undefined && { VolumeGroup: fsGroup }),
    ...(spec.shareProcessNamespace === true && { PidMode: "task" }),
    ...(spec.hostPID === true && { PidMode: "host" }),
    ...(spec.hostIPC === true && { IpcMode: "host" }),
  };
  // Pods are reached through Services, so the service itself needs no virtual IP.
  return { TaskTemplate: task, EndpointSpec: { Mode: "dnsrr", Ports: listHostPorts(spec) } };
}

function findNetwork(pass: ReconcileContext, { hostNetwork }: PodSpec): string | undefined {
  return hostNetwork === true ? pass.view.idOf("networks", "host") : ensurePodNetwork(pass);
}

/** Returns the options that all containers of a pod have in common. */
function buildSharedOptions(
  pass: ReconcileContext,
  pod: PodContext,
  isProcess: boolean,
): ContainerSpec {
  const {
    hostname,
    hostAliases,
    imagePullSecrets,
    serviceAccountName = "default",
    enableServiceLinks,
  } = pod.spec;
  const pullSecrets =
    imagePullSecrets ?? pass.get("ServiceAccount", serviceAccountName)?.imagePullSecrets ?? [];
  return {
    Env: enableServiceLinks === false ? [] : listServiceLinks(pass),
    PullSecrets: pullSecrets.map(({ name = "" }) =>
      toSecretOrConfigRef(pod, "secret", { name, optional: true }),
    ),
    ...(hostname && { Hostname: hostname }),
    ...(hostAliases && {
      // Emit one entry per host name, because the agent uses only the first name of each entry.
      Hosts: hostAliases.flatMap(({ ip, hostnames = [] }) =>
        hostnames.map((name) => `${ip} ${name}`),
      ),
    }),
    ...(!isProcess && { DNSConfig: translateDns(pod) }),
  };
}

/**
 * Returns the `NAME_SERVICE_HOST` and `NAME_SERVICE_PORT` environment variables for each existing
 * Service, including variables for named ports.
 */
function listServiceLinks(pass: ReconcileContext): readonly string[] {
  const toVariable = (name: string): string => name.toUpperCase().replaceAll("-", "_");
  return pass.list("Service").flatMap(({ metadata, spec: { clusterIP = "None", ports = [] } }) => {
    const [first] = ports;
    if (clusterIP === "None" || first === undefined) return [];
    const prefix = `${toVariable(metadata.name)}_SERVICE`;
    const named = ports.flatMap(({ name, port }) =>
      name ? `${prefix}_PORT_${toVariable(name)}=${port}` : [],
    );
    return [`${prefix}_HOST=${clusterIP}`, `${prefix}_PORT=${first.port}`, ...named];
  });
}

function translateDns({ namespace, spec }: PodContext): NonNullable<ContainerSpec["DNSConfig"]> {
  const { nameservers = [], searches = [], options = [] } = spec.dnsConfig ?? {};
  const usesCluster = spec.hostNetwork !== true && spec.dnsPolicy.startsWith("ClusterFirst");
  const domains = usesCluster
    ? [`${namespace}.svc.${CLUSTER_DOMAIN}`, `svc.${CLUSTER_DOMAIN}`, CLUSTER_DOMAIN]
    : [];
  const all =
    usesCluster && !options.some(({ name }) => name === "ndots")
      ? [{ name: "ndots", value: "5" }, ...options]
      : options;
  return {
    Nameservers: nameservers,
    Search: [...domains, ...searches],
    Options: all.map(({ name = "", value }) => (value === undefined ? name : `${name}:${value}`)),
  };
}

/**
 * Returns a pod's effective resource requests. For each resource, this is the sum over the
 * containers that run concurrently, or the largest request of an init container if that is greater.
 */
function sumRequests({ containers, initContainers = [] }: PodSpec): Resources {
  const getRequests = ({ resources }: Container): Resources =>
    toResources({ ...resources?.limits, ...resources?.requests });
  const running = [
    ...containers,
    ...initContainers.filter(({ restartPolicy }) => restartPolicy === "Always"),
  ];
  const total = (name: "NanoCPUs" | "MemoryBytes"): number =>
    Math.max(
      running.reduce((sum, container) => sum + (getRequests(container)[name] ?? 0), 0),
      ...initContainers.map((container) => getRequests(container)[name] ?? 0),
    );
  return { NanoCPUs: total("NanoCPUs"), MemoryBytes: total("MemoryBytes") };
}

function listHostPorts(spec: PodSpec): readonly PortConfig[] {
  if (spec.hostNetwork === true) return [];
  const ports = listContainers(spec).flatMap((container) => container.ports ?? []);
  return ports.flatMap(({ hostPort, hostIP, containerPort, protocol }): readonly PortConfig[] =>
    hostPort
      ? [
          {
            Protocol: toProtocol(protocol),
            TargetPort: containerPort,
            PublishedPort: hostPort,
            PublishMode: "host",
            ...(hostIP && { HostIp: hostIP }),
          },
        ]
      : [],
  );
}
