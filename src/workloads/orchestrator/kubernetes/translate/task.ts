import {
  type Container,
  listContainers,
  type PodSpec,
  type PodTemplateSpec,
  type StringMap,
} from "../../../../model/kubernetes/index.ts";
import {
  type ContainerSpec,
  isProcessImage,
  type PortConfig,
  type ServiceSpec,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import { ensurePodNetwork } from "../cluster.ts";
import { listPodGates } from "../pod-tasks.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { REVISION_LABEL } from "../workloads/template-revision.ts";
import { addApiAccess, mountApiAccess } from "./api-access.ts";
import { toProtocol, translateContainer } from "./container.ts";
import type { PodContext } from "./downward-api.ts";
import { translatePlacement } from "./placement.ts";
import { sumRequests } from "./requests.ts";
import { NO_LINKS, translateServiceLinks } from "./service-links.ts";
import { secondsToNanos } from "./units.ts";
import { toSecretOrConfigRef, translateVolumes } from "./volumes.ts";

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
  readonly uid?: PodContext["uid"];
}

export function withTemplateLabels(template: PodTemplateSpec, labels: StringMap): PodTemplateSpec {
  return {
    ...template,
    metadata: { ...template.metadata, labels: { ...template.metadata?.labels, ...labels } },
  };
}

/** Translates a pod template. Returns `undefined` until the pod network exists. */
export function* translatePod(
  pass: ReconcileContext,
  { template, revision, instance, uid }: PodSource,
): Steps<Pick<ServiceSpec, "TaskTemplate" | "EndpointSpec"> | undefined> {
  const pod = {
    ...template,
    spec: mountApiAccess(pass, template.spec),
    namespace: pass.namespace,
    uid,
  };
  const { spec } = pod;
  const isProcess = spec.containers.every(({ image }) => isProcessImage(image));
  const networkId = isProcess ? "" : findNetwork(pass, spec);
  if (networkId === undefined) return undefined;
  const shared = buildSharedOptions(pass, pod, isProcess);
  const links =
    spec.enableServiceLinks === false ? NO_LINKS : yield* translateServiceLinks(pass, spec);
  const translate = function* (containers: readonly Container[]): Steps<ContainerSpec[]> {
    const translated: ContainerSpec[] = [];
    for (const container of containers) {
      const own = translateContainer(pod, container);
      const EnvSources = [...links.EnvSources, ...(own.EnvSources ?? [])];
      translated.push({ ...shared, Env: links.Env, ...own, EnvSources });
      yield;
    }
    return translated;
  };
  const [main, ...sidecars] = yield* translate(spec.containers);
  const initContainers = yield* translate(spec.initContainers ?? []);
  const { fsGroup, fsGroupChangePolicy: policy } = spec.securityContext ?? {};
  const prefix =
    instance.Suffix === "id"
      ? instance.Prefix.slice(0, MAX_GENERATED_PREFIX_LENGTH)
      : instance.Prefix;
  const Gates = listPodGates({ spec });
  const task: TaskSpec = {
    ContainerSpec: { ...main, Labels: { [REVISION_LABEL]: revision } },
    InitContainers: initContainers.map((container, at) => ({
      ...container,
      ...(spec.initContainers?.[at]?.restartPolicy === "Always" && { Background: true }),
    })),
    Sidecars: sidecars,
    Volumes: translateVolumes(pod),
    ContainerRestart: RESTARTS[spec.restartPolicy],
    Namespace: pod.namespace,
    Labels: pod.metadata?.labels ?? {},
    Instance: { ...instance, Prefix: prefix },
    // As in Kubernetes, a container cannot exceed its memory limit by swapping.
    Resources: { Reservations: sumRequests(spec), ...(!isProcess && { SwapBytes: 0 }) },
    Placement: translatePlacement(pod),
    Networks: isProcess ? [] : [{ Target: networkId }],
    ForceUpdate: 0,
    Runtime: "container",
    ...(Gates.length > 0 && { Gates }),
    ...(spec.activeDeadlineSeconds && {
      ActiveDeadline: secondsToNanos(spec.activeDeadlineSeconds),
    }),
    ...(spec.subdomain && { Domain: `${spec.subdomain}.${pod.namespace}.svc.${CLUSTER_DOMAIN}` }),
    ...(fsGroup !== undefined && {
      VolumeGroup: fsGroup,
      VolumeGroupChange: policy === "OnRootMismatch" ? "on-root-mismatch" : "always",
    }),
    ...(spec.shareProcessNamespace === true && { PidMode: "task" }),
    ...(spec.hostPID === true && { PidMode: "host" }),
    ...(spec.hostIPC === true && { IpcMode: "host" }),
  };
  // Pods are reached through Services, so the service itself needs no virtual IP.
  return {
    TaskTemplate: addApiAccess(pass, spec, task),
    EndpointSpec: { Mode: "dnsrr", Ports: listHostPorts(spec) },
  };
}

function findNetwork(pass: ReconcileContext, spec: PodSpec): string | undefined {
  if (spec.hostNetwork !== true) return ensurePodNetwork(pass);
  // A node reaches the cluster's DNS through the pod network.
  if (usesClusterDns(spec)) ensurePodNetwork(pass);
  return pass.view.idOf("networks", "host");
}

function usesClusterDns({ dnsPolicy, hostNetwork }: PodSpec): boolean {
  return dnsPolicy === "ClusterFirstWithHostNet" || (dnsPolicy === "ClusterFirst" && !hostNetwork);
}

/** Returns the options that all containers of a pod have in common. */
function buildSharedOptions(
  pass: ReconcileContext,
  pod: PodContext,
  isProcess: boolean,
): ContainerSpec {
  const { hostname, hostAliases, imagePullSecrets, serviceAccountName = "default" } = pod.spec;
  const pullSecrets =
    imagePullSecrets ?? pass.peek("ServiceAccount", serviceAccountName)?.imagePullSecrets ?? [];
  return {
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

function translateDns({ namespace, spec }: PodContext): NonNullable<ContainerSpec["DNSConfig"]> {
  const { nameservers = [], searches = [], options = [] } = spec.dnsConfig ?? {};
  const usesCluster = usesClusterDns(spec);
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

function listHostPorts(spec: PodSpec): readonly PortConfig[] {
  if (spec.hostNetwork === true) return [];
  const ports = listContainers(spec).flatMap((container) => container.ports ?? []);
  return ports
    .filter(({ hostPort }) => hostPort)
    .map(({ hostPort = 0, hostIP, containerPort, protocol }) => ({
      Protocol: toProtocol(protocol),
      TargetPort: containerPort,
      PublishedPort: hostPort,
      PublishMode: "host",
      ...(hostIP && { HostIp: hostIP }),
    }));
}
