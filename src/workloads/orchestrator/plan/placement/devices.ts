// Places tasks on nodes that have their devices. Nodes report a device only while a service asks
// for it through `searchedPaths`.
import { getDelayEnd } from "../../../../lib/util/wall-time.ts";
import { getServiceView, type TaskRow } from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { shouldTaskRun } from "../states.ts";
import { willReportVolumes } from "../volumes/volume-inventories.ts";
import { findFailingFilter } from "./filters.ts";
import { isTaskScheduled } from "./node-loads.ts";
import { listDevicePaths, type TaskRequirements } from "./task-requirements.ts";

/** How long a new task waits for nodes to report whether they have the devices that it needs. */
const DEVICE_SEARCH_TIMEOUT_MS = 10_000;

/**
 * Returns the Unix time in milliseconds until which a task waits for suitable nodes to say whether
 * they have its devices, or `undefined` if it need not wait.
 */
export function getDeviceSearchDeadline(
  { planState, context }: ServiceDraft,
  task: TaskRow,
  needs: TaskRequirements,
): number | undefined {
  if (needs.devices.length === 0) return undefined;
  const deadline = getDelayEnd(task.createdAt, DEVICE_SEARCH_TIMEOUT_MS, context.now);
  const isAwaited = [...planState.nodeLoads.hosts()].some(
    (host) =>
      willReportVolumes(host.node) &&
      needs.devices.some((path) => host.node.inventory?.paths?.[path] === undefined) &&
      findFailingFilter(host, needs) === undefined,
  );
  return isAwaited && deadline > context.now ? deadline : undefined;
}

/** Lists the devices of a service and its sidecars while it has a task to place. */
export function listSearchedDevices(draft: ServiceDraft): readonly string[] {
  const services = [draft.service, ...draft.planState.listSidecars(draft.service.spec.Name)];
  const devices = services.flatMap(({ spec }) => listDevicePaths(getServiceView(spec).taskSpec));
  const isUnplaced = (task: TaskRow): boolean => shouldTaskRun(task) && !isTaskScheduled(task);
  const isSearching =
    devices.length > 0 && draft.openSlots().some(([, slot]) => slot.some(isUnplaced));
  return isSearching ? devices : [];
}
