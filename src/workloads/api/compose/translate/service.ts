import { getOwnEntry, omitEmpty } from "../../../../lib/util/objects.ts";
import {
  EXPOSED_PORTS_LABEL,
  getServiceOptions,
  getTaskView,
  hasSchedule,
  isRestrictingRouteLabel,
  type Labels,
  type PortConfig,
  parseOptionLabel,
  type RestartPolicy,
  ROUTE_LABEL,
  SERVICE_OPTION_LABELS,
  type ServiceDependency,
  type ServiceMode,
  type ServiceSpec,
  STACK_SERVICE_LABEL,
  type TaskSpec,
  type UpdateConfig,
} from "../../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import { listDependencies } from "../project/dependencies.ts";
import type { ComposeUpdateConfig } from "../schema/deploy.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import { buildContainerSpec, buildInitContainers, getImageName } from "./container.ts";
import {
  getServiceName,
  type ServiceTranslationContext,
  STACK_IMAGE_LABEL,
  withProjectLabel,
} from "./context.ts";
import { buildNamespaceModes } from "./isolation.ts";
import { isDockerSocket, isLocalVolume } from "./mounts.ts";
import { buildNetworkAttachments } from "./networks.ts";
import { resolveRouteSecrets, type SecretAndConfigNames } from "./secrets-configs.ts";
import { getServiceLabels } from "./service-labels.ts";
import { buildSharedNetwork, isSidecar, listSidecars } from "./sidecars.ts";

const PORTS_PER_STEP = 256;

const CONDITIONS = {
  service_started: "started",
  service_healthy: "ready",
  service_completed_successfully: "completed",
} as const;

/** Matches the labels that Kvorum reads from a service, and not from its containers. */
const SERVICE_LABEL =
  /^kvorum\.(autoscale|placement|publish|rebalance|restart-grace|route|schedule|update)(\.|$)/;

const NANO = 1e9;
/** The kernel's default CFS period, in microseconds. */
const DEFAULT_CPU_PERIOD_US = 100_000;

/** Translates a service. `scale` overrides its number of replicas. Rejects with `ComposeError`. */
export async function buildServiceSpec(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
  scale: number | undefined,
): Promise<ServiceSpec> {
  const { project, key, service } = context;
  const { deploy = {} } = service;
  const isCompose = project.dialect === "compose";
  const task = await buildTaskSpec(context, names);
  const ports = await project.files.run(buildPorts(context));
  warnAboutMisplacedLabels(context);
  const Mode = buildServiceMode(context, scale);
  const isJob = Mode.ReplicatedJob !== undefined || Mode.GlobalJob !== undefined;
  // Two tasks of a sidecar would compete for its ports, and an owner may need its sidecars to be
  // healthy.
  const sharesNetwork =
    isSidecar(context) || listSidecars(context, project.document.services).length > 0;
  const order =
    isCompose && !isJob && !sharesNetwork && canOverlap(task, ports) ? "start-first" : "stop-first";
  return {
    Name: getServiceName(project, key),
    Labels: {
      ...withProjectLabel(project, getServiceLabels(context)),
      ...resolveRouteSecrets(context, names),
      ...(isCompose && isScheduledJob(context) && exemptAnonymousVolumes(context, task)),
      [STACK_IMAGE_LABEL]: getImageName(project, key, service),
      ...(isCompose ? { [STACK_SERVICE_LABEL]: key } : {}),
      ...omitEmpty({ [EXPOSED_PORTS_LABEL]: isSidecar(context) ? "" : service.expose?.join(",") }),
    },
    TaskTemplate: task,
    Mode,
    EndpointSpec: omitEmpty({ Mode: deploy.endpoint_mode, Ports: ports }),
    ...omitEmpty({
      UpdateConfig: buildUpdateConfig(deploy.update_config, order),
      RollbackConfig: buildUpdateConfig(deploy.rollback_config, order),
      DependsOn: buildDependencies(context),
    }),
  };
}

/** Returns the label that gives each task new anonymous volumes, on whichever node it runs. */
function exemptAnonymousVolumes(context: ServiceTranslationContext, task: TaskSpec): Labels {
  const targets = getTaskView(task).storage.flatMap((one) =>
    one.kind === "anonymous" ? (one.mount.Target ?? []) : [],
  );
  if (targets.length === 0) return {};
  const { sharedMounts = [] } = getServiceOptions(getServiceLabels(context));
  return { [SERVICE_OPTION_LABELS.sharedMounts]: [...sharedMounts, ...targets].join(",") };
}

