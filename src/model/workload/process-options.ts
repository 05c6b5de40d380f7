import { isProcessImage } from "../../lib/util/image-reference.ts";
import { listContainers } from "./instances.ts";
import type { ContainerSpec, Privileges, TaskSpec } from "./spec.ts";

/**
 * The ulimit names that Docker supports, except `locks`. Kvorum uses the `locks` limit, which Linux
 * does not enforce, to tag a task's processes.
 */
const ULIMITS = new Set(
  "as core cpu data fsize memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack".split(
    " ",
  ),
);

/** Returns the options in one spec field that process tasks do not support. */
type Rule = (spec: ContainerSpec) => readonly string[];

const supported: Rule = () => [];

function unsupported(field: keyof ContainerSpec, option: string): Rule {
  return (spec) => (isSet(spec[field]) ? [option] : []);
}

/** One rule per `ContainerSpec` field. Adding a field without a rule is a compile error. */
const RULES: Readonly<Record<keyof ContainerSpec, Rule>> = {
  Image: supported,
  Labels: supported,
  Command: supported,
  Args: supported,
  Hostname: supported,
  Env: supported,
  Dir: supported,
  User: supported,
  Groups: supported,
  // `Init` needs no implementation for process tasks, because the host's init process reaps
  // orphaned processes.
  Init: supported,
  StopSignal: supported,
  StopGracePeriod: supported,
  Healthcheck: supported,
  Secrets: supported,
  CapabilityAdd: supported,
  CapabilityDrop: supported,
  PullOptions: supported, // Pull options are harmless, because a process task has no image to pull.
  Configs: ({ Configs: configs = [] }) =>
    configs.some(({ File }) => File === undefined) ? ["configs without a target file"] : [],
  Ulimits: ({ Ulimits: limits = [] }) =>
    limits.filter((limit) => !isProcessUlimit(limit)).map(({ Name }) => `--ulimit ${Name}`),
  Isolation: ({ Isolation: isolation = "" }) =>
    ["", "default", "process"].includes(isolation) ? [] : ["--isolation"],
  Privileges: ({ Privileges }) => listUnsupportedPrivileges(Privileges ?? {}),
  TTY: unsupported("TTY", "--tty"),
  OpenStdin: unsupported("OpenStdin", "stdin_open"),
  ReadOnly: unsupported("ReadOnly", "--read-only"),
  Mounts: unsupported("Mounts", "--mount"),
  Hosts: unsupported("Hosts", "--host"),
  DNSConfig: unsupported("DNSConfig", "--dns, --dns-search or --dns-option"),
  Sysctls: unsupported("Sysctls", "--sysctl"),
  OomScoreAdj: unsupported("OomScoreAdj", "--oom-score-adj"),
  Name: supported,
  Limits: supported,
  PullPolicy: supported,
  Platform: supported,
  PullSecrets: supported,
  Expansion: supported,
  EnvSources: supported,
  Ports: supported,
  Probes: supported,
  Hooks: supported,
  StdinOnce: supported,
  RunAsNonRoot: supported,
  CpuShares: supported,
  ExitOutput: ({ ExitOutput }) => (ExitOutput?.Path ? ["a termination log"] : []),
  Privileged: unsupported("Privileged", "privileged"),
  Devices: unsupported("Devices", "devices"),
  ShmSize: unsupported("ShmSize", "shm_size"),
  CpuSet: unsupported("CpuSet", "cpuset"),
};

export function isProcessUlimit({ Name }: { readonly Name: string }): boolean {
  return ULIMITS.has(Name);
}

/**
 * Lists the options of a process task that are supported only for containers. Returns an empty list
 * for a container task.
 */
export function getUnsupportedProcessOptions(task: TaskSpec): readonly string[] {
  const containers = listContainers(task);
  const processes = containers.filter(({ Image = "" }) => isProcessImage(Image));
  if (processes.length === 0) return [];
  const { SwapBytes, MemorySwappiness } = task.Resources ?? {};
  const options = [
    ...processes.flatMap((spec) => Object.values(RULES).flatMap((rule) => rule(spec))),
    ...(processes.length < containers.length ? ["containers in the same task"] : []),
    ...(isSet(task.LogDriver) ? ["--log-driver or --log-opt"] : []),
    ...(task.NetworkMode === "none" ? ["network_mode: none"] : []),
    ...(isSet(task.Volumes) ? ["volumes"] : []),
    ...((SwapBytes ?? MemorySwappiness) === undefined ? [] : ["swap settings"]),
  ];
  return [...new Set(options)];
}

function listUnsupportedPrivileges({
  CredentialSpec,
  SELinuxContext,
  Seccomp,
  AppArmor,
}: Privileges): readonly string[] {
  return [
    ...(isSet({ CredentialSpec, SELinuxContext })
      ? ["privileges (--credential-spec, SELinux labels)"]
      : []),
    ...(isSet(Seccomp) && Seccomp?.Mode !== "unconfined" ? ["seccomp profiles"] : []),
    ...(AppArmor?.Mode === "default" || AppArmor?.Profile ? ["AppArmor profiles"] : []),
  ];
}

/**
 * Reports whether an option is set. Clients send an unset option as false, null, or an empty
 * string, list or object.
 */
function isSet(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return typeof value === "object" && value !== null
    ? Object.values(value).some(isSet)
    : Boolean(value);
}
