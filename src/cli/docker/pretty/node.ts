import type { JsonObject } from "../../../lib/util/json.ts";
import { capitalize } from "../display.ts";
import { getArrayAtPath, getNumberAtPath, getObjectAtPath, getStringAtPath } from "../json.ts";
import { formatBinaryBytes, formatDockerTimestamp, formatLabelLines } from "./values.ts";

/** Formats a node like `docker node inspect --pretty`. */
export function formatNodePretty(node: JsonObject): string {
  const text = (path: string): string => getStringAtPath(node, path);
  const labels = getObjectAtPath(node, "Spec.Labels");
  const engineLabels = getObjectAtPath(node, "Description.Engine.Labels");
  const message = text("Status.Message");
  const lines = [
    `ID:\t\t\t${text("ID")}`,
    ...(text("Spec.Name") === "" ? [] : [`Name:\t\t\t${text("Spec.Name")}`]),
    ...(Object.keys(labels).length === 0 ? [] : ["Labels:", ...formatLabelLines(labels)]),
    `Hostname:              \t${text("Description.Hostname")}`,
    `Joined at:             \t${formatDockerTimestamp(text("CreatedAt"))}`,
    "Status:",
    ` State:\t\t\t${capitalize(text("Status.State"))}`,
    ...(message === "" ? [] : [` Message:\t\t${capitalize(message)}`]),
    ` Availability:         \t${capitalize(text("Spec.Availability"))}`,
    ...(text("Status.Addr") === "" ? [] : [` Address:\t\t${text("Status.Addr")}`]),
    ...managerLines(node),
    "Platform:",
    ` Operating System:\t${text("Description.Platform.OS")}`,
    ` Architecture:\t\t${text("Description.Platform.Architecture")}`,
    "Resources:",
    ` CPUs:\t\t\t${Math.trunc(getNumberAtPath(node, "Description.Resources.NanoCPUs") / 1e9)}`,
    ` Memory:\t\t${formatBinaryBytes(getNumberAtPath(node, "Description.Resources.MemoryBytes"))}`,
    ...pluginLines(node),
    `Engine Version:\t\t${text("Description.Engine.EngineVersion")}`,
    ...(Object.keys(engineLabels).length === 0
      ? []
      : ["Engine Labels:", ...formatLabelLines(engineLabels)]),
    ...tlsLines(node),
  ];
  return `${lines.join("\n")}\n`;
}

function managerLines(node: JsonObject): readonly string[] {
  const status = getObjectAtPath(node, "ManagerStatus");
  if (Object.keys(status).length === 0) return [];
  return [
    "Manager Status:",
    ` Address:\t\t${getStringAtPath(status, "Addr")}`,
    ` Raft Status:\t\t${capitalize(getStringAtPath(status, "Reachability"))}`,
    ` Leader:\t\t${status["Leader"] === true ? "Yes" : "No"}`,
  ];
}

function pluginLines(node: JsonObject): readonly string[] {
  const plugins = getArrayAtPath(node, "Description.Engine.Plugins");
  const kinds = [...new Set(plugins.map((plugin) => getStringAtPath(plugin, "Type")))].sort();
  if (kinds.length === 0) return [];
  const names = (kind: string): string =>
    plugins
      .filter((plugin) => getStringAtPath(plugin, "Type") === kind)
      .map((plugin) => getStringAtPath(plugin, "Name"))
      .join(", ");
  return ["Plugins:", ...kinds.map((kind) => ` ${kind}:\t\t${names(kind)}`)];
}

function tlsLines(node: JsonObject): readonly string[] {
  const root = getStringAtPath(node, "Description.TLSInfo.TrustRoot");
  if (root === "") return [];
  const info = getObjectAtPath(node, "Description.TLSInfo");
  return [
    "TLS Info:",
    ` TrustRoot:\n${root}`,
    ` Issuer Subject:\t${getStringAtPath(info, "CertIssuerSubject")}`,
    ` Issuer Public Key:\t${getStringAtPath(info, "CertIssuerPublicKey")}`,
  ];
}
