import { posix } from "node:path";
import type {
  Container,
  EnvVar,
  PodSpec,
  Probe,
  ProbeHandler,
  Protocol,
  SecurityContext,
} from "../../../../model/kubernetes/index.ts";
import {
  type ContainerAction,
  type ContainerPort,
  type ContainerSpec,
  type EnvSource,
  isProcessImage,
  type Privileges,
  type Resources,
  type Probe as TaskProbe,
} from "../../../../model/workload/index.ts";
import { MAX_TERMINATION_GRACE_SECONDS } from "../limits.ts";
import { type PodContext, resolveFieldRef, resolveResourceVariable } from "./downward-api.ts";
import { secondsToNanos, toResources } from "./units.ts";
import { findVolume, toSecretOrConfigRef, translateMount } from "./volumes.ts";

/** The smallest CPU limit that Linux can enforce. The kubelet also rounds up to this value. */
const MIN_CPU_LIMIT_NANOS = 10_000_000;
/** The range of CPU shares that Linux accepts. */
const MIN_CPU_SHARES = 2;
const MAX_CPU_SHARES = 262_144;
/** Programs recognize probes by this header, for example to keep them out of their logs. */
const PROBE_USER_AGENT = { Name: "User-Agent", Value: "kube-probe/1.34" };
const PULL_POLICIES = { Always: "always", IfNotPresent: "missing", Never: "never" } as const;
const PROTOCOLS = { TCP: "tcp", UDP: "udp", SCTP: "sctp" } as const;

export function toProtocol(protocol: Protocol): ContainerPort["Protocol"] {
  return PROTOCOLS[protocol];
}

export function translateContainer(pod: PodContext, container: Container): ContainerSpec {
  const { command, args, workingDir, ports, volumeMounts, lifecycle } = container;
  const { startupProbe, readinessProbe, livenessProbe } = container;
  return {
    Name: container.name,
    Image: container.image,
    PullPolicy: PULL_POLICIES[container.imagePullPolicy],
    Expansion: "variables",
    EnvSources: translateEnvironment(pod, container),
    Limits: translateLimits(container),
    ...(!isProcessImage(container.image) && { CpuShares: toCpuShares(container) }),
    ExitOutput: translateExitOutput(pod, container),
    StopGracePeriod: secondsToNanos(
      Math.min(pod.spec.terminationGracePeriodSeconds, MAX_TERMINATION_GRACE_SECONDS),
    ),
    // Kubernetes ignores the health check of an image.
    Healthcheck: { Test: ["NONE"] },
    ...(command && { Command: command }),
    ...(args && { Args: args }),
    ...(workingDir && { Dir: workingDir }),
    ...(container.tty === true && { TTY: true }),
    ...(container.stdin === true && { OpenStdin: true, StdinOnce: container.stdinOnce === true }),
    ...(volumeMounts && { Mounts: volumeMounts.map((mount) => translateMount(pod, mount)) }),
    ...(ports && {
      Ports: ports.map(({ name, containerPort, protocol }) => ({
        ...(name && { Name: name }),
        Port: containerPort,
        Protocol: toProtocol(protocol),
      })),
    }),
    Probes: {
      ...(startupProbe && { Startup: translateProbe(startupProbe) }),
      ...(readinessProbe && { Readiness: translateProbe(readinessProbe) }),
      ...(livenessProbe && { Liveness: translateProbe(livenessProbe) }),
    },
    Hooks: {
      ...(lifecycle?.postStart && { PostStart: [translateHandler(lifecycle.postStart)] }),
      ...(lifecycle?.preStop && { PreStop: [translateHandler(lifecycle.preStop)] }),
    },
    ...translateSecurityContext(pod.spec, container),
  };
}

function translateLimits({ resources }: Container): Resources {
  const limits = toResources(resources?.limits);
  if (limits.NanoCPUs === undefined) return limits;
  return { ...limits, NanoCPUs: Math.max(limits.NanoCPUs, MIN_CPU_LIMIT_NANOS) };
}

/** Returns the container's weight under contention: 1024 for each core that it requests. */
function toCpuShares({ resources }: Container): number {
  const { NanoCPUs = 0 } = toResources({ ...resources?.limits, ...resources?.requests });
  return Math.min(Math.max(Math.floor((NanoCPUs * 1024) / 1e9), MIN_CPU_SHARES), MAX_CPU_SHARES);
}

function translateExitOutput(
  pod: PodContext,
  container: Container,
): NonNullable<ContainerSpec["ExitOutput"]> {
  const { image, terminationMessagePath, terminationMessagePolicy, volumeMounts = [] } = container;
  const path = posix.join("/", terminationMessagePath ?? "");
  // The engine creates the file's mount point. That would fail in a read-only volume, and would
  // leave a file behind in a volume that outlives the pod.
  const isObstructed = volumeMounts.some(({ name, mountPath, readOnly }) => {
    const relative = posix.relative(posix.join("/", mountPath), path);
    const isScratch = findVolume(pod.spec.volumes ?? [], name)?.emptyDir !== undefined;
    return relative === "" || (!relative.startsWith("..") && (readOnly === true || !isScratch));
  });
  return {
    ...(path !== "/" && !isObstructed && !isProcessImage(image) && { Path: path }),
    ...(terminationMessagePolicy === "FallbackToLogsOnError" && { FallBackToLogs: true }),
  };
}

