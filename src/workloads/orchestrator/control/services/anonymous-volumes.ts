import {
  ANONYMOUS_VOLUMES_LABEL,
  getVolumeLocalName,
  hasComposeStorage,
  listAdoptedVolumes,
  parseVolumeRenewal,
  type ServiceRow,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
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

/**
 * Detaches from a service that is being removed the anonymous volumes of each `compose up -V` but
 * the one in effect. The next deployment takes the newest of those that remain, and after a
 * rollback the newest of all are not the ones in use.
 */
export function disownOtherRenewals(tx: Transaction, { spec }: ServiceRow): void {
  const current = spec.TaskTemplate.ContainerSpec?.Labels?.[ANONYMOUS_VOLUMES_LABEL];
  const rows = tx.view.volumesOfService(spec.Name);
  const renewals = rows.map((row) => parseVolumeRenewal(spec.Name, getVolumeLocalName(row)));
  // If the last renewal never got its volumes, the earlier ones are still the newest data.
  if (!renewals.includes(current)) return;
  for (const [at, row] of rows.entries())
    if (renewals[at] !== undefined && renewals[at] !== current)
      tx.put("volumes", { ...omitStoreMetadata(row), service: "" });
}
