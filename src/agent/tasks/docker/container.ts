import { isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { ContainerSpec, Mount, PortConfig, TaskRow } from "../../../model/index.ts";
import { taskLabels } from "../labels.ts";
import type { ContainerNetworkConfig } from "./networks.ts";

/**
 * Builds the body of `POST /containers/create` for a task. Templates in the spec must already be
 * expanded.
 */
export function buildContainerConfig(
  task: TaskRow,
  {
    spec,
    binds,
    attachments,
  }: {
    readonly spec: ContainerSpec;
    readonly binds: readonly JsonObject[];
    readonly attachments: ContainerNetworkConfig;
  },
): JsonObject {
  const command = spec.Command ?? [];
  const args = spec.Args ?? [];
  // Ingress ports get an ephemeral host port, through which agents forward traffic to the task.
  const ports = task.ports.map((port) =>
    port.PublishMode === "host" ? port : { ...port, PublishedPort: 0 },
  );
  return {
    Image: spec.Image ?? "",
    Labels: { ...spec.Labels, ...taskLabels(task) },
    Env: [...(spec.Env ?? []), ...buildGenericResourceEnv(task)],
    ...(command.length === 0
      ? args.length === 0
        ? {}
        : { Cmd: args }
      : { Entrypoint: command, Cmd: args }),
    ...omitUndefined({
      Hostname: spec.Hostname,
      User: spec.User,
      WorkingDir: spec.Dir,
      StopSignal: spec.StopSignal,
      Tty: spec.TTY,
      OpenStdin: spec.OpenStdin,
    }),
    ...(spec.Healthcheck === undefined ? {} : { Healthcheck: { ...spec.Healthcheck } }),
    ExposedPorts: Object.fromEntries(ports.map((port) => [formatDockerPort(port), {}])),
    HostConfig: {
      ...buildHostConfig(task, spec),
      ...(attachments.nameServers === undefined ? {} : { Dns: attachments.nameServers }),
      ...(attachments.mode === undefined ? {} : { NetworkMode: attachments.mode }),
      PortBindings: buildPortBindings(ports),
      Mounts: [...(spec.Mounts ?? []).map(toEngineMount), ...binds],
    },
    // Older engines accept only one network at creation. The others are connected afterwards.
    NetworkingConfig: { EndpointsConfig: Object.fromEntries(attachments.endpoints.slice(0, 1)) },
  };
}

function buildHostConfig(task: TaskRow, spec: ContainerSpec): JsonObject {
  const limits = task.spec.Resources?.Limits;
  const dns = spec.DNSConfig ?? {};
  const log = task.spec.LogDriver;
  return omitUndefined({
    GroupAdd: spec.Groups,
    ReadonlyRootfs: spec.ReadOnly,
    Isolation: spec.Isolation,
    Init: spec.Init,
    Sysctls: spec.Sysctls,
    CapAdd: spec.CapabilityAdd,
    CapDrop: spec.CapabilityDrop,
    Ulimits: (spec.Ulimits ?? []).map(({ Name, Hard, Soft }) => ({ Name, Hard, Soft })),
    SecurityOpt: securityOptions(spec.Privileges as JsonValue | undefined),
    DnsSearch: dns.Search,
    DnsOptions: dns.Options,
    ExtraHosts: spec.Hosts?.flatMap(extraHost),
    LogConfig: log?.Name === undefined ? undefined : { Type: log.Name, Config: log.Options ?? {} },
    NanoCpus: limits?.NanoCPUs,
    Memory: limits?.MemoryBytes,
    PidsLimit: limits?.Pids === 0 ? undefined : limits?.Pids,
  });
}

/** Omits fields whose value is `undefined`. */
function omitUndefined(fields: Readonly<Record<string, JsonValue | undefined>>): JsonObject {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** Converts Swarm's `/etc/hosts` line format to the engine's `name:address`. */
function extraHost(line: string): readonly string[] {
  const [address, name] = line.trim().split(/\s+/);
  return address === undefined || name === undefined ? [] : [`${name}:${address}`];
}

function toEngineMount(mount: Mount): JsonObject {
  return JSON.parse(JSON.stringify(mount)) as JsonObject;
}

export function formatDockerPort({ TargetPort, Protocol }: PortConfig): string {
  return `${TargetPort ?? 0}/${Protocol ?? "tcp"}`;
}

function buildPortBindings(ports: readonly PortConfig[]): JsonObject {
  const byTarget = new Map<string, JsonObject[]>();
  for (const port of ports) {
    const name = formatDockerPort(port);
    byTarget.set(name, [
      ...(byTarget.get(name) ?? []),
      { HostIp: "", HostPort: port.PublishedPort ? String(port.PublishedPort) : "" },
    ]);
  }
  return Object.fromEntries(byTarget);
}

/** Exposes generic resources as environment variables: `DOCKER_RESOURCE_KIND=value,value`. */
export function buildGenericResourceEnv({ genericResources }: TaskRow): readonly string[] {
  const byKind = new Map<string, string[]>();
  for (const { NamedResourceSpec: named, DiscreteResourceSpec: discrete } of genericResources) {
    const one = named ?? discrete;
    if (one !== undefined)
      byKind.set(one.Kind, [...(byKind.get(one.Kind) ?? []), String(one.Value)]);
  }
  return [...byKind].map(
    ([kind, values]) => `DOCKER_RESOURCE_${kind.toUpperCase()}=${values.join(",")}`,
  );
}

function securityOptions(privileges: JsonValue | undefined): readonly string[] | undefined {
  const context = isJsonObject(privileges) ? privileges["SELinuxContext"] : undefined;
  if (!isJsonObject(context)) return undefined;
  if (context["Disable"] === true) return ["label=disable"];
  const parts = {
    user: context["User"],
    role: context["Role"],
    type: context["Type"],
    level: context["Level"],
  };
  return Object.entries(parts).flatMap(([name, value]) =>
    typeof value === "string" && value !== "" ? [`label=${name}:${value}`] : [],
  );
}
