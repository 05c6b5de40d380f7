import { quoteGoString } from "../../../../../lib/util/encoding/go-quote.ts";
import {
  type ConfigReference,
  type ContainerSpec,
  type EndpointSpec,
  getTmpfsOptionsLabel,
  hasSchedule,
  type Mount,
  type PortConfig,
  type Privileges,
  type RestartPolicy,
  type ServiceMode,
  type ServiceSpec,
  type TaskSpec,
  TMPFS_OPTIONS,
  type UpdateConfig,
} from "../../../../../model/workload/index.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";
import { parseEnum } from "../query.ts";
import type {
  ContainerSpecInput,
  MountInput,
  ServiceSpecInput,
  TaskSpecInput,
} from "../schemas/service.ts";

const MOUNT_TYPES = ["bind", "volume", "tmpfs", "npipe"];
const PROPAGATIONS = ["rprivate", "private", "rshared", "shared", "rslave", "slave"];
const SECCOMP_MODES = ["default", "unconfined", "custom"] as const;
const APPARMOR_MODES = ["default", "disabled"] as const;
const ISOLATIONS = ["process", "hyperv"];

/**
 * Normalizes a service spec into the form that is stored and returned by the API. Runs the Docker
 * daemon's checks in the same order; SwarmKit's checks run on the leader.
 */
export function normalizeServiceSpec(input: ServiceSpecInput): ServiceSpec {
  const { UpdateConfig, RollbackConfig, EndpointSpec } = input;
  // A scheduled run is one attempt, unless the client asks for more.
  const isJob = (input.Mode?.ReplicatedJob ?? input.Mode?.GlobalJob) !== undefined;
  const once = isJob && hasSchedule(input.Labels) && { RestartPolicy: { Condition: "none" } };
  const task = normalizeTaskSpec({ ...once, ...input.TaskTemplate });
  const update = UpdateConfig === undefined ? undefined : normalizeUpdateConfig(UpdateConfig);
  const rollback = RollbackConfig === undefined ? undefined : normalizeUpdateConfig(RollbackConfig);
  const endpoint = EndpointSpec === undefined ? undefined : normalizeEndpointSpec(EndpointSpec);
  return {
    Name: input.Name ?? "",
    Labels: input.Labels,
    TaskTemplate: task,
    Mode: normalizeMode(input.Mode),
    ...(update === undefined ? {} : { UpdateConfig: update }),
    ...(rollback === undefined ? {} : { RollbackConfig: rollback }),
    ...(input.Networks === undefined ? {} : { Networks: input.Networks }),
    ...(endpoint === undefined ? {} : { EndpointSpec: endpoint }),
  };
}

function normalizeTaskSpec(input: TaskSpecInput): TaskSpec {
  const {
    Runtime,
    ContainerSpec,
    PluginSpec,
    NetworkAttachmentSpec: _,
    RestartPolicy,
    Placement,
    ...rest
  } = input;
  const runtime = Runtime ?? "container";
  if (runtime !== "container" && runtime !== "plugin")
    throw createBadRequestError("unsupported runtime");
  if (runtime === "container" ? ContainerSpec === undefined : PluginSpec === undefined)
    throw createBadRequestError("mismatched Runtime and *Spec fields");
  if (runtime === "plugin" || ContainerSpec === undefined)
    throw createBadRequestError('runtime type "plugin" only supported in experimental');
  const container = normalizeContainerSpec(ContainerSpec);
  return {
    ContainerSpec: container,
    ...rest,
    ...(RestartPolicy === undefined
      ? {}
      : { RestartPolicy: normalizeRestartPolicy(RestartPolicy) }),
    ...(Placement === undefined ? {} : { Placement: normalizePlacement(Placement) }),
    Runtime: runtime,
  };
}

function normalizeRestartPolicy(input: NonNullable<TaskSpecInput["RestartPolicy"]>): RestartPolicy {
  const condition = input.Condition ?? "any";
  if (condition !== "none" && condition !== "on-failure" && condition !== "any")
    throw createBadRequestError(`invalid RestartCondition: ${quoteGoString(condition)}`);
  return { ...input, Condition: condition, MaxAttempts: input.MaxAttempts ?? 0 };
}

