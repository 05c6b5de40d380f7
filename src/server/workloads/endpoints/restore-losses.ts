import {
  getServiceView,
  getVolumeDisplayName,
  getVolumeLocalName,
  listSlotStorage,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../state/index.ts";

/** Maximum number of names in one warning. */
const MAX_NAMES = 50;

/** Describes the workloads that a restore has stopped and the volumes that it has forgotten. */
export function* describeRestoreLosses(
  before: Pick<WorkloadStateView, "services" | "volumes">,
  after: WorkloadStateView,
): Generator<void, readonly string[]> {
  const stopped: string[] = [];
  const reverted: string[] = [];
  for (const [id, service] of before.services.entries()) {
    yield;
    // A service that was removed and created again is in the snapshot under another ID.
    const restored = after.services.get(after.idOf("services", service.spec.Name) ?? id);
    if (restored && hasOtherAnonymousVolumes(service, restored)) reverted.push(service.spec.Name);
    const was = service.spec.Mode.Replicated?.Replicas ?? 0;
    const is = restored?.spec.Mode.Replicated?.Replicas ?? 0;
    if (restored === undefined) stopped.push(describeWorkload(service));
    else if (is < was) stopped.push(`${describeWorkload(service)} (from ${was} replicas to ${is})`);
  }
  const forgotten: string[] = [];
  const substituted: string[] = [];
  for (const [id, row] of before.volumes.entries()) {
    yield;
    const { binding, removing } = row;
    if (binding === undefined || removing === true || row.previousClaim !== undefined) continue;
    const kept = after.volumes.get(id);
    if (kept?.binding && kept.previousClaim === undefined) continue;
    const namesakes = after
      .volumesOfLocalName(getVolumeLocalName(row))
      .filter((one) => one.previousClaim === undefined);
    if (namesakes.some((one) => one.binding?.nodeId === binding.nodeId)) continue;
    const isSuccessor = namesakes.some((one) => one.binding?.hostname === binding.hostname);
    const names = isSuccessor ? substituted : forgotten;
    names.push(`${getVolumeDisplayName(row)} on ${binding.hostname}`);
  }
  return [
    ...formatWarning("Stopping workloads that are not in the snapshot", stopped, ""),
    ...formatWarning(
      "Forgetting volumes that are not in the snapshot",
      forgotten,
      ". Their data stays on the nodes, and a workload that is deployed again adopts it. If a claim waits for missing data instead, use kvorum volume adopt",
    ),
    ...formatWarning(
      "Keeping existing volumes in place of the snapshot's",
      substituted,
      ". Their data may differ, and kvorum volume restore --missing skips them. To replace it from a backup, run kvorum volume restore --force VOLUME",
    ),
    ...formatWarning(
      "Returning services to their earlier anonymous volumes",
      reverted,
      ". The newer volumes stay on the nodes; see kvorum volume ls",
    ),
  ];
}

/** Reports whether a restored service has other anonymous volumes, as after `compose up -V`. */
function hasOtherAnonymousVolumes(current: ServiceRow, restored: ServiceRow): boolean {
  const used = listAnonymousVolumes(current);
  const earlier = listAnonymousVolumes(restored);
  return used.length > 0 && earlier.length > 0 && !earlier.some((name) => used.includes(name));
}

function listAnonymousVolumes(service: ServiceRow): readonly string[] {
  const task = { slot: 1, spec: getServiceView(service.spec).taskSpec, serviceId: service.id };
  return listSlotStorage(service, task)
    .filter(({ kind }) => kind === "anonymous")
    .map(({ localName }) => localName);
}

function describeWorkload({ spec: { Name, Namespace, Owner } }: ServiceRow): string {
  return Owner?.FrontEnd === "kubernetes" ? `${Owner.Kind} ${Namespace}/${Owner.Name}` : Name;
}

function formatWarning(title: string, names: readonly string[], advice: string): readonly string[] {
  if (names.length === 0) return [];
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : "";
  return [`${title}: ${names.toSorted().slice(0, MAX_NAMES).join(", ")}${more}${advice}`];
}
