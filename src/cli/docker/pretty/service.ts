import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { at, listIn, numberIn, objectIn, textIn } from "../json.ts";
import { binaryBytes, goDuration, labelLines } from "./values.ts";

/** A service for people to read, as `docker service inspect --pretty` lays it out. `networks`: names by ids. */
export function prettyService(service: JsonObject, networks: ReadonlyMap<string, string>): string {
  const text = (path: string): string => textIn(service, path);
  const labels = objectIn(service, "Spec.Labels");
  const attached = listIn(service, "Spec.TaskTemplate.Networks").map((network) => networks.get(textIn(network, "Target")) ?? textIn(network, "Target"));
  const lines = [
    "",
    `ID:\t\t${text("ID")}`,
    `Name:\t\t${text("Spec.Name")}`,
    ...(Object.keys(labels).length === 0 ? [] : ["Labels:", ...labelLines(labels)]),
    ...modeLines(objectIn(service, "Spec.Mode")),
    ...updateStatusLines(service),
    "Placement:",
    ...placementLines(objectIn(service, "Spec.TaskTemplate.Placement")),
    ...policyLines("UpdateConfig", objectIn(service, "Spec.UpdateConfig"), "Update order:      "),
    ...policyLines("RollbackConfig", objectIn(service, "Spec.RollbackConfig"), "Rollback order:    "),
    "ContainerSpec:",
    ...containerLines(objectIn(service, "Spec.TaskTemplate.ContainerSpec")),
    "Resources:",
    ...resourceLines("Reservations", objectIn(service, "Spec.TaskTemplate.Resources.Reservations")),
    ...resourceLines("Limits", objectIn(service, "Spec.TaskTemplate.Resources.Limits")),
    ...(attached.length === 0 ? [] : [`Networks: ${attached.join(" ")}`]),
    `Endpoint Mode:\t${text("Endpoint.Spec.Mode") || text("Spec.EndpointSpec.Mode")}`,
    ...portLines(listIn(service, "Endpoint.Ports")),
    "",
  ];
  return `${lines.join("\n")}\n`;
}

function modeLines(mode: JsonObject): readonly string[] {
  if (mode["Global"] !== undefined) return ["Service Mode:\tGlobal"];
  if (mode["Replicated"] !== undefined) return ["Service Mode:\tReplicated", ` Replicas:\t${numberIn(mode, "Replicated.Replicas")}`];
  return ["Service Mode:"];
}

function updateStatusLines(service: JsonObject): readonly string[] {
  const status = objectIn(service, "UpdateStatus");
  if (textIn(status, "State") === "") return [];
  return ["UpdateStatus:", ` State:\t\t${textIn(status, "State")}`, ` Started:\t${textIn(status, "StartedAt")}`, ` Message:\t${textIn(status, "Message")}`];
}

function placementLines(placement: JsonObject): readonly string[] {
  const constraints = listIn(placement, "Constraints").map(String);
  const preferences = listIn(placement, "Preferences").map((preference) => `spread=${textIn(preference, "Spread.SpreadDescriptor")}`);
  const most = numberIn(placement, "MaxReplicas");
  return [
    ...(constraints.length === 0 ? [] : [` Constraints:\t[${constraints.join(" ")}]`]),
    ...(preferences.length === 0 ? [] : [` Preferences:   [${preferences.join(" ")}]`]),
    ...(most === 0 ? [] : [` Max Replicas Per Node:   ${most}`]),
  ];
}

function policyLines(title: string, config: JsonObject, order: string): readonly string[] {
  if (Object.keys(config).length === 0) return [];
  const [delay, monitor] = [numberIn(config, "Delay"), numberIn(config, "Monitor")];
  return [
    `${title}:`,
    ` Parallelism:\t${numberIn(config, "Parallelism")}`,
    ...(delay === 0 ? [] : [` Delay:\t\t${goDuration(delay)}`]),
    ` On failure:\t${textIn(config, "FailureAction")}`,
    ...(monitor === 0 ? [] : [` Monitoring Period: ${goDuration(monitor)}`]),
    ` Max failure ratio: ${numberIn(config, "MaxFailureRatio")}`,
    ` ${order}${textIn(config, "Order")}`,
  ];
}

function containerLines(container: JsonObject): readonly string[] {
  const list = (name: string): string => listIn(container, name).map(String).join(" ");
  const line = (title: string, value: string): readonly string[] => (value === "" ? [] : [` ${title}${value}`]);
  const mounts = listIn(container, "Mounts");
  return [
    ` Image:\t\t${textIn(container, "Image")}`,
    ...line("Args:\t\t", list("Args")),
    ...line("Env:\t\t", list("Env")),
    ...line("Dir:\t\t", textIn(container, "Dir")),
    ...line("User:\t\t", textIn(container, "User")),
    ...(at(container, "Init") === undefined ? [] : [` Init:\t\t${String(at(container, "Init"))}`]),
    ...(mounts.length === 0 ? [] : [" Mounts:", ...mounts.flatMap(mountLines)]),
    ...fileLines("Configs", listIn(container, "Configs"), "ConfigName"),
    ...fileLines("Secrets", listIn(container, "Secrets"), "SecretName"),
  ];
}

function mountLines(mount: JsonValue): readonly string[] {
  return [
    `  Target:\t${textIn(mount, "Target")}`,
    `   Source:\t${textIn(mount, "Source")}`,
    `   ReadOnly:\t${String(at(mount, "ReadOnly") === true)}`,
    `   Type:\t${textIn(mount, "Type")}`,
  ];
}

function fileLines(title: string, files: readonly JsonValue[], name: string): readonly string[] {
  if (files.length === 0) return [];
  return [`${title}:`, ...files.flatMap((file) => [` Target:\t${textIn(file, "File.Name")}`, `  Source:\t${textIn(file, name)}`])];
}

function resourceLines(title: string, resources: JsonObject): readonly string[] {
  const [cpu, memory] = [numberIn(resources, "NanoCPUs"), numberIn(resources, "MemoryBytes")];
  if (cpu === 0 && memory === 0) return [];
  return [` ${title}:`, ...(cpu === 0 ? [] : [`  CPU:\t\t${cpu / 1e9}`]), ...(memory === 0 ? [] : [`  Memory:\t${binaryBytes(memory)}`])];
}

function portLines(ports: readonly JsonValue[]): readonly string[] {
  if (ports.length === 0) return [];
  return [
    "Ports:",
    ...ports.flatMap((port) => [
      ` PublishedPort = ${numberIn(port, "PublishedPort")}`,
      `  Protocol = ${textIn(port, "Protocol")}`,
      `  TargetPort = ${numberIn(port, "TargetPort")}`,
      `  PublishMode = ${textIn(port, "PublishMode")}`,
    ]),
  ];
}
