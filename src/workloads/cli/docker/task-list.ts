import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  capitalize,
  compareNaturally,
  formatHumanDuration,
  truncateId,
  truncateWithEllipsis,
} from "../../../cli/docker/display.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  type AgentClusterInventory,
  type EngineTask,
  getDriverCapability,
} from "../../../model/workload/index.ts";
import { LIST_FLAGS, type ListRow, printList } from "./format.ts";

export const TASK_LIST_FLAGS: readonly DockerFlag[] = [
  ...LIST_FLAGS,
  { name: "no-resolve", kind: "bool", help: "Do not map IDs to Names" },
  { name: "no-trunc", kind: "bool", help: "Do not truncate output" },
];

const LISTING = {
  columns: {
    ID: "ID",
    Name: "NAME",
    Image: "IMAGE",
    Node: "NODE",
    DesiredState: "DESIRED STATE",
    CurrentState: "CURRENT STATE",
    Error: "ERROR",
    Ports: "PORTS",
  },
};

/**
 * Prints tasks like `service ps`, sorted by name. Each slot's newest task comes first, and older
 * ones are indented. `noTruncate` prints full IDs and errors.
 */
export async function printTasks(
  call: DockerCommandContext,
  tasks: readonly EngineTask[],
  noTruncate = call.flags.bool("no-trunc"),
): Promise<void> {
  const { flags, api } = call;
  const isTable = flags.string("format", "table").startsWith("table");
  const resolve = !flags.bool("no-resolve");
  const services = new Map(
    resolve ? (await api.list("/services")).map(({ ID, Spec }) => [ID, Spec.Name]) : [],
  );
  const nodes = new Map(resolve ? (await api.list("/nodes")).map((node) => [node.ID, node]) : []);
  const { parseJsonTime, realClock } = await import("../../../lib/platform/index.ts");
  const now = realClock.wall();
  const getTaskName = ({ ServiceID, Slot, NodeID = "" }: EngineTask): string =>
    `${services.get(ServiceID) || ServiceID}.${Slot || NodeID}`;
  const sorted = [...tasks].sort(
    (a, b) =>
      compareNaturally(getTaskName(a), getTaskName(b)) || (a.CreatedAt < b.CreatedAt ? 1 : -1),
  );
  const lostEngines = resolve && tasks.some(isRunningContainer) ? await listLostEngines(call) : [];
  // As in Docker, the state is the last one that the node reported, so the error marks a stale one.
  const getError = (task: EngineTask): string => {
    const { Status, NodeID = "" } = task;
    if (Status.State === "running" && nodes.get(NodeID)?.Status?.State === "down")
      return "unreachable: the node is down";
    if (Status.State === "running" && nodes.size > 0 && !nodes.has(NodeID))
      return "unreachable: node was removed";
    if (isRunningContainer(task) && lostEngines.includes(NodeID))
      return "unreachable: Docker is down";
    return Status.Err ?? "";
  };
  let before = "";
  const rows = sorted.map((task): ListRow => {
    const name = getTaskName(task);
    const isHistory = isTable && name === before;
    before = name;
    const { ID: id, NodeID: node = "" } = task;
    const taskError = getError(task);
    const image = task.Spec.ContainerSpec?.Image ?? "";
    return {
      ID: noTruncate ? id : truncateId(id),
      Name: isHistory ? ` \\_ ${name}` : name,
      Image: noTruncate ? image : image.replace(/@sha256:[0-9a-f]{64}$/, ""),
      Node: nodes.get(node)?.Description?.Hostname || node,
      DesiredState: capitalize(task.DesiredState),
      CurrentState: `${capitalize(task.Status.State)} ${formatHumanDuration(now - parseJsonTime(task.Status.Timestamp)).toLowerCase()} ago`,
      Error:
        taskError === "" ? "" : `"${noTruncate ? taskError : truncateWithEllipsis(taskError, 30)}"`,
      Ports: formatPorts(task),
    };
  });
  printList(call, rows, LISTING);
}

function isRunningContainer({ Status, Spec }: EngineTask): boolean {
  return Status.State === "running" && getDriverCapability({ spec: Spec }) === "containers";
}

/** Returns the IDs of the nodes whose engine is lost. Docker's API reports none. */
async function listLostEngines({ api }: DockerCommandContext): Promise<readonly string[]> {
  const response = await api.client.call("GET", "/v1/workload/cluster", {}).catch(crashOnBug);
  if (response?.status !== 200) return [];
  const { nodes } = JSON.parse(response.body.toString("utf8")) as AgentClusterInventory;
  return nodes.flatMap(({ id, isEngineLost }) => (isEngineLost ? id : []));
}

function formatPorts({ Status }: EngineTask): string {
  return (Status.PortStatus?.Ports ?? [])
    .map(
      ({ PublishedPort = 0, TargetPort = 0, Protocol = "" }) =>
        `*:${PublishedPort}->${TargetPort}/${Protocol}`,
    )
    .join(",");
}
