import { formatDuration } from "../../../../lib/util/duration.ts";
import type {
  ContainerSpec,
  EngineService,
  Mount,
  Placement,
  PortConfig,
  Resources,
  ServiceMode,
  UpdateConfig,
} from "../../../../model/workload/index.ts";
import { formatBinaryBytes, formatLabelLines, formatOptionalLine } from "./values.ts";

/**
 * Formats a service like `docker service inspect --pretty`. `networks` maps network IDs to names.
 */
export function formatServicePretty(
  service: EngineService,
  networks: ReadonlyMap<string, string>,
): string {
  const { Spec, Endpoint } = service;
  const task = Spec.TaskTemplate;
  const attached = task.Networks?.map(({ Target = "" }) => networks.get(Target) ?? Target);
  const lines = [
    "",
    `ID:\t\t${service.ID}`,
    `Name:\t\t${Spec.Name}`,
    ...formatLabelLines(Spec.Labels),
    ...modeLines(Spec.Mode),
    ...updateStatusLines(service),
    "Placement:",
    ...placementLines(task.Placement ?? {}),
    ...policyLines("UpdateConfig", Spec.UpdateConfig, "Update order:      "),
    ...policyLines("RollbackConfig", Spec.RollbackConfig, "Rollback order:    "),
    "ContainerSpec:",
    ...containerLines(task.ContainerSpec ?? {}),
    "Resources:",
    ...resourceLines("Reservations", task.Resources?.Reservations),
    ...resourceLines("Limits", task.Resources?.Limits),
    ...formatOptionalLine("Networks: ", attached?.join(" ")),
    `Endpoint Mode:\t${Endpoint?.Spec?.Mode ?? Spec.EndpointSpec?.Mode ?? ""}`,
    ...formatSection("Ports:", Endpoint?.Ports?.flatMap(portLines)),
    "",
  ];
  return `${lines.join("\n")}\n`;
}

/** Puts a title before the lines, unless there are none. */
function formatSection(title: string, lines: readonly string[] = []): readonly string[] {
  return lines.length === 0 ? [] : [title, ...lines];
}

function modeLines({ Global, Replicated }: ServiceMode): readonly string[] {
  if (Global) return ["Service Mode:\tGlobal"];
  if (Replicated) return ["Service Mode:\tReplicated", ` Replicas:\t${Replicated.Replicas ?? 0}`];
  return ["Service Mode:"];
}

function updateStatusLines({ UpdateStatus: status }: EngineService): readonly string[] {
  if (!status?.State) return [];
  return [
    "UpdateStatus:",
    ` State:\t\t${status.State}`,
    ` Started:\t${status.StartedAt ?? ""}`,
    ` Message:\t${status.Message ?? ""}`,
  ];
}

function placementLines({
  Constraints = [],
  Preferences = [],
  MaxReplicas,
}: Placement): readonly string[] {
  const preferences = Preferences.map(({ Spread }) => `spread=${Spread?.SpreadDescriptor ?? ""}`);
  return [
    ...(Constraints.length === 0 ? [] : [` Constraints:\t[${Constraints.join(" ")}]`]),
    ...(preferences.length === 0 ? [] : [` Preferences:   [${preferences.join(" ")}]`]),
    ...(MaxReplicas ? [` Max Replicas Per Node:   ${MaxReplicas}`] : []),
  ];
}

function policyLines(
  title: string,
  config: UpdateConfig | undefined,
  order: string,
): readonly string[] {
  if (config === undefined) return [];
  const { Delay, Monitor } = config;
  return [
    `${title}:`,
    ` Parallelism:\t${config.Parallelism}`,
    ...(Delay ? [` Delay:\t\t${formatDuration(BigInt(Delay))}`] : []),
    ` On failure:\t${config.FailureAction ?? ""}`,
    ...(Monitor ? [` Monitoring Period: ${formatDuration(BigInt(Monitor))}`] : []),
    ` Max failure ratio: ${config.MaxFailureRatio}`,
    ` ${order}${config.Order}`,
  ];
}

function containerLines(container: ContainerSpec): readonly string[] {
  const { Image = "", Args, Env, Dir, User, Init, Mounts, Configs, Secrets } = container;
  return [
    ` Image:\t\t${Image}`,
    ...formatOptionalLine(" Args:\t\t", Args?.join(" ")),
    ...formatOptionalLine(" Env:\t\t", Env?.join(" ")),
    ...formatOptionalLine(" Dir:\t\t", Dir),
    ...formatOptionalLine(" User:\t\t", User),
    ...formatOptionalLine(" Init:\t\t", Init?.toString()),
    ...formatSection(" Mounts:", Mounts?.flatMap(mountLines)),
    ...formatSection(
      "Configs:",
      Configs?.flatMap(({ File, ConfigName }) => fileLines(File?.Name, ConfigName)),
    ),
    ...formatSection(
      "Secrets:",
      Secrets?.flatMap(({ File, SecretName }) => fileLines(File?.Name, SecretName)),
    ),
  ];
}

function mountLines({
  Target = "",
  Source = "",
  ReadOnly = false,
  Type = "",
}: Mount): readonly string[] {
  return [
    `  Target:\t${Target}`,
    `   Source:\t${Source}`,
    `   ReadOnly:\t${ReadOnly}`,
    `   Type:\t${Type}`,
  ];
}

function fileLines(target: string | undefined, source: string): readonly string[] {
  return [` Target:\t${target ?? ""}`, `  Source:\t${source}`];
}

function resourceLines(
  title: string,
  { NanoCPUs, MemoryBytes }: Resources = {},
): readonly string[] {
  return formatSection(` ${title}:`, [
    ...(NanoCPUs ? [`  CPU:\t\t${Number(NanoCPUs) / 1e9}`] : []),
    ...(MemoryBytes ? [`  Memory:\t${formatBinaryBytes(Number(MemoryBytes))}`] : []),
  ]);
}

function portLines(port: PortConfig): readonly string[] {
  return [
    ` PublishedPort = ${port.PublishedPort ?? 0}`,
    `  Protocol = ${port.Protocol ?? ""}`,
    `  TargetPort = ${port.TargetPort ?? 0}`,
    `  PublishMode = ${port.PublishMode ?? ""}`,
  ];
}
