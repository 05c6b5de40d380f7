import { formatGoJsonTime } from "../../../../lib/platform/index.ts";
import type { EngineTask, PortConfig, TaskRow } from "../../../../model/workload/index.ts";
import { includeRequestedNetworks } from "../../../../orchestrator/plan/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitEmptyList, omitZeroValues, serializeObjectMeta } from "./common.ts";
import { serializeAttachedNetwork } from "./network.ts";
import { serializePorts, serializeTaskSpec } from "./service.ts";

/** Serializes a task for `GET /tasks/{id}`. */
export function serializeTask(view: WorkloadStateView, row: TaskRow): EngineTask {
  const { Runtime: _, ...spec } = serializeTaskSpec(row.spec);
  // Docker numbers the slots of a job from 0, and its CLI relies on that numbering when it waits
  // for a job.
  const slot = row.jobIteration === undefined ? row.slot : Math.max(0, row.slot - 1);
  const isWaiting = row.nodeId === "" || UNPREPARED.has(row.status.state);
  const attached = isWaiting ? includeRequestedNetworks(row, { view }) : row;
  const networks = attached.networks.flatMap(({ networkId, addresses }) => {
    const network = view.networks.get(networkId);
    return network === undefined
      ? []
      : [{ Network: serializeAttachedNetwork(network), ...omitEmptyList("Addresses", addresses) }];
  });
  return {
    ...serializeObjectMeta(row),
    Labels: {},
    Spec: spec,
    ServiceID: row.serviceId,
    ...omitZeroValues({ Slot: slot, NodeID: row.nodeId }),
    Status: statusJson(row),
    DesiredState: row.desiredState,
    ...omitEmptyList("NetworksAttachments", networks),
    ...omitEmptyList("GenericResources", row.genericResources),
    ...(row.jobIteration === undefined
      ? {}
      : { JobIteration: omitZeroValues({ Index: row.jobIteration }) }),
  };
}

/** States in which a task has no container status yet. */
const UNPREPARED = new Set(["new", "allocated", "pending", "assigned", "accepted", "preparing"]);

function statusJson({ status, ports: published }: TaskRow): EngineTask["Status"] {
  const { state, at, message, error, containerId, pid, exitCode } = status;
  // Hide ports that are published only to forward traffic between nodes, because Docker Swarm has
  // no equivalent.
  const isShown = ({ TargetPort }: PortConfig): boolean =>
    containerId === "" ||
    published.some((port) => port.PublishMode === "host" && port.TargetPort === TargetPort);
  const ports = serializePorts(status.ports.filter(isShown));
  const container = { ContainerID: containerId, PID: pid, ExitCode: exitCode ?? 0 };
  return {
    Timestamp: formatGoJsonTime(at),
    // As in Swarm, report a task as `starting` until it can receive traffic, so that clients wait
    // until the task is ready.
    State: state === "running" && status.ready === false ? "starting" : state,
    ...omitZeroValues({ Message: message, Err: error }),
    ...(UNPREPARED.has(state) ? {} : { ContainerStatus: container }),
    PortStatus: omitEmptyList("Ports", ports),
  };
}
