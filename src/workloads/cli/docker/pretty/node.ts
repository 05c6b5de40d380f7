import { capitalize } from "../../../../cli/docker/display.ts";
import type { EngineNode, EngineTlsInfo } from "../../../../model/workload/index.ts";
import {
  formatBinaryBytes,
  formatDockerTimestamp,
  formatLabelLines,
  formatOptionalLine,
} from "./values.ts";

/** Formats a node like `docker node inspect --pretty`. */
export function formatNodePretty(node: EngineNode): string {
  const { Spec, Status } = node;
  const { Hostname = "", Platform, Resources, Engine, TLSInfo } = node.Description ?? {};
  const lines = [
    `ID:\t\t\t${node.ID}`,
    ...formatOptionalLine("Name:\t\t\t", Spec.Name),
    ...formatLabelLines(Spec.Labels),
    `Hostname:              \t${Hostname}`,
    `Joined at:             \t${formatDockerTimestamp(node.CreatedAt)}`,
    "Status:",
    ` State:\t\t\t${capitalize(Status.State ?? "")}`,
    ...formatOptionalLine(" Message:\t\t", capitalize(Status.Message ?? "")),
    ` Availability:         \t${capitalize(Spec.Availability)}`,
    ...formatOptionalLine(" Address:\t\t", Status.Addr),
    ...managerLines(node),
    "Platform:",
    ` Operating System:\t${Platform?.OS ?? ""}`,
    ` Architecture:\t\t${Platform?.Architecture ?? ""}`,
    "Resources:",
    ` CPUs:\t\t\t${Math.trunc(Number(Resources?.NanoCPUs ?? 0) / 1e9)}`,
    ` Memory:\t\t${formatBinaryBytes(Number(Resources?.MemoryBytes ?? 0))}`,
    ...pluginLines(node),
    `Engine Version:\t\t${Engine?.EngineVersion ?? ""}`,
    ...formatLabelLines(Engine?.Labels, "Engine Labels:"),
    ...tlsLines(TLSInfo),
  ];
  return `${lines.join("\n")}\n`;
}

function managerLines({ ManagerStatus: status }: EngineNode): readonly string[] {
  if (status === undefined) return [];
  return [
    "Manager Status:",
    ` Address:\t\t${status.Addr}`,
    ` Raft Status:\t\t${capitalize(status.Reachability)}`,
    ` Leader:\t\t${status.Leader === true ? "Yes" : "No"}`,
  ];
}

function pluginLines({ Description }: EngineNode): readonly string[] {
  const plugins = Description?.Engine?.Plugins ?? [];
  const kinds = [...new Set(plugins.map(({ Type }) => Type))].sort();
  if (kinds.length === 0) return [];
  const names = (kind: string): string =>
    plugins
      .filter(({ Type }) => Type === kind)
      .map(({ Name }) => Name)
      .join(", ");
  return ["Plugins:", ...kinds.map((kind) => ` ${kind}:\t\t${names(kind)}`)];
}

function tlsLines(info: EngineTlsInfo | undefined): readonly string[] {
  if (!info?.TrustRoot) return [];
  return [
    "TLS Info:",
    ` TrustRoot:\n${info.TrustRoot}`,
    ` Issuer Subject:\t${info.CertIssuerSubject ?? ""}`,
    ` Issuer Public Key:\t${info.CertIssuerPublicKey ?? ""}`,
  ];
}
