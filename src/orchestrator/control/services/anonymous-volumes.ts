import {
  hasComposeStorage,
  listAdoptedVolumes,
  type ServiceRow,
  type ServiceSpec,
  VOLUME_TRACKING_LOG_VERSION,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { getNodeHostname } from "../references.ts";
import type { Transaction } from "../transaction.ts";

/** Returns the volumes that a removed Compose service with the same name had adopted. */
export function inheritAdoptedVolumes(
  view: WorkloadStateView,
  spec: ServiceSpec,
): Pick<ServiceRow, "adoptedVolumes"> {
  if (!hasComposeStorage({ spec })) return {};
  const entries = listAdoptedVolumes(spec.Name, view.volumesOfService(spec.Name));
  return entries.length === 0 ? {} : { adoptedVolumes: Object.fromEntries(entries) };
}

/** Warns if the replacements of a Compose service's running tasks cannot get their volumes. */
export function warnAboutAnonymousVolumes(tx: Transaction, service: ServiceRow): readonly string[] {
  if (!hasComposeStorage(service)) return [];
  const nodes = tx.view
    .tasksOfService(service.id)
    .filter(({ status }) => status.state === "running")
    .flatMap(({ nodeId }) => tx.view.nodes.get(nodeId) ?? []);
  const old = nodes.find(({ description }) => description?.ReportsVolumes !== true);
  const effect = "new tasks do not get the data in anonymous volumes, such as an image's VOLUME";
  if (old !== undefined)
    return [
      `${effect}, until the agent on ${getNodeHostname(old)} is upgraded. It deletes that data with the old task; to save it, use docker cp on that node`,
    ];
  if (nodes.length === 0 || tx.context.logVersion() >= VOLUME_TRACKING_LOG_VERSION) return [];
  return [`${effect}, until all servers are upgraded. The data stays in its node's Docker Engine`];
}
