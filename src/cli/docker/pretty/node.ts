import type { JsonObject } from "../../../lib/util/json.ts";
import { listIn, numberIn, objectIn, textIn } from "../json.ts";
import { capital } from "../shown.ts";
import { binaryBytes, labelLines, prettyTime } from "./values.ts";

/** A node for people to read, as `docker node inspect --pretty` lays it out. */
export function prettyNode(node: JsonObject): string {
  const text = (path: string): string => textIn(node, path);
  const labels = objectIn(node, "Spec.Labels");
  const engineLabels = objectIn(node, "Description.Engine.Labels");
  const message = text("Status.Message");
  const lines = [
    `ID:\t\t\t${text("ID")}`,
    ...(text("Spec.Name") === "" ? [] : [`Name:\t\t\t${text("Spec.Name")}`]),
    ...(Object.keys(labels).length === 0 ? [] : ["Labels:", ...labelLines(labels)]),
    `Hostname:              \t${text("Description.Hostname")}`,
    `Joined at:             \t${prettyTime(text("CreatedAt"))}`,
    "Status:",
    ` State:\t\t\t${capital(text("Status.State"))}`,
    ...(message === "" ? [] : [` Message:\t\t${capital(message)}`]),
    ` Availability:         \t${capital(text("Spec.Availability"))}`,
    ...(text("Status.Addr") === "" ? [] : [` Address:\t\t${text("Status.Addr")}`]),
    ...managerLines(node),
    "Platform:",
    ` Operating System:\t${text("Description.Platform.OS")}`,
    ` Architecture:\t\t${text("Description.Platform.Architecture")}`,
    "Resources:",
    ` CPUs:\t\t\t${Math.trunc(numberIn(node, "Description.Resources.NanoCPUs") / 1e9)}`,
    ` Memory:\t\t${binaryBytes(numberIn(node, "Description.Resources.MemoryBytes"))}`,
    ...pluginLines(node),
    `Engine Version:\t\t${text("Description.Engine.EngineVersion")}`,
    ...(Object.keys(engineLabels).length === 0 ? [] : ["Engine Labels:", ...labelLines(engineLabels)]),
    ...tlsLines(node),
  ];
  return `${lines.join("\n")}\n`;
}

function managerLines(node: JsonObject): readonly string[] {
  const status = objectIn(node, "ManagerStatus");
  if (Object.keys(status).length === 0) return [];
  return [
    "Manager Status:",
    ` Address:\t\t${textIn(status, "Addr")}`,
    ` Raft Status:\t\t${capital(textIn(status, "Reachability"))}`,
    ` Leader:\t\t${status["Leader"] === true ? "Yes" : "No"}`,
  ];
}

function pluginLines(node: JsonObject): readonly string[] {
  const plugins = listIn(node, "Description.Engine.Plugins");
  const kinds = [...new Set(plugins.map((plugin) => textIn(plugin, "Type")))].sort();
  if (kinds.length === 0) return [];
  const names = (kind: string): string =>
    plugins
      .filter((plugin) => textIn(plugin, "Type") === kind)
      .map((plugin) => textIn(plugin, "Name"))
      .join(", ");
  return ["Plugins:", ...kinds.map((kind) => ` ${kind}:\t\t${names(kind)}`)];
}

function tlsLines(node: JsonObject): readonly string[] {
  const root = textIn(node, "Description.TLSInfo.TrustRoot");
  if (root === "") return [];
  const info = objectIn(node, "Description.TLSInfo");
  return [
    "TLS Info:",
    ` TrustRoot:\n${root}`,
    ` Issuer Subject:\t${textIn(info, "CertIssuerSubject")}`,
    ` Issuer Public Key:\t${textIn(info, "CertIssuerPublicKey")}`,
  ];
}