function warnAboutMisplacedLabels(context: ServiceTranslationContext): void {
  const { service, diagnostics } = context;
  const applied = getServiceLabels(context);
  const route = service.labels?.[ROUTE_LABEL];
  const hasInvalidRoute = !!route && "error" in (parseOptionLabel(ROUTE_LABEL, route) ?? {});
  for (const [name, text] of Object.entries(service.labels ?? {})) {
    if (applied[name] !== undefined) continue;
    const at = getKeyLocation(service, "labels");
    const parsed = name.startsWith(ROUTE_LABEL) ? parseOptionLabel(name, text) : undefined;
    if (ROUTE_LABEL in applied && isRestrictingRouteLabel(name))
      diagnostics.warn(at, `${name} has an invalid name or value, so the route stays closed`);
    else if (parsed !== undefined && "error" in parsed)
      diagnostics.warn(at, `${name} is ignored: ${parsed.error}`);
    else if (hasInvalidRoute && name.startsWith(ROUTE_LABEL))
      diagnostics.warn(at, `${name} has no effect until ${ROUTE_LABEL} is valid`);
    else if (SERVICE_LABEL.test(name))
      diagnostics.warn(at, `${name} has no effect on a container: move it to deploy.labels`);
  }
}

async function buildTaskSpec(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
): Promise<TaskSpec> {
  const { logging, deploy: { placement = {} } = {} } = context.service;
  const container = await buildContainerSpec(context, names);
  const initContainers = buildInitContainers(context, container);
  return {
    ContainerSpec: initContainers.length === 0 ? container : { ...container, Name: "main" },
    ...omitEmpty({
      InitContainers: initContainers,
      Resources: buildTaskResources(context),
      RestartPolicy: buildRestartPolicy(context),
      LogDriver: logging && omitEmpty({ Name: logging.driver, Options: logging.options }),
    }),
    Placement: omitEmpty({
      Constraints: placement.constraints,
      Preferences: placement.preferences?.map(({ spread = "" }) => ({
        Spread: { SpreadDescriptor: spread },
      })),
      MaxReplicas: placement.max_replicas_per_node,
    }),
    Networks: buildNetworkAttachments(context),
    ...buildNamespaceModes(context),
    ...buildSharedNetwork(context),
    ForceUpdate: 0,
  };
}

/** Returns the ports to publish. The owner of a network also publishes those of its sidecars. */
function* buildPorts(context: ServiceTranslationContext): Generator<void, PortConfig[]> {
  const { service, diagnostics } = context;
  if (isSidecar(context)) return [];
  const ports = [service, ...listSidecars(context)].flatMap((one) => one.ports ?? []);
  if (service.network_mode === "none" && ports.length > 0) {
    diagnostics.warn(getKeyLocation(service, "ports"), "ignored: network_mode is none");
    return [];
  }
  const sorted = ports.toSorted((a, b) => (a.published ?? 0) - (b.published ?? 0));
  const configs: PortConfig[] = [];
  for (const { name, target, published, protocol, mode, host_ip: address } of sorted) {
    if (configs.length % PORTS_PER_STEP === 0) yield;
    configs.push({
      Protocol: protocol,
      TargetPort: target,
      PublishMode: mode,
      ...omitEmpty({
        Name: name,
        PublishedPort: published,
        HostIp: address === "0.0.0.0" ? undefined : address,
      }),
    });
  }
  return configs;
}

function buildDependencies({ project, service }: ServiceTranslationContext): ServiceDependency[] {
  return listDependencies(service, project.dialect)
    .filter(({ key }) => getOwnEntry(project.document.services, key) !== undefined)
    .map(({ key, condition, isRequired }) => ({
      Service: getServiceName(project, key),
      Condition: CONDITIONS[condition],
      ...omitEmpty({ Optional: !isRequired }),
    }));
}

/**
 * Reports whether a replacement task can start before the old task stops. This requires that the
 * two tasks do not write the same data and do not compete for a port, a device or a per-node
 * replica limit.
 */
function canOverlap(task: TaskSpec, ports: readonly PortConfig[]): boolean {
  const { Mounts = [], Devices = [] } = task.ContainerSpec ?? {};
  const writesData = Mounts.some(
    (mount) =>
      isLocalVolume(mount) || (mount.Source && !mount.ReadOnly && !isDockerSocket(mount.Source)),
  );
  return !(
    writesData ||
    Devices.length > 0 ||
    ports.some(({ PublishMode }) => PublishMode === "host") ||
    task.Networks?.some(({ Target }) => Target === "host") ||
    task.Placement?.MaxReplicas ||
    task.Resources?.Reservations?.GenericResources
  );
}

/**
 * Reports whether a service runs to completion. This is the case if it has a job mode, or if
 * another service waits for it to complete.
 */
function isOneShot({ project, key, service }: ServiceTranslationContext): boolean {
  return (
    service.deploy?.mode?.endsWith("-job") === true ||
    Object.values(project.allServices).some(
      (other) => getOwnEntry(other.depends_on, key)?.condition === "service_completed_successfully",
    )
  );
}

/**
 * Returns a setting that can be specified both on the service and under `deploy`. If both are set,
 * the values must be equal.
 */
function chooseSetting(
  service: ComposeService,
  key: "scale" | "cpus" | "mem_limit" | "mem_reservation" | "pids_limit",
  deployValue: number | undefined,
): number | undefined {
  const value = service[key];
  if (value !== undefined && deployValue !== undefined && value !== deployValue)
    throw createComposeError(getKeyLocation(service, key), "conflicts with the value under deploy");
  return deployValue ?? value;
}

