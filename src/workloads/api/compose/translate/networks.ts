import { getOwnEntry, omitEmpty } from "../../../../lib/util/objects.ts";
import {
  type NetworkAttachmentConfig,
  type NetworkSpec,
  ROUTE_LABEL,
} from "../../../../model/workload/index.ts";
import { createComposeError, type DiagnosticCollector } from "../diagnostics.ts";
import { getNetworkModeService } from "../project/dependencies.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeNetwork } from "../schema/file.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import {
  getResourceName,
  type ServiceTranslationContext,
  toObjectName,
  withProjectLabel,
} from "./context.ts";
import { getServiceLabels } from "./service-labels.ts";

/** Networks that every engine has. They do not support aliases. */
export const PREDEFINED_NETWORKS = ["host", "bridge"];
/** Bridge driver options that restrict traffic. An overlay network cannot enforce these options. */
const RESTRICTING_OPTION = /\.(enable_icc|enable_ip_masquerade)=false$|\.host_binding_ipv4=(?!0\.)/;

/**
 * Returns a network's name in the cluster. Cluster network names cannot contain dots, although
 * Docker Engine allows them.
 */
export function getNetworkName(project: ComposeProject, key: string): string {
  const definition = getOwnEntry(project.document.networks, key) ?? {};
  return toObjectName(getResourceName(project, key, definition));
}

/** Returns `none` or the predefined network that `network_mode` selects, if it applies. */
function getNetworkMode({
  project,
  service,
  diagnostics,
}: ServiceTranslationContext): string | undefined {
  // A sidecar has no network of its own.
  const isSidecar = getNetworkModeService(service, project.dialect) !== undefined;
  const mode = isSidecar ? "none" : (service.network_mode ?? "");
  const at = getKeyLocation(service, "network_mode");
  if (mode === "" || mode === "default") return undefined;
  // Stacks ignore `network_mode`, except for `none`. Ignoring `none` would give the task network
  // access.
  if (project.dialect === "stack" && mode !== "none") {
    diagnostics.warn(at, "ignored: docker stack does not apply it, unlike docker compose");
    return undefined;
  }
  if (mode !== "none" && !PREDEFINED_NETWORKS.includes(mode))
    throw createComposeError(
      at,
      "not supported: use host, bridge, none or service:NAME, or list networks instead",
    );
  if (Object.keys(service.networks ?? {}).length > 0)
    throw createComposeError(at, "cannot be combined with networks");
  return mode;
}

/** Returns the keys of a service's networks, or `default` if it specifies none. */
export function getNetworkKeys(context: ServiceTranslationContext): readonly string[] {
  if (getNetworkMode(context) !== undefined) return [];
  const keys = Object.keys(context.service.networks ?? {});
  return keys.length === 0 ? ["default"] : keys;
}

export function buildNetworkAttachments(
  context: ServiceTranslationContext,
): NetworkAttachmentConfig[] {
  const { project, key, service } = context;
  const mode = getNetworkMode(context);
  if (mode !== undefined) return mode === "none" ? [] : [{ Target: mode }];
  const linkAliases = Object.values(project.allServices)
    .flatMap(({ links = [] }) => links.map((link) => link.split(":")))
    .flatMap(([target, alias]) => (target === key && alias !== undefined ? [alias] : []));
  const names = [...linkAliases, ...(service.container_name ? [service.container_name] : []), key];
  const attachments = getNetworkKeys(context).map((network) => {
    const Target = getNetworkName(project, network);
    const { aliases = [], driver_opts: DriverOpts } = getOwnEntry(service.networks, network) ?? {};
    const Aliases = PREDEFINED_NETWORKS.includes(Target) ? [] : [...aliases, ...new Set(names)];
    return { Target, ...omitEmpty({ Aliases, DriverOpts }) };
  });
  // A route reaches the service on the network that the file lists first.
  if (ROUTE_LABEL in getServiceLabels(context)) return attachments;
  return attachments.sort((a, b) => (a.Target < b.Target ? -1 : 1));
}

/** Builds a network. A bridge becomes an overlay, so that it connects tasks on different nodes. */
export function buildNetworkSpec(
  project: ComposeProject,
  key: string,
  diagnostics: DiagnosticCollector,
): NetworkSpec {
  const network: ComposeNetwork = getOwnEntry(project.document.networks, key) ?? {};
  const { driver = "overlay", driver_opts: options = {}, ipam } = network;
  if (network.enable_ipv4 === false)
    diagnostics.error(
      getKeyLocation(network, "enable_ipv4"),
      "not supported: every network has IPv4",
    );
  for (const [name, value] of Object.entries(options))
    if (RESTRICTING_OPTION.test(`${name}=${value}`))
      diagnostics.error(
        getKeyLocation(options, name),
        "not supported: use internal: true, separate networks, or an address in ports",
      );
  const subnets = (ipam?.config ?? []).map(({ subnet = "", gateway, ip_range: range }) => ({
    Subnet: subnet,
    ...omitEmpty({ Gateway: gateway, IPRange: range }),
  }));
  return {
    Name: getNetworkName(project, key),
    Labels: withProjectLabel(project, network.labels),
    Driver: driver === "bridge" ? "overlay" : driver,
    Options: options,
    Internal: network.internal ?? false,
    Attachable: network.attachable ?? project.dialect === "compose",
    Ingress: false,
    EnableIPv6: network.enable_ipv6 ?? false,
    ...omitEmpty({
      IPAM: ipam && {
        Driver: ipam.driver ?? "default",
        Options: ipam.options ?? {},
        Config: subnets,
      },
    }),
  };
}
