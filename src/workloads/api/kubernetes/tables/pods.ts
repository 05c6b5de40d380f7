import {
  type ContainerStatus,
  listUnmetGates,
  type Pod,
} from "../../../../model/kubernetes/index.ts";
import {
  AGE_COLUMN,
  createFieldCell,
  defineColumn,
  defineWideColumn,
  EMPTY_CELL_TEXT,
  formatAge,
  NAME_COLUMN,
  type TableColumn,
} from "./columns.ts";

export const POD_COLUMNS: readonly TableColumn<Pod>[] = [
  NAME_COLUMN,
  defineColumn("Ready", describeReadiness),
  defineColumn("Status", describeStatus),
  defineColumn("Restarts", describeRestarts),
  AGE_COLUMN,
  defineWideColumn("IP", createFieldCell("status.podIP", EMPTY_CELL_TEXT)),
  defineWideColumn("Node", createFieldCell("spec.nodeName", EMPTY_CELL_TEXT)),
  defineWideColumn("Nominated Node", createFieldCell("status.nominatedNodeName", EMPTY_CELL_TEXT)),
  defineWideColumn("Readiness Gates", (pod) => {
    const total = pod.spec.readinessGates?.length;
    return total ? `${total - listUnmetGates(pod).length}/${total}` : EMPTY_CELL_TEXT;
  }),
];

function listSidecarNames({ spec }: Pod): readonly string[] {
  const sidecars = spec.initContainers?.filter(({ restartPolicy }) => restartPolicy === "Always");
  return sidecars?.map(({ name }) => name) ?? [];
}

/** Returns the statuses of the containers that run for the pod's entire lifetime. */
function listLastingStatuses(pod: Pod): readonly ContainerStatus[] {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const sidecars = listSidecarNames(pod);
  return [
    ...initContainerStatuses.filter(({ name }) => sidecars.includes(name)),
    ...containerStatuses,
  ];
}

function describeReadiness(pod: Pod): string {
  const ready = listLastingStatuses(pod).filter((status) => status.ready);
  return `${ready.length}/${pod.spec.containers.length + listSidecarNames(pod).length}`;
}

function describeStatus(pod: Pod): string {
  const { phase = "Pending", reason, containerStatuses = [] } = pod.status ?? {};
  const hasEnded = phase === "Succeeded" || phase === "Failed";
  if (pod.metadata.deletionTimestamp !== undefined && !hasEnded) return "Terminating";
  if (pod.spec.schedulingGates && phase === "Pending") return "SchedulingGated";
  const problem = containerStatuses.map(describeInactivity).find((text) => text !== undefined);
  const isPartlyRunning =
    problem === "Completed" && containerStatuses.some(({ state }) => state?.running !== undefined);
  if (isPartlyRunning) return "NotReady";
  return describeInitialization(pod) ?? problem ?? reason ?? phase;
}

/** Describes the first init container that has not finished, if there is one. */
function describeInitialization(pod: Pod): string | undefined {
  const { initContainerStatuses: statuses = [], conditions = [] } = pod.status ?? {};
  if (conditions.some(({ type, status }) => type === "Initialized" && status === "True"))
    return undefined;
  const sidecars = listSidecarNames(pod);
  const at = statuses.findIndex(({ name, state, started }) =>
    sidecars.includes(name) ? !started : state?.terminated?.exitCode !== 0,
  );
  const current = statuses[at];
  if (current === undefined) return undefined;
  const reason = describeInactivity(current) ?? "PodInitializing";
  return `Init:${reason === "PodInitializing" ? `${at}/${statuses.length}` : reason}`;
}

function describeInactivity({ state = {} }: ContainerStatus): string | undefined {
  if (state.terminated === undefined) return state.waiting?.reason;
  const { reason, signal, exitCode } = state.terminated;
  return reason ?? (signal ? `Signal:${signal}` : `ExitCode:${exitCode}`);
}

function describeRestarts(pod: Pod, now: number): string {
  const statuses =
    describeInitialization(pod) === undefined
      ? listLastingStatuses(pod)
      : (pod.status?.initContainerStatuses ?? []);
  const count = statuses.reduce((sum, { restartCount }) => sum + restartCount, 0);
  const times = statuses.flatMap(({ lastState }) => lastState?.terminated?.finishedAt ?? []);
  const last = times.sort().at(-1);
  return count === 0 || last === undefined
    ? String(count)
    : `${count} (${formatAge(last, now)} ago)`;
}