function isScheduledJob(context: ServiceTranslationContext): boolean {
  return isOneShot(context) && hasSchedule(getServiceLabels(context));
}

function buildServiceMode(
  context: ServiceTranslationContext,
  scale: number | undefined,
): ServiceMode {
  const { service } = context;
  const { deploy = {} } = service;
  const replicas = scale ?? chooseSetting(service, "scale", deploy.replicas);
  if (deploy.mode?.startsWith("global")) {
    if (replicas !== undefined)
      throw createComposeError(
        getKeyLocation(deploy, "replicas"),
        "a global service has one task on each node",
      );
    return isOneShot(context) ? { GlobalJob: {} } : { Global: {} };
  }
  return isOneShot(context)
    ? { ReplicatedJob: omitEmpty({ MaxConcurrent: replicas, TotalCompletions: replicas }) }
    : { Replicated: omitEmpty({ Replicas: replicas }) };
}

function buildTaskResources({
  service,
}: ServiceTranslationContext): NonNullable<TaskSpec["Resources"]> {
  const { limits = {}, reservations = {} } = service.deploy?.resources ?? {};
  const positive = (value: number | undefined): number | undefined =>
    value !== undefined && value > 0 ? Math.round(value) : undefined;
  const quota = (service.cpu_quota ?? 0) / (service.cpu_period || DEFAULT_CPU_PERIOD_US);
  const cpus = chooseSetting(service, "cpus", limits.cpus);
  if (cpus && quota > 0)
    throw createComposeError(getKeyLocation(service, "cpu_quota"), "cannot be combined with cpus");
  const memory = positive(chooseSetting(service, "mem_limit", limits.memory));
  const generic = (reservations.generic_resources ?? []).map(
    ({ discrete_resource_spec: { kind = "", value = 0 } = {} }) => ({
      DiscreteResourceSpec: { Kind: kind, Value: value },
    }),
  );
  return omitEmpty({
    Limits: omitEmpty({
      NanoCPUs: positive((cpus || quota) * NANO),
      MemoryBytes: memory,
      Pids: positive(chooseSetting(service, "pids_limit", limits.pids)),
    }),
    Reservations: omitEmpty({
      NanoCPUs: positive((reservations.cpus ?? 0) * NANO),
      MemoryBytes: positive(chooseSetting(service, "mem_reservation", reservations.memory)),
      GenericResources: generic,
    }),
    SwapBytes: getSwapBytes(service, memory),
    MemorySwappiness: service.mem_swappiness,
  });
}

/** Converts `memswap_limit`, which includes the memory, to the amount of swap. */
function getSwapBytes(service: ComposeService, memory: number | undefined): number | undefined {
  const { memswap_limit: total = 0 } = service;
  if (total === 0 || (total < 0 && memory === undefined)) return undefined;
  if (total < 0) return -1;
  if (memory === undefined || total < memory)
    throw createComposeError(
      getKeyLocation(service, "memswap_limit"),
      "requires a memory limit that is not higher",
    );
  return total - memory;
}

const RESTART_CONDITIONS = {
  no: "none",
  none: "none",
  "on-failure": "on-failure",
  any: "any",
  always: "any",
  "unless-stopped": "any",
} as const;

/** Builds the restart policy from `deploy.restart_policy`, falling back to the `restart` key. */
function buildRestartPolicy(context: ServiceTranslationContext): RestartPolicy | undefined {
  const { restart = "", deploy = {} } = context.service;
  const { restart_policy: policy } = deploy;
  if (policy !== undefined)
    return omitEmpty({
      Condition: policy.condition && RESTART_CONDITIONS[policy.condition],
      Delay: policy.delay,
      MaxAttempts: policy.max_attempts,
      Window: policy.window,
    });
  const [word = "", attempts] = restart.split(":");
  const Condition = getOwnEntry(RESTART_CONDITIONS, word) ?? getDefaultCondition(context);
  const MaxAttempts = attempts === undefined ? undefined : Number(attempts);
  return Condition && omitEmpty({ Condition, MaxAttempts });
}

function getDefaultCondition(context: ServiceTranslationContext): RestartPolicy["Condition"] {
  const hasJobMode = context.service.deploy?.mode?.endsWith("-job") === true;
  if (isScheduledJob(context) || (isOneShot(context) && !hasJobMode)) return "none";
  // Default to `on-failure`. With docker compose's default of `none`, a task on a failed node would
  // never be replaced.
  return context.project.dialect === "compose" ? "on-failure" : undefined;
}

function buildUpdateConfig(
  config: ComposeUpdateConfig | undefined,
  defaultOrder: UpdateConfig["Order"],
): UpdateConfig | undefined {
  if (config === undefined && defaultOrder === "stop-first") return undefined;
  const { parallelism = 1, max_failure_ratio: ratio = 0, order = defaultOrder } = config ?? {};
  return {
    Parallelism: parallelism,
    MaxFailureRatio: ratio,
    Order: order,
    ...omitEmpty({
      Delay: config?.delay,
      FailureAction: config?.failure_action,
      Monitor: config?.monitor,
    }),
  };
}