function normalizePlacement(
  input: NonNullable<TaskSpecInput["Placement"]>,
): NonNullable<TaskSpec["Placement"]> {
  const { Preferences, ...rest } = input;
  const spreads = Preferences?.filter(({ Spread }) => Spread !== undefined) ?? [];
  return { ...rest, ...(spreads.length === 0 ? {} : { Preferences: spreads }) };
}

function normalizeUpdateConfig(input: NonNullable<ServiceSpecInput["UpdateConfig"]>): UpdateConfig {
  const action = input.FailureAction ?? "pause";
  if (action !== "pause" && action !== "continue" && action !== "rollback")
    throw createBadRequestError(`unrecognized update failure action ${action}`);
  const order = input.Order === "" ? "stop-first" : input.Order;
  if (order !== "stop-first" && order !== "start-first")
    throw createBadRequestError(`unrecognized update order ${order}`);
  return { ...input, FailureAction: action, Order: order };
}

function normalizeEndpointSpec({
  Mode,
  Ports,
}: NonNullable<ServiceSpecInput["EndpointSpec"]>): EndpointSpec {
  const mode = Mode ?? "vip";
  if (mode !== "vip" && mode !== "dnsrr")
    throw createBadRequestError(`invalid resolution mode: ${quoteGoString(mode)}`);
  return { Mode: mode, ...(Ports === undefined ? {} : { Ports: Ports.map(normalizePort) }) };
}

type PortInput = NonNullable<NonNullable<ServiceSpecInput["EndpointSpec"]>["Ports"]>[number];

/**
 * Normalizes a port. As in Docker, an unknown protocol means `tcp` and an unknown mode means
 * `ingress`.
 */
function normalizePort({ Protocol, PublishMode, ...rest }: PortInput): PortConfig {
  const protocol = Protocol?.toLowerCase();
  return {
    ...rest,
    Protocol: protocol === "udp" || protocol === "sctp" ? protocol : "tcp",
    PublishMode: PublishMode?.toLowerCase() === "host" ? "host" : "ingress",
  };
}

function normalizeMode(input: ServiceSpecInput["Mode"]): ServiceMode {
  const { Replicated, Global, ReplicatedJob, GlobalJob } = input;
  if (
    [Replicated, Global, ReplicatedJob, GlobalJob].filter((mode) => mode !== undefined).length > 1
  )
    throw createBadRequestError("must specify only one service mode");
  if (Global !== undefined) return { Global: {} };
  if (GlobalJob !== undefined) return { GlobalJob: {} };
  if (ReplicatedJob !== undefined) {
    const concurrent = ReplicatedJob.MaxConcurrent ?? 1;
    return {
      ReplicatedJob: {
        MaxConcurrent: concurrent,
        TotalCompletions: ReplicatedJob.TotalCompletions ?? concurrent,
      },
    };
  }
  return { Replicated: { Replicas: Replicated?.Replicas ?? 1 } };
}

/**
 * Normalizes a container spec for storage: lowercases enum values, applies defaults and drops
 * unsupported fields.
 */
function normalizeContainerSpec(input: ContainerSpecInput): ContainerSpec {
  const { Secrets, Configs, Privileges, Mounts, Isolation, ...rest } = input;
  const isolation = (Isolation ?? "").toLowerCase();
  const privileges = Privileges === undefined ? undefined : normalizePrivileges(Privileges);
  const configs = Configs?.map(validateConfigReference);
  const tmpfsLabels = Object.fromEntries((Mounts ?? []).flatMap(encodeTmpfsOptions));
  return {
    ...rest,
    ...(Object.keys(tmpfsLabels).length > 0 && { Labels: { ...rest.Labels, ...tmpfsLabels } }),
    ...(privileges === undefined ? {} : { Privileges: privileges }),
    ...(Mounts === undefined ? {} : { Mounts: Mounts.map(normalizeMount) }),
    // A secret reference without a file has no target. `checkReferences` reports this error later.
    ...(Secrets === undefined ? {} : { Secrets }),
    ...(configs === undefined ? {} : { Configs: configs }),
    Isolation: ISOLATIONS.includes(isolation) ? isolation : "default",
  };
}

