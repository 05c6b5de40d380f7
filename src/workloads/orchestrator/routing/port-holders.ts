import type { ResourceRow } from "../../../model/index.ts";
import type { HeldPort } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** Returns the claim of a Kubernetes Service to a port such as `80/tcp`, if it holds the port. */
export function findHeldPort(
  view: WorkloadStateView,
  { object }: ResourceRow,
  key: string,
): HeldPort | undefined {
  const id = view.idOf("endpoints", `${object.metadata.name}.${object.metadata.namespace}`);
  return view.endpoints.get(id ?? "")?.spec.HeldPorts?.find(({ Port }) => Port === key);
}

/** Returns the claim of the load balancer that holds a port such as `80/tcp`, if there is one. */
export function findPortClaim(view: WorkloadStateView, key: string): HeldPort | undefined {
  const rows = view.resourcesOfPort(Number.parseInt(key, 10));
  return rows.flatMap((row) => findHeldPort(view, row, key) ?? [])[0];
}
