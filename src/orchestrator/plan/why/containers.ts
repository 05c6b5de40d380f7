import {
  type ContainerSpec,
  type ContainerStatus,
  type ContainerWaitReason,
  getContainerView,
  getTaskView,
  type TaskRow,
} from "../../../model/workload/index.ts";

const WAIT_REASONS: Readonly<Record<ContainerWaitReason, string>> = {
  creating: "is being created",
  "image-missing": "waits for an image that is not on the node",
  "image-pull-failed": "cannot pull its image",
  "invalid-config": "has an invalid configuration",
  "start-failed": "failed to start",
  backoff: "waits to be restarted",
};

/**
 * Returns a description of each container in a task that is waiting, is failing a probe or has
 * restarted.
 */
export function describeContainers({ spec, status }: TaskRow): readonly string[] {
  const { containers } = getTaskView(spec);
  return (status.containers ?? []).flatMap((container, position) => {
    const parts = [
      describeState(container, containers[position]?.spec),
      describeRestarts(container),
    ];
    const text = parts.filter((part) => part !== "").join(" and ");
    return text === "" ? [] : [`container ${container.name} ${text}`];
  });
}

function describeState(container: ContainerStatus, spec: ContainerSpec = {}): string {
  const { state, reason, message, started, ready } = container;
  const detail = message === undefined || message === "" ? "" : ` (${message})`;
  if (state === "waiting") return reason === undefined ? "" : `${WAIT_REASONS[reason]}${detail}`;
  if (state === "exited") return "";
  const { startup, readiness } = getContainerView(spec);
  if (!started && startup !== undefined) return `has not passed its startup probe${detail}`;
  return !ready && readiness !== undefined ? `fails its readiness probe${detail}` : "";
}

function describeRestarts({ restarts, lastExit }: ContainerStatus): string {
  const count = `has restarted ${restarts} ${restarts === 1 ? "time" : "times"}`;
  if (lastExit === undefined || (lastExit.code === 0 && restarts === 0))
    return restarts === 0 ? "" : count;
  const cause = lastExit.outOfMemory === true ? "out of memory" : lastExit.message;
  const exit = `last exited with code ${lastExit.code}${cause ? ` (${cause})` : ""}`;
  return restarts === 0 ? exit : `${count}, ${exit}`;
}
