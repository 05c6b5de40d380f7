import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { getArrayAt, getAtPath, getNumberAt, getObjectAt, getStringAt } from "../json.ts";
import { formatBinaryBytes, formatGoDuration, formatLabelLines } from "./values.ts";

/**
 * Formats a service like `docker service inspect --pretty`. `networks` maps network IDs to names.
 */
export function formatServicePretty(
  service: JsonObject,
  networks: ReadonlyMap<string, string>,
): string {
  const text = (path: string): string => getStringAt(service, path);
  const labels = getObjectAt(service, "Spec.Labels");
  const attached = getArrayAt(service, "Spec.TaskTemplate.Networks").map(
    (network) => networks.get(getStringAt(network, "Target")) ?? getStringAt(network, "Target"),
  );
  const lines = [
    "",
    `ID:\t\t${text("ID")}`,
    `Name:\t\t${text("Spec.Name")}`,
    ...(Object.keys(labels).length === 0 ? [] : ["Labels:", ...formatLabelLines(labels)]),
    ...modeLines(getObjectAt(service, "Spec.Mode")),
    ...updateStatusLines(service),
    "Placement:",
    ...placementLines(getObjectAt(service, "Spec.TaskTemplate.Placement")),
    ...policyLines(
      "UpdateConfig",
      getObjectAt(service, "Spec.UpdateConfig"),
      "Update order:      ",
    ),
    ...policyLines(
      "RollbackConfig",
      getObjectAt(service, "Spec.RollbackConfig"),
      "Rollback order:    ",
    ),
    "ContainerSpec:",
    ...containerLines(getObjectAt(service, "Spec.TaskTemplate.ContainerSpec")),
    "Resources:",
    ...resourceLines(
      "Reservations",
      getObjectAt(service, "Spec.TaskTemplate.Resources.Reservations"),
    ),
    ...resourceLines("Limits", getObjectAt(service, "Spec.TaskTemplate.Resources.Limits")),
    ...(attached.length === 0 ? [] : [`Networks: ${attached.join(" ")}`]),
    `Endpoint Mode:\t${text("Endpoint.Spec.Mode") || text("Spec.EndpointSpec.Mode")}`,
    ...portLines(getArrayAt(service, "Endpoint.Ports")),
    "",
  ];
  return `${lines.join("\n")}\n`;
}

function modeLines(mode: JsonObject): readonly string[] {
  if (mode["Global"] !== undefined) return ["Service Mode:\tGlobal"];
  if (mode["Replicated"] !== undefined)
    return ["Service Mode:\tReplicated", ` Replicas:\t${getNumberAt(mode, "Replicated.Replicas")}`];
  return ["Service Mode:"];
}

function updateStatusLines(service: JsonObject): readonly string[] {
  const status = getObjectAt(service, "UpdateStatus");
  if (getStringAt(status, "State") === "") return [];
  return [
    "UpdateStatus:",
    ` State:\t\t${getStringAt(status, "State")}`,
    ` Started:\t${getStringAt(status, "StartedAt")}`,
    ` Message:\t${getStringAt(status, "Message")}`,
  ];
}

function placementLines(placement: JsonObject): readonly string[] {
  const constraints = getArrayAt(placement, "Constraints").map(String);
  const preferences = getArrayAt(placement, "Preferences").map(
    (preference) => `spread=${getStringAt(preference, "Spread.SpreadDescriptor")}`,
  );
  const maxReplicas = getNumberAt(placement, "MaxReplicas");
  return [
    ...(constraints.length === 0 ? [] : [` Constraints:\t[${constraints.join(" ")}]`]),
    ...(preferences.length === 0 ? [] : [` Preferences:   [${preferences.join(" ")}]`]),
    ...(maxReplicas === 0 ? [] : [` Max Replicas Per Node:   ${maxReplicas}`]),
  ];
}

function policyLines(title: string, config: JsonObject, order: string): readonly string[] {
  if (Object.keys(config).length === 0) return [];
  const [delay, monitor] = [getNumberAt(config, "Delay"), getNumberAt(config, "Monitor")];
  return [
    `${title}:`,
    ` Parallelism:\t${getNumberAt(config, "Parallelism")}`,
    ...(delay === 0 ? [] : [` Delay:\t\t${formatGoDuration(delay)}`]),
    ` On failure:\t${getStringAt(config, "FailureAction")}`,
    ...(monitor === 0 ? [] : [` Monitoring Period: ${formatGoDuration(monitor)}`]),
    ` Max failure ratio: ${getNumberAt(config, "MaxFailureRatio")}`,
    ` ${order}${getStringAt(config, "Order")}`,
  ];
}

function containerLines(container: JsonObject): readonly string[] {
  const list = (name: string): string => getArrayAt(container, name).map(String).join(" ");
  const line = (title: string, value: string): readonly string[] =>
    value === "" ? [] : [` ${title}${value}`];
  const mounts = getArrayAt(container, "Mounts");
  return [
    ` Image:\t\t${getStringAt(container, "Image")}`,
    ...line("Args:\t\t", list("Args")),
    ...line("Env:\t\t", list("Env")),
    ...line("Dir:\t\t", getStringAt(container, "Dir")),
    ...line("User:\t\t", getStringAt(container, "User")),
    ...(getAtPath(container, "Init") === undefined
      ? []
      : [` Init:\t\t${String(getAtPath(container, "Init"))}`]),
    ...(mounts.length === 0 ? [] : [" Mounts:", ...mounts.flatMap(mountLines)]),
    ...fileLines("Configs", getArrayAt(container, "Configs"), "ConfigName"),
    ...fileLines("Secrets", getArrayAt(container, "Secrets"), "SecretName"),
  ];
}

function mountLines(mount: JsonValue): readonly string[] {
  return [
    `  Target:\t${getStringAt(mount, "Target")}`,
    `   Source:\t${getStringAt(mount, "Source")}`,
    `   ReadOnly:\t${String(getAtPath(mount, "ReadOnly") === true)}`,
    `   Type:\t${getStringAt(mount, "Type")}`,
  ];
}

function fileLines(title: string, files: readonly JsonValue[], name: string): readonly string[] {
  if (files.length === 0) return [];
  return [
    `${title}:`,
    ...files.flatMap((file) => [
      ` Target:\t${getStringAt(file, "File.Name")}`,
      `  Source:\t${getStringAt(file, name)}`,
    ]),
  ];
}

function resourceLines(title: string, resources: JsonObject): readonly string[] {
  const [cpu, memory] = [getNumberAt(resources, "NanoCPUs"), getNumberAt(resources, "MemoryBytes")];
  if (cpu === 0 && memory === 0) return [];
  return [
    ` ${title}:`,
    ...(cpu === 0 ? [] : [`  CPU:\t\t${cpu / 1e9}`]),
    ...(memory === 0 ? [] : [`  Memory:\t${formatBinaryBytes(memory)}`]),
  ];
}

function portLines(ports: readonly JsonValue[]): readonly string[] {
  if (ports.length === 0) return [];
  return [
    "Ports:",
    ...ports.flatMap((port) => [
      ` PublishedPort = ${getNumberAt(port, "PublishedPort")}`,
      `  Protocol = ${getStringAt(port, "Protocol")}`,
      `  TargetPort = ${getNumberAt(port, "TargetPort")}`,
      `  PublishMode = ${getStringAt(port, "PublishMode")}`,
    ]),
  ];
}