function translateEnvironment(
  pod: PodContext,
  { name, env = [], envFrom = [] }: Container,
): readonly EnvSource[] {
  const imported = envFrom.flatMap(({ prefix = "", configMapRef, secretRef }) => [
    ...(configMapRef
      ? [{ Name: prefix, Data: toSecretOrConfigRef(pod, "config", configMapRef) }]
      : []),
    ...(secretRef ? [{ Name: prefix, Data: toSecretOrConfigRef(pod, "secret", secretRef) }] : []),
  ]);
  return [
    ...imported,
    ...env.map((variable) => ({ Name: variable.name, ...translateValue(pod, variable, name) })),
  ];
}

function translateValue(
  pod: PodContext,
  { value = "", valueFrom = {} }: EnvVar,
  containerName: string,
): Omit<EnvSource, "Name"> {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef } = valueFrom;
  if (fieldRef) return resolveFieldRef(pod, fieldRef);
  if (resourceFieldRef) return resolveResourceVariable(pod, resourceFieldRef, containerName);
  if (configMapKeyRef)
    return { Data: toSecretOrConfigRef(pod, "config", configMapKeyRef), Key: configMapKeyRef.key };
  if (secretKeyRef)
    return { Data: toSecretOrConfigRef(pod, "secret", secretKeyRef), Key: secretKeyRef.key };
  return { Value: value };
}

function translateProbe(probe: Probe): TaskProbe {
  const action = translateHandler(probe);
  const { Http } = action;
  const { Headers = [] } = Http ?? {};
  const hasUserAgent = Headers.some(({ Name }) => Name.toLowerCase() === "user-agent");
  return {
    ...action,
    ...(Http && {
      Http: {
        ...Http,
        Headers: hasUserAgent ? Headers : [...Headers, PROBE_USER_AGENT],
        FollowRedirects: true,
      },
    }),
    InitialDelay: secondsToNanos(probe.initialDelaySeconds ?? 0),
    Interval: secondsToNanos(probe.periodSeconds),
    Timeout: secondsToNanos(probe.timeoutSeconds),
    SuccessThreshold: probe.successThreshold,
    FailureThreshold: probe.failureThreshold,
  };
}

function translateHandler({
  exec,
  httpGet,
  tcpSocket,
  grpc,
  sleep,
}: ProbeHandler): ContainerAction {
  if (exec) return { Exec: { Command: exec.command ?? [] } };
  if (tcpSocket) return { Tcp: { Port: tcpSocket.port } };
  if (grpc) return { Grpc: { Port: grpc.port, ...(grpc.service && { Service: grpc.service }) } };
  if (httpGet === undefined) return { Sleep: secondsToNanos(sleep?.seconds ?? 0) };
  const { port, path, scheme, httpHeaders = [] } = httpGet;
  return {
    Http: {
      Port: port,
      Path: path.startsWith("/") ? path : `/${path}`,
      Tls: scheme === "HTTPS",
      Headers: httpHeaders.map(({ name, value }) => ({ Name: name, Value: value })),
    },
  };
}

/** Translates a container's security context, with the pod's settings as defaults. */
function translateSecurityContext(
  { securityContext: pod = {} }: PodSpec,
  container: Container,
): ContainerSpec {
  const context: SecurityContext = { ...pod, ...container.securityContext };
  const { runAsUser, runAsGroup, capabilities } = context;
  const groups = pod.supplementalGroups ?? [];
  // The form `:GROUP` keeps the image's user.
  const user = `${runAsUser ?? ""}${runAsGroup === undefined ? "" : `:${runAsGroup}`}`;
  const privileges = translatePrivileges(context);
  return {
    ...(user !== "" && { User: user }),
    ...(groups.length > 0 && { Groups: groups.map(String) }),
    ...(context.runAsNonRoot === true && { RunAsNonRoot: true }),
    ...(context.privileged === true && { Privileged: true }),
    ...(context.readOnlyRootFilesystem === true && { ReadOnly: true }),
    ...(capabilities?.add && { CapabilityAdd: capabilities.add.map(normalizeCapability) }),
    ...(capabilities?.drop && { CapabilityDrop: capabilities.drop.map(normalizeCapability) }),
    ...(Object.keys(privileges).length > 0 && { Privileges: privileges }),
    ...(pod.sysctls && {
      Sysctls: Object.fromEntries(pod.sysctls.map(({ name, value }) => [name, value])),
    }),
  };
}

/** `RuntimeDefault` needs no translation, because the engine applies its default profiles. */
function translatePrivileges({
  allowPrivilegeEscalation,
  seccompProfile,
  appArmorProfile,
}: SecurityContext): Privileges {
  return {
    ...(allowPrivilegeEscalation === false && { NoNewPrivileges: true }),
    ...(seccompProfile?.type === "Unconfined" && { Seccomp: { Mode: "unconfined" } }),
    ...(appArmorProfile?.type === "Unconfined" && { AppArmor: { Mode: "disabled" } }),
  };
}

function normalizeCapability(name: string): string {
  const upper = name.toUpperCase();
  return upper === "ALL" || upper.startsWith("CAP_") ? upper : `CAP_${upper}`;
}
