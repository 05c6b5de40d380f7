// Translates `network_mode: service:NAME`. The sidecar and the owner of the network stay separate
// services, which the planner keeps on one node.
import { normalizeCapabilities } from "../../../../lib/util/capabilities.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import type { TaskSpec } from "../../../../model/workload/index.ts";
import { type ComposeServiceMap, getNetworkModeService } from "../project/dependencies.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import { getServiceName, type ServiceTranslationContext } from "./context.ts";

/** The keys that configure a network namespace. The engine refuses them for a sidecar. */
const OWNER_KEYS = ["hostname", "dns", "extra_hosts"] as const;
const HOOK_KEYS = ["pre_start", "post_start", "pre_stop"] as const;

/** Maps the key of each sidecar to the service that owns its network, following other sidecars. */
const getOwnerKeys = memoizeByObject(
  ({ allServices, dialect }: ComposeProject): ReadonlyMap<string, string> => {
    const getNext = (key: string): string | undefined =>
      getNetworkModeService(getOwnEntry(allServices, key) ?? {}, dialect);
    const owners = new Map<string, string>();
    for (const key of Object.keys(allServices)) {
      // Validation reports a cycle, except among services that no active profile enables.
      const visited = new Set([key]);
      for (
        let next = getNext(key);
        next !== undefined && !visited.has(next);
        next = getNext(next)
      ) {
        visited.add(next);
        owners.set(key, next);
      }
    }
    return owners;
  },
);

export function isSidecar({ project, key }: ServiceTranslationContext): boolean {
  return getOwnerKeys(project).has(key);
}

/**
 * Lists the services that join a service's network. By default, the result does not depend on the
 * active profiles, so that enabling one does not replace the owner's tasks.
 */
export function listSidecars(
  { project, key }: ServiceTranslationContext,
  among: ComposeServiceMap = project.allServices,
): ComposeService[] {
  return [...getOwnerKeys(project)].flatMap(([sidecar, owner]) =>
    owner === key ? (getOwnEntry(among, sidecar) ?? []) : [],
  );
}

/** Returns the task options of a sidecar or of a gateway, and reports keys that they cannot have. */
export function buildSharedNetwork(
  context: ServiceTranslationContext,
): Pick<TaskSpec, "NetworkMode" | "NetworkOwner" | "IsGateway"> {
  const { project, key, service, diagnostics } = context;
  const owner = getOwnerKeys(project).get(key);
  if (owner === undefined) return isGateway(context) ? buildGateway(context) : {};
  const advice = `not supported: the service shares the network of ${owner}, so set it there`;
  for (const field of OWNER_KEYS.filter((one) => (service[one]?.length ?? 0) > 0))
    diagnostics.error(getKeyLocation(service, field), advice);
  const { labels = {} } = service.deploy ?? {};
  for (const name of Object.keys(labels).filter((one) => /^kvorum\.(route|publish)\b/.test(one)))
    diagnostics.error(getKeyLocation(labels, name), advice);
  const Aliases = [...new Set([key, service.container_name || key])];
  return {
    NetworkMode: "none",
    NetworkOwner: { Service: getServiceName(project, owner), Aliases },
  };
}

/** Reports whether a service has sidecars and may change their routes, as a VPN client does. */
function isGateway(context: ServiceTranslationContext): boolean {
  const { privileged = false, cap_add: added = [] } = context.service;
  const mayRoute = normalizeCapabilities(added).some((one) => /^(ALL|CAP_NET_ADMIN)$/.test(one));
  return (privileged || mayRoute) && listSidecars(context).length > 0;
}

function buildGateway({ service, diagnostics }: ServiceTranslationContext): { IsGateway: true } {
  for (const field of HOOK_KEYS.filter((one) => (service[one]?.length ?? 0) > 0))
    diagnostics.error(
      getKeyLocation(service, field),
      "not supported: with hooks, the sidecars' network would outlast this container; use an entrypoint",
    );
  return { IsGateway: true };
}
