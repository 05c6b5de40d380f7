// The Pod Security Standards of Kubernetes 1.34. Validation refuses these in every namespace, so
// they have no control here: SELinux options, an unmasked /proc, Windows host processes, AppArmor
// annotations, ephemeral containers, and the restricted volume types other than hostPath and nfs.
import { isProcessImage } from "../../../../lib/util/image-reference.ts";
import {
  type CommonSecurityContext,
  type Container,
  listContainers,
  type PodSpec,
  type SecurityContext,
} from "../../../../model/kubernetes/index.ts";
import { formatPolicy, type PodSecurityPolicy } from "./policy.ts";

/** Keeps a message short enough for an event or a response header. */
const MAX_LISTED_OFFENDERS = 3;

const BASELINE_CAPABILITIES = new Set([
  "AUDIT_WRITE",
  "CHOWN",
  "DAC_OVERRIDE",
  "FOWNER",
  "FSETID",
  "KILL",
  "MKNOD",
  "NET_BIND_SERVICE",
  "SETFCAP",
  "SETGID",
  "SETPCAP",
  "SETUID",
  "SYS_CHROOT",
]);

/** The safe sysctls, each with the minor version that first allowed it. */
const SAFE_SYSCTLS = new Map([
  ["kernel.shm_rmid_forced", 0],
  ["net.ipv4.ip_local_port_range", 0],
  ["net.ipv4.ip_local_reserved_ports", 27],
  ["net.ipv4.ip_unprivileged_port_start", 0],
  ["net.ipv4.ping_group_range", 0],
  ["net.ipv4.tcp_fin_timeout", 29],
  ["net.ipv4.tcp_keepalive_intvl", 29],
  ["net.ipv4.tcp_keepalive_probes", 29],
  ["net.ipv4.tcp_keepalive_time", 29],
  ["net.ipv4.tcp_rmem", 32],
  ["net.ipv4.tcp_syncookies", 0],
  ["net.ipv4.tcp_wmem", 32],
]);

/** Returns the parts of a pod that break a rule, such as `container "app"`. */
type OffenderFinder = (spec: PodSpec, minor: number) => readonly string[];

interface Control {
  /** Completes a sentence whose subject is the offenders. */
  readonly rule: string;
  /** The minor version that introduced the control. */
  readonly since?: number;
  readonly find: OffenderFinder;
}

const BASELINE: readonly Control[] = [
  {
    rule: "must not use image: process, which runs on the host",
    find: matchContainers(({ image }) => isProcessImage(image)),
  },
  {
    rule: "must not be true",
    find: (spec) => (["hostNetwork", "hostPID", "hostIPC"] as const).filter((name) => spec[name]),
  },
  {
    rule: "must not set securityContext.privileged=true",
    find: matchContexts(({ privileged }) => privileged),
  },
  {
    rule: "must not add non-default capabilities",
    find: matchContexts(({ capabilities }) =>
      capabilities?.add?.some((name) => !BASELINE_CAPABILITIES.has(name)),
    ),
  },
  { rule: "must not use hostPath", find: matchVolumes("hostPath") },
  {
    rule: "must not use a hostPort",
    find: matchContainers(({ ports }) => ports?.some(({ hostPort }) => hostPort)),
  },
  {
    rule: "must not set the host of a probe or lifecycle hook",
    since: 34,
    find: matchContainers(hasHandlerHost),
  },
  {
    rule: 'must not set securityContext.appArmorProfile.type="Unconfined"',
    find: matchPodOrContainers(({ appArmorProfile }) => appArmorProfile?.type === "Unconfined"),
  },
  {
    rule: 'must not set securityContext.seccompProfile.type="Unconfined"',
    find: matchPodOrContainers(({ seccompProfile }) => seccompProfile?.type === "Unconfined"),
  },
  {
    rule: "must not be set",
    find: ({ securityContext }, minor) =>
      (securityContext?.sysctls ?? []).flatMap(({ name }) => {
        const since = SAFE_SYSCTLS.get(name);
        return since !== undefined && since <= minor ? [] : `sysctl ${JSON.stringify(name)}`;
      }),
  },
];

