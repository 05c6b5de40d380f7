import { type Explanation, explain, readMessage } from "../../../../model/index.ts";
import {
  type ContainerSpec,
  type ContainerStatus,
  getContainerView,
  getTaskView,
  type TaskRow,
} from "../../../../model/workload/index.ts";

/**
 * Returns a description of each container in a task that is waiting, is failing a probe, has
 * restarted, or is a running init container.
 */
export function describeContainers({ spec, status }: TaskRow): readonly Explanation[] {
  const { containers } = getTaskView(spec);
  return (status.containers ?? []).flatMap((container, position) => {
    const isInitializing = containers[position]?.role === "init" && container.state === "running";
    const state = isInitializing
      ? explain("container-initializing")
      : describeState(container, containers[position]?.spec);
    const restarts = describeRestarts(container);
    const reason =
      state && restarts ? explain("and", { what: state, reason: restarts }) : (state ?? restarts);
    return reason === undefined ? [] : [explain("container", { name: container.name, reason })];
  });
}

function describeState(
  container: ContainerStatus,
  spec: ContainerSpec = {},
): Explanation | undefined {
  const { state, reason, started, ready } = container;
  const message = readMessage(container);
  if (state === "waiting") return reason && addDetail(explain(`container-${reason}`), message);
  if (state === "exited") return undefined;
  const { startup, readiness } = getContainerView(spec);
  if (!started && startup !== undefined)
    return addDetail(explain("container-startup-probe"), message);
  if (ready || readiness === undefined) return undefined;
  return addDetail(explain("container-readiness-probe"), message);
}

function describeRestarts({ restarts, lastExit }: ContainerStatus): Explanation | undefined {
  const count = restarts === 0 ? undefined : explain("container-restarts", { n: restarts });
  if (lastExit === undefined || (lastExit.code === 0 && restarts === 0)) return count;
  const cause = lastExit.outOfMemory === true ? explain("out-of-memory") : readMessage(lastExit);
  const exit = addDetail(explain("container-exit", { code: lastExit.code }), cause);
  return count === undefined ? exit : explain("comma", { what: count, reason: exit });
}

function addDetail(what: Explanation, reason: Explanation | undefined): Explanation {
  return reason === undefined ? what : explain("with-detail", { what, reason });
}
