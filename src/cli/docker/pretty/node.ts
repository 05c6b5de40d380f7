import type { JsonObject } from "../../../lib/util/json.ts";
import { capitalize } from "../display.ts";
import { getArrayAt, getNumberAt, getObjectAt, getStringAt } from "../json.ts";
import { formatBinaryBytes, formatDockerTimestamp, formatLabelLines } from "./values.ts";

/** Formats a node like `docker node inspect --pretty`. */
export function formatNodePretty(node: JsonObject): string {
  const text = (path: string): string => getStringAt(node, path);
  const labels = getObjectAt(node, "Spec.Labels");
  const engineLabels = getObjectAt(node, "Description.Engine.Labels");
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
    ` CPUs:\t\t\t${Math.trunc(getNumberAt(node, "Description.Resources.NanoCPUs") / 1e9)}`,
    ` Memory:\t\t${formatBinaryBytes(getNumberAt(node, "Description.Resources.MemoryBytes"))}`,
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
  const status = getObjectAt(node, "ManagerStatus");
  if (Object.keys(status).length === 0) return [];
  return [
    "Manager Status:",
    ` Address:\t\t${getStringAt(status, "Addr")}`,
    ` Raft Status:\t\t${capitalize(getStringAt(status, "Reachability"))}`,
    ` Leader:\t\t${status["Leader"] === true ? "Yes" : "No"}`,
  ];
}

function pluginLines(node: JsonObject): readonly string[] {
  const plugins = getArrayAt(node, "Description.Engine.Plugins");
  const kinds = [...new Set(plugins.map((plugin) => getStringAt(plugin, "Type")))].sort();
  if (kinds.length === 0) return [];
  const names = (kind: string): string =>
    plugins
      .filter((plugin) => getStringAt(plugin, "Type") === kind)
      .map((plugin) => getStringAt(plugin, "Name"))
      .join(", ");
  return ["Plugins:", ...kinds.map((kind) => ` ${kind}:\t\t${names(kind)}`)];
}

function tlsLines(node: JsonObject): readonly string[] {
  const root = getStringAt(node, "Description.TLSInfo.TrustRoot");
  if (root === "") return [];
  const info = getObjectAt(node, "Description.TLSInfo");
  return [
    "TLS Info:",
    ` TrustRoot:\n${root}`,
    ` Issuer Subject:\t${getStringAt(info, "CertIssuerSubject")}`,
    ` Issuer Public Key:\t${getStringAt(info, "CertIssuerPublicKey")}`,
  ];
}