// Kubernetes exempts Windows pods from some of these. Kvorum runs every pod on Linux.
const RESTRICTED: readonly Control[] = [
  ...BASELINE,
  { rule: "must not use nfs, except through a claim", find: matchVolumes("nfs") },
  {
    rule: "must set securityContext.allowPrivilegeEscalation=false",
    since: 8,
    find: matchContexts(({ allowPrivilegeEscalation }) => allowPrivilegeEscalation !== false),
  },
  {
    rule: 'must set securityContext.capabilities.drop=["ALL"]',
    since: 22,
    find: matchContexts(({ capabilities }) => !capabilities?.drop?.includes("ALL")),
  },
  {
    rule: "must not add capabilities other than NET_BIND_SERVICE",
    since: 22,
    find: matchContexts(({ capabilities }) =>
      capabilities?.add?.some((name) => name !== "NET_BIND_SERVICE"),
    ),
  },
  {
    rule: "must set securityContext.runAsNonRoot=true",
    find: matchContexts(({ runAsNonRoot }) => runAsNonRoot === undefined),
  },
  {
    rule: "must not set securityContext.runAsNonRoot=false",
    find: matchPodOrContainers(({ runAsNonRoot }) => runAsNonRoot === false),
  },
  {
    rule: "must not set securityContext.runAsUser=0",
    since: 23,
    find: matchPodOrContainers(({ runAsUser }) => runAsUser === 0),
  },
  {
    rule: 'must set securityContext.seccompProfile.type="RuntimeDefault"',
    since: 19,
    find: matchContexts(({ seccompProfile }) => seccompProfile?.type !== "RuntimeDefault"),
  },
];

/**
 * Returns `PodSecurity "LEVEL:VERSION": ` and the rules that a validated pod breaks, or `undefined`
 * if the pod meets the policy.
 */
export function describeViolations(
  spec: PodSpec,
  policy: PodSecurityPolicy | undefined,
): string | undefined {
  if (policy === undefined) return undefined;
  const violations = (policy.level === "baseline" ? BASELINE : RESTRICTED)
    .filter(({ since = 0 }) => since <= policy.minor)
    .flatMap(({ rule, find }) => {
      const offenders = find(spec, policy.minor);
      return offenders.length === 0 ? [] : `${formatOffenders(offenders)} ${rule}`;
    });
  if (violations.length === 0) return undefined;
  return `PodSecurity "${formatPolicy(policy)}": ${violations.join("; ")}`;
}

/** Lists the first few names, and counts the others. */
export function formatOffenders(names: readonly string[]): string {
  const listed = names.slice(0, MAX_LISTED_OFFENDERS).join(", ");
  const omitted = names.length - MAX_LISTED_OFFENDERS;
  return omitted > 0 ? `${listed} and ${omitted} more` : listed;
}

function matchContainers(
  isOffender: (container: Container, spec: PodSpec) => boolean | undefined,
): OffenderFinder {
  return (spec) =>
    listContainers(spec)
      .filter((container) => isOffender(container, spec))
      .map(({ name }) => `container "${name}"`);
}

/** Tests the security context of each container, with the settings that it inherits. */
function matchContexts(
  isOffender: (context: SecurityContext) => boolean | undefined,
): OffenderFinder {
  return matchContainers(({ securityContext }, spec) =>
    isOffender({ ...spec.securityContext, ...securityContext }),
  );
}

/** Checks the pod's security context and each container's, without merging them. */
function matchPodOrContainers(
  isOffender: (context: CommonSecurityContext) => boolean,
): OffenderFinder {
  const findContainers = matchContainers(({ securityContext = {} }) => isOffender(securityContext));
  return (spec, minor) => [
    ...(isOffender(spec.securityContext ?? {}) ? ["pod"] : []),
    ...findContainers(spec, minor),
  ];
}

function matchVolumes(source: "hostPath" | "nfs"): OffenderFinder {
  return ({ volumes = [] }) =>
    volumes.filter((volume) => volume[source] !== undefined).map(({ name }) => `volume "${name}"`);
}

function hasHandlerHost(container: Container): boolean {
  const { livenessProbe, readinessProbe, startupProbe, lifecycle = {} } = container;
  return [livenessProbe, readinessProbe, startupProbe, lifecycle.postStart, lifecycle.preStop].some(
    (handler) => handler?.httpGet?.host || handler?.tcpSocket?.host,
  );
}
