import { quoteGoString } from "../../../../lib/util/encoding/go-quote.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { isImageReference } from "../../../../lib/util/image-reference.ts";
import {
  type ContainerSpec,
  ControlError,
  type EndpointSpec,
  expandContainerSpec,
  getServiceView,
  getUnsupportedProcessOptions,
  type Healthcheck,
  isEncryptedNetwork,
  isProcessImage,
  listContainers,
  type Mount,
  type NetworkRow,
  type Resources,
  type RestartPolicy,
  type ServiceSpec,
  type SpecTemplateContext,
  type TaskSpec,
  type UpdateConfig,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { parseConstraint } from "../../plan/index.ts";
import { createInvalidSpecError } from "../errors.ts";
import { checkDnsName } from "../names.ts";
import { checkExtendedServiceFields } from "./model-checks.ts";

const MIN_NANO_CPUS = 1e6;
const MIN_MEMORY = 4 * 1024 * 1024;
const MIN_HEALTH_NS = 1e6;
/** Values at or above this are negative Go int64 values that a client cast to uint64. */
const MIN_WRAPPED_NEGATIVE = 2 ** 63;

/**
 * Validates a service spec on its own, without cluster state. The checks run in the same order as
 * SwarmKit's.
 */
export function checkServiceSpec(spec: ServiceSpec): void {
  checkDnsName(spec.Name);
  checkTask(spec.TaskTemplate);
  checkMode(spec);
  if (getServiceView(spec).isJob) {
    if (spec.UpdateConfig !== undefined)
      throw createInvalidSpecError("Jobs may not have an update config");
  } else if (spec.UpdateConfig !== undefined) {
    checkUpdate(spec.UpdateConfig);
  }
  if (spec.EndpointSpec !== undefined) checkEndpoint(spec.EndpointSpec);
  checkExtendedServiceFields(spec);
}

function checkTask(task: TaskSpec): void {
  const { Resources, RestartPolicy, Placement, ContainerSpec } = task;
  if (Resources?.Limits !== undefined) checkResources(Resources.Limits);
  if (Resources?.Reservations !== undefined) checkResources(Resources.Reservations);
  if (RestartPolicy !== undefined) checkRestart(RestartPolicy);
  for (const text of Placement?.Constraints ?? []) {
    const constraint = parseConstraint(text);
    if ("error" in constraint) throw new ControlError("unusable-spec", constraint.error);
  }
  if (ContainerSpec === undefined) throw createInvalidSpecError("TaskSpec: missing runtime");
  for (const container of listContainers(task)) {
    if (container.Limits !== undefined) checkResources(container.Limits);
    checkFileReferences(container);
    checkContainer(container);
  }
}

function checkFileReferences({ Secrets = [], Configs = [] }: ContainerSpec): void {
  const secretReferences = Secrets.map(({ SecretID, SecretName, File }) => ({
    id: SecretID,
    name: SecretName,
    target: File?.Name,
  }));
  checkReferences("secret", secretReferences);
  const configReferences = Configs.map(({ ConfigID, ConfigName, File, Runtime }) => ({
    id: ConfigID,
    name: ConfigName,
    target: File?.Name,
    runtime: Runtime !== undefined,
  }));
  checkReferences("config", configReferences);
}

function checkResources({ NanoCPUs = 0, MemoryBytes = 0 }: Resources): void {
  if (NanoCPUs !== 0 && NanoCPUs < MIN_NANO_CPUS)
    throw createInvalidSpecError(
      `invalid cpu value ${formatGoFloat(NanoCPUs / 1e9)}: Must be at least 0.001`,
    );
  if (MemoryBytes !== 0 && MemoryBytes < MIN_MEMORY)
    throw createInvalidSpecError(`invalid memory value ${MemoryBytes}: Must be at least 4MiB`);
}

/** Formats a number like Go's `%g`: values below 1e-4 use an exponent of at least two digits. */
function formatGoFloat(value: number): string {
  if (value === 0 || Math.abs(value) >= 1e-4) return String(value);
  return value.toExponential().replace(/e-(\d)$/, "e-0$1");
}

function checkRestart({ Delay = 0, Window = 0 }: RestartPolicy): void {
  if (Delay < 0) throw createInvalidSpecError("TaskSpec: restart-delay cannot be negative");
  if (Window < 0) throw createInvalidSpecError("TaskSpec: restart-window cannot be negative");
}

interface Reference {
  readonly id: string;
  readonly name: string;
  readonly target: string | undefined;
  /** Whether the runtime consumes the config instead of mounting it as a file. */
  readonly runtime?: boolean;
}

function checkReferences(kind: "secret" | "config", references: readonly Reference[]): void {
  const targets = new Map<string, string>();
  for (const { id, name, target, runtime } of references) {
    if (id === "" || name === "") throw createInvalidSpecError(`malformed ${kind} reference`);
    if (runtime === true) continue;
    if (target === undefined)
      throw createInvalidSpecError(`malformed ${kind} reference, no target provided`);
    if (target === "")
      throw createInvalidSpecError(
        `malformed file ${kind} reference, invalid target file name provided`,
      );
    const other = targets.get(target);
    if (other !== undefined)
      throw createInvalidSpecError(
        `${kind} references '${other}' and '${name}' have a conflicting target: '${target}'`,
      );
    targets.set(target, name);
  }
}

/** Placeholder values for validating templates, since the node and task are not known yet. */
const PLACEHOLDER_CONTEXT: SpecTemplateContext = {
  service: { id: "serviceid", name: "name", labels: {} },
  node: { id: "nodeid", hostname: "nodeHostname", architecture: "x86_64", os: "linux" },
  task: { id: "taskid", slot: 1 },
};

function checkContainer(spec: ContainerSpec): void {
  const { Image, Mounts, Healthcheck } = expandTemplates(spec);
  if (Image === undefined)
    throw createInvalidSpecError("ContainerSpec: image reference must be provided");
  if (!isImageReference(Image))
    throw createInvalidSpecError(
      `ContainerSpec: ${quoteGoString(Image)} is not a valid repository/tag`,
    );
  checkMounts(Mounts ?? []);
  if (Healthcheck !== undefined) checkHealth(Healthcheck);
}

function expandTemplates(spec: ContainerSpec): ContainerSpec {
  if ((spec.Expansion ?? "templates") !== "templates") return spec;
  try {
    return expandContainerSpec(spec, PLACEHOLDER_CONTEXT);
  } catch (error) {
    throw createInvalidSpecError(getErrorMessage(error));
  }
}

function checkMounts(mounts: readonly Mount[]): void {
  const targets = new Set<string>();
  for (const { Target = "" } of mounts) {
    if (targets.has(Target))
      throw createInvalidSpecError(`ContainerSpec: duplicate mount point: ${Target}`);
    targets.add(Target);
  }
}

function checkHealth(health: Healthcheck): void {
  for (const member of ["Interval", "Timeout", "StartPeriod", "StartInterval"] as const) {
    const value = health[member] ?? 0;
    if (value !== 0 && value < MIN_HEALTH_NS)
      throw createInvalidSpecError(
        `ContainerSpec: ${member} in HealthConfig cannot be less than 1ms`,
      );
  }
  if ((health.Retries ?? 0) < 0)
    throw createInvalidSpecError("ContainerSpec: Retries in HealthConfig cannot be negative");
}

function checkMode({ Mode: { Replicated, ReplicatedJob } }: ServiceSpec): void {
  if ((Replicated?.Replicas ?? 0) >= MIN_WRAPPED_NEGATIVE)
    throw createInvalidSpecError("Number of replicas must be non-negative");
  if ((ReplicatedJob?.MaxConcurrent ?? 0) >= MIN_WRAPPED_NEGATIVE)
    throw createInvalidSpecError("Maximum concurrent jobs must not be negative");
  if ((ReplicatedJob?.TotalCompletions ?? 0) >= MIN_WRAPPED_NEGATIVE)
    throw createInvalidSpecError("Total completed jobs must not be negative");
}

function checkUpdate({ Delay = 0, Monitor = 0, MaxFailureRatio }: UpdateConfig): void {
  if (Delay < 0) throw createInvalidSpecError("TaskSpec: update-delay cannot be negative");
  if (Monitor < 0) throw createInvalidSpecError("TaskSpec: update-monitor cannot be negative");
  if (MaxFailureRatio < 0 || MaxFailureRatio > 1)
    throw createInvalidSpecError(
      "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1",
    );
}

function checkEndpoint({ Mode, Ports }: EndpointSpec): void {
  const published = new Set<string>();
  for (const { Protocol, PublishedPort = 0, PublishMode, HostIp = "" } of Ports ?? []) {
    if (Mode === "dnsrr" && PublishMode === "ingress")
      throw createInvalidSpecError(
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
      );
    if (PublishedPort === 0) continue;
    const key = `${HostIp}:${PublishedPort}/${Protocol}`;
    if (published.has(key))
      throw createInvalidSpecError("EndpointSpec: duplicate published ports provided");
    published.add(key);
  }
}

/**
 * Rejects container-only options on a service that runs plain processes, and returns warnings.
 *
 * Options that the `previous` spec already had produce only a warning, so that a service from an
 * earlier version can still be updated. Networks that are neither internal nor encrypted also
 * produce only a warning, because a stack attaches every service to a network.
 */
export function checkProcessOptions(
  view: WorkloadStateView,
  spec: ServiceSpec,
  previous?: ServiceSpec,
): readonly string[] {
  const options = unsupportedOptions(view, spec);
  const existing = previous === undefined ? [] : unsupportedOptions(view, previous);
  const added = options.filter((option) => !existing.includes(option));
  if (added.length > 0)
    throw createInvalidSpecError(
      `the image "process" does not support ${added.join("; ")}: remove the option, or use a container image`,
    );
  const networks = processNetworks(view, spec).filter((network) => !isolates(network));
  return [
    ...options.map(
      (option) => `The image "process" does not support ${option}; the option has no effect`,
    ),
    ...networks.map(
      (network) =>
        `Processes use the network of their node and are not attached to ${network.spec.Name}`,
    ),
  ];
}

function unsupportedOptions(view: WorkloadStateView, spec: ServiceSpec): readonly string[] {
  const isolating = processNetworks(view, spec).filter(isolates);
  return [
    ...getUnsupportedProcessOptions(spec.TaskTemplate),
    ...isolating.map((network) => `the internal or encrypted network ${network.spec.Name}`),
  ];
}

function processNetworks(
  view: WorkloadStateView,
  { TaskTemplate: task }: ServiceSpec,
): readonly NetworkRow[] {
  if (!isProcessImage(task.ContainerSpec?.Image ?? "")) return [];
  return (task.Networks ?? [])
    .flatMap(({ Target = "" }) => view.networks.get(Target) ?? [])
    .filter(({ spec }) => spec.Name !== "host");
}

function isolates(network: NetworkRow): boolean {
  return network.spec.Internal || isEncryptedNetwork(network);
}