function normalizeMount(input: MountInput): Mount {
  const { Type, Consistency: _, BindOptions, VolumeOptions, ...rest } = input;
  if (BindOptions?.ReadOnlyForceRecursive === true)
    throw createBadRequestError(
      "BindOptions.ReadOnlyForceRecursive is not supported: remove the option",
    );
  const { Options: _options, ...tmpfs } = input.TmpfsOptions ?? {};
  const type = Type === undefined ? "bind" : parseEnum(MOUNT_TYPES, Type, "MountType");
  const bind = BindOptions === undefined ? undefined : normalizeBindOptions(BindOptions);
  return {
    Type: type,
    ...rest,
    ...(bind === undefined ? {} : { BindOptions: bind }),
    ...(VolumeOptions === undefined ? {} : { VolumeOptions }),
    ...(input.TmpfsOptions && { TmpfsOptions: tmpfs }),
  };
}

/** Returns the label that holds a mount's tmpfs options, if it has any. */
function encodeTmpfsOptions(mount: MountInput): readonly (readonly [string, string])[] {
  const options = (mount.TmpfsOptions?.Options ?? []).map((option) => option.join("="));
  const invalid = options.find((option) => !TMPFS_OPTIONS.includes(option));
  if (invalid !== undefined)
    throw createBadRequestError(`invalid tmpfs option "${invalid}": use exec or noexec`);
  return options.length === 0 ? [] : [[getTmpfsOptionsLabel(mount), options.join(",")]];
}

function normalizeBindOptions({
  Propagation,
  NonRecursive,
  CreateMountpoint,
}: NonNullable<MountInput["BindOptions"]>): Mount["BindOptions"] | undefined {
  if (Propagation === undefined && NonRecursive !== true && CreateMountpoint !== true)
    return undefined;
  const propagation =
    Propagation === undefined
      ? "rprivate"
      : parseEnum(PROPAGATIONS, Propagation, "MountPropagation");
  return {
    Propagation: propagation,
    ...(NonRecursive === true ? { NonRecursive } : {}),
    ...(CreateMountpoint === true && { CreateMountpoint }),
  };
}

function validateConfigReference(
  input: NonNullable<ContainerSpecInput["Configs"]>[number],
): ConfigReference {
  if (input.Runtime === undefined && input.File === undefined)
    throw createBadRequestError("invalid Config: either File or Runtime should be set");
  if (input.Runtime !== undefined && input.File !== undefined)
    throw createBadRequestError("invalid Config: cannot specify both File and Runtime");
  return input;
}

/**
 * Validates and normalizes a container's privileges. As in Docker, an unset credential spec or
 * SELinux context is stored as `null`.
 */
function normalizePrivileges({
  CredentialSpec,
  SELinuxContext,
  Seccomp,
  AppArmor,
  NoNewPrivileges,
}: NonNullable<ContainerSpecInput["Privileges"]>): Privileges {
  if (CredentialSpec !== undefined) {
    const sources = (["Config", "File", "Registry"] as const)
      .filter((source) => CredentialSpec[source] !== "")
      .map((source) => `"${source.toLowerCase()}"`);
    const last = sources.at(-1);
    if (last === undefined)
      throw createBadRequestError(
        'invalid CredentialSpec: must either provide "file", "registry", or "config" for credential spec',
      );
    if (sources.length === 2)
      throw createBadRequestError(
        `invalid CredentialSpec: cannot specify both ${sources[0]} and ${last} credential specs`,
      );
    if (sources.length > 2)
      throw createBadRequestError(
        `invalid CredentialSpec: cannot specify both ${sources.slice(0, -1).join(", ")}, and ${last} credential specs`,
      );
  }
  return {
    CredentialSpec: CredentialSpec ?? null,
    SELinuxContext: SELinuxContext ?? null,
    ...(Seccomp && {
      Seccomp: {
        ...Seccomp,
        Mode: parseEnum(SECCOMP_MODES, Seccomp.Mode ?? "default", "seccomp mode"),
      },
    }),
    ...(AppArmor && {
      AppArmor: { Mode: parseEnum(APPARMOR_MODES, AppArmor.Mode ?? "default", "AppArmor mode") },
    }),
    ...(NoNewPrivileges === true && { NoNewPrivileges }),
  };
}
