import { goJsonTime } from "../../../lib/platform/index.ts";
import type { PortConfig, TaskRow } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import { filledIn, listed, metaJson } from "./common.ts";
import { attachedNetworkJson } from "./network.ts";
import { taskSpecJson } from "./service.ts";

/** A task as `GET /tasks/{id}` gives it. */
export function taskJson(view: SwarmView, row: TaskRow): Readonly<Record<string, unknown>> {
  const { Runtime: _, ...spec } = taskSpecJson(row.spec);
  const networks = row.networks.flatMap(({ networkId, addresses }) => {
    const network = view.networks.get(networkId);
    return network === undefined ? [] : [{ Network: attachedNetworkJson(network), ...listed("Addresses", addresses) }];
  });
  return {
    ...metaJson(row),
    Labels: {},
    Spec: spec,
    ServiceID: row.serviceId,
    ...filledIn({ Slot: row.slot, NodeID: row.nodeId }),
    Status: statusJson(row),
    DesiredState: row.desiredState,
    ...listed("NetworksAttachments", networks),
    ...listed("GenericResources", row.genericResources),
    ...(row.jobIteration === undefined ? {} : { JobIteration: filledIn({ Index: row.jobIteration }) }),
  };
}

/** States before a node has looked after the task: there is nothing to say of a container yet. */
const UNPREPARED = new Set(["new", "allocated", "pending", "assigned", "accepted", "preparing"]);

function statusJson({ status, ports: published }: TaskRow): Readonly<Record<string, unknown>> {
  const { state, at, message, error, containerId, pid, exitCode } = status;
  // Docker does not show the ports by which nodes reach a container for one another.
  const isShown = ({ TargetPort }: PortConfig): boolean =>
    containerId === "" || published.some((port) => port.PublishMode === "host" && port.TargetPort === TargetPort);
  const ports = status.ports.filter(isShown);
  const container = { ContainerID: containerId, PID: pid, ExitCode: exitCode ?? 0 };
  return {
    Timestamp: goJsonTime(at),
    State: state,
    ...filledIn({ Message: message, Err: error }),
    ...(UNPREPARED.has(state) ? {} : { ContainerStatus: container }),
    PortStatus: listed("Ports", ports),
  };
}
