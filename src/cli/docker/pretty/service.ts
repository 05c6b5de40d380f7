import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import {
  getArrayAtPath,
  getNumberAtPath,
  getObjectAtPath,
  getStringAtPath,
  getValueAtPath,
} from "../json.ts";
import { formatBinaryBytes, formatGoDuration, formatLabelLines } from "./values.ts";

/**
 * Formats a service like `docker service inspect --pretty`. `networks` maps network IDs to names.
 */
export function formatServicePretty(
  service: JsonObject,
  networks: ReadonlyMap<string, string>,
): string {
  const text = (path: string): string => getStringAtPath(service, path);
  const labels = getObjectAtPath(service, "Spec.Labels");
  const attached = getArrayAtPath(service, "Spec.TaskTemplate.Networks").map(
    (network) =>
      networks.get(getStringAtPath(network, "Target")) ?? getStringAtPath(network, "Target"),
  );
  const lines = [
    "",
    `ID:\t\t${text("ID")}`,
    `Name:\t\t${text("Spec.Name")}`,
    ...(Object.keys(labels).length === 0 ? [] : ["Labels:", ...formatLabelLines(labels)]),
    ...modeLines(getObjectAtPath(service, "Spec.Mode")),
    ...updateStatusLines(service),
    "Placement:",
    ...placementLines(getObjectAtPath(service, "Spec.TaskTemplate.Placement")),
    ...policyLines(
      "UpdateConfig",
      getObjectAtPath(service, "Spec.UpdateConfig"),
      "Update order:      ",
    ),
    ...policyLines(
      "RollbackConfig",
      getObjectAtPath(service, "Spec.RollbackConfig"),
      "Rollback order:    ",
    ),
    "ContainerSpec:",
    ...containerLines(getObjectAtPath(service, "Spec.TaskTemplate.ContainerSpec")),
    "Resources:",
    ...resourceLines(
      "Reservations",
      getObjectAtPath(service, "Spec.TaskTemplate.Resources.Reservations"),
    ),
    ...resourceLines("Limits", getObjectAtPath(service, "Spec.TaskTemplate.Resources.Limits")),
    ...(attached.length === 0 ? [] : [`Networks: ${attached.join(" ")}`]),
    `Endpoint Mode:\t${text("Endpoint.Spec.Mode") || text("Spec.EndpointSpec.Mode")}`,
    ...portLines(getArrayAtPath(service, "Endpoint.Ports")),
    "",
  ];
  return `${lines.join("\n")}\n`;
}

function modeLines(mode: JsonObject): readonly string[] {
  if (mode["Global"] !== undefined) return ["Service Mode:\tGlobal"];
  if (mode["Replicated"] !== undefined)
    return [
      "Service Mode:\tReplicated",
      ` Replicas:\t${getNumberAtPath(mode, "Replicated.Replicas")}`,
    ];
  return ["Service Mode:"];
}

function updateStatusLines(service: JsonObject): readonly string[] {
  const status = getObjectAtPath(service, "UpdateStatus");
  if (getStringAtPath(status, "State") === "") return [];
  return [
    "UpdateStatus:",
    ` State:\t\t${getStringAtPath(status, "State")}`,
    ` Started:\t${getStringAtPath(status, "StartedAt")}`,
    ` Message:\t${getStringAtPath(status, "Message")}`,
  ];
}

function placementLines(placement: JsonObject): readonly string[] {
  const constraints = getArrayAtPath(placement, "Constraints").map(String);
  const preferences = getArrayAtPath(placement, "Preferences").map(
    (preference) => `spread=${getStringAtPath(preference, "Spread.SpreadDescriptor")}`,
  );
  const maxReplicas = getNumberAtPath(placement, "MaxReplicas");
  return [
    ...(constraints.length === 0 ? [] : [` Constraints:\t[${constraints.join(" ")}]`]),
    ...(preferences.length === 0 ? [] : [` Preferences:   [${preferences.join(" ")}]`]),
    ...(maxReplicas === 0 ? [] : [` Max Replicas Per Node:   ${maxReplicas}`]),
  ];
}

function policyLines(title: string, config: JsonObject, order: string): readonly string[] {
  if (Object.keys(config).length === 0) return [];
  const [delay, monitor] = [getNumberAtPath(config, "Delay"), getNumberAtPath(config, "Monitor")];
  return [
    `${title}:`,
    ` Parallelism:\t${getNumberAtPath(config, "Parallelism")}`,
    ...(delay === 0 ? [] : [` Delay:\t\t${formatGoDuration(delay)}`]),
    ` On failure:\t${getStringAtPath(config, "FailureAction")}`,
    ...(monitor === 0 ? [] : [` Monitoring Period: ${formatGoDuration(monitor)}`]),
    ` Max failure ratio: ${getNumberAtPath(config, "MaxFailureRatio")}`,
    ` ${order}${getStringAtPath(config, "Order")}`,
  ];
}

function containerLines(container: JsonObject): readonly string[] {
  const list = (name: string): string => getArrayAtPath(container, name).map(String).join(" ");
  const line = (title: string, value: string): readonly string[] =>
    value === "" ? [] : [` ${title}${value}`];
  const mounts = getArrayAtPath(container, "Mounts");
  return [
    ` Image:\t\t${getStringAtPath(container, "Image")}`,
    ...line("Args:\t\t", list("Args")),
    ...line("Env:\t\t", list("Env")),
    ...line("Dir:\t\t", getStringAtPath(container, "Dir")),
    ...line("User:\t\t", getStringAtPath(container, "User")),
    ...(getValueAtPath(container, "Init") === undefined
      ? []
      : [` Init:\t\t${String(getValueAtPath(container, "Init"))}`]),
    ...(mounts.length === 0 ? [] : [" Mounts:", ...mounts.flatMap(mountLines)]),
    ...fileLines("Configs", getArrayAtPath(container, "Configs"), "ConfigName"),
    ...fileLines("Secrets", getArrayAtPath(container, "Secrets"), "SecretName"),
  ];
}

function mountLines(mount: JsonValue): readonly string[] {
  return [
    `  Target:\t${getStringAtPath(mount, "Target")}`,
    `   Source:\t${getStringAtPath(mount, "Source")}`,
    `   ReadOnly:\t${String(getValueAtPath(mount, "ReadOnly") === true)}`,
    `   Type:\t${getStringAtPath(mount, "Type")}`,
  ];
}

function fileLines(title: string, files: readonly JsonValue[], name: string): readonly string[] {
  if (files.length === 0) return [];
  return [
    `${title}:`,
    ...files.flatMap((file) => [
      ` Target:\t${getStringAtPath(file, "File.Name")}`,
      `  Source:\t${getStringAtPath(file, name)}`,
    ]),
  ];
}

function resourceLines(title: string, resources: JsonObject): readonly string[] {
  const [cpu, memory] = [
    getNumberAtPath(resources, "NanoCPUs"),
    getNumberAtPath(resources, "MemoryBytes"),
  ];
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
      ` PublishedPort = ${getNumberAtPath(port, "PublishedPort")}`,
      `  Protocol = ${getStringAtPath(port, "Protocol")}`,
      `  TargetPort = ${getNumberAtPath(port, "TargetPort")}`,
      `  PublishMode = ${getStringAtPath(port, "PublishMode")}`,
    ]),
  ];
}
