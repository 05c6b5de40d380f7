import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCommandContext } from "./command.ts";
import {
  capitalize,
  compareNaturally,
  formatHumanDuration,
  truncateId,
  truncateWithEllipsis,
} from "./display.ts";
import type { DockerFlag } from "./flags.ts";
import { LIST_FLAGS, type ListRow, printList } from "./format.ts";
import { getArrayAtPath, getNumberAtPath, getStringAtPath } from "./json.ts";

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
  tasks: readonly JsonObject[],
  noTruncate = call.flags.bool("no-trunc"),
): Promise<void> {
  const { flags, api } = call;
  const isTable = flags.string("format", "table").startsWith("table");
  const resolve = !flags.bool("no-resolve");
  const fetchNames = async (path: string, name: string): Promise<ReadonlyMap<string, string>> =>
    new Map(
      resolve
        ? (await api.list(path)).map((row) => [
            getStringAtPath(row, "ID"),
            getStringAtPath(row, name),
          ])
        : [],
    );
  const services = await fetchNames("/services", "Spec.Name");
  const hosts = await fetchNames("/nodes", "Description.Hostname");
  const { parseJsonTime, realClock } = await import("../../lib/platform/index.ts");
  const now = realClock.wall();
  const getTaskName = (task: JsonObject): string => {
    const service = getStringAtPath(task, "ServiceID");
    const slot = getNumberAtPath(task, "Slot");
    return `${services.get(service) || service}.${slot === 0 ? getStringAtPath(task, "NodeID") : slot}`;
  };
  const sorted = [...tasks].sort(
    (a, b) =>
      compareNaturally(getTaskName(a), getTaskName(b)) ||
      (getStringAtPath(a, "CreatedAt") < getStringAtPath(b, "CreatedAt") ? 1 : -1),
  );
  let before = "";
  const rows = sorted.map((task): ListRow => {
    const name = getTaskName(task);
    const isHistory = isTable && name === before;
    before = name;
    const [id, node, taskError] = [
      getStringAtPath(task, "ID"),
      getStringAtPath(task, "NodeID"),
      getStringAtPath(task, "Status.Err"),
    ];
    const image = getStringAtPath(task, "Spec.ContainerSpec.Image");
    return {
      ID: noTruncate ? id : truncateId(id),
      Name: isHistory ? ` \\_ ${name}` : name,
      Image: noTruncate ? image : image.replace(/@sha256:[0-9a-f]{64}$/, ""),
      Node: hosts.get(node) || node,
      DesiredState: capitalize(getStringAtPath(task, "DesiredState")),
      CurrentState: `${capitalize(getStringAtPath(task, "Status.State"))} ${formatHumanDuration(now - parseJsonTime(getStringAtPath(task, "Status.Timestamp"))).toLowerCase()} ago`,
      Error:
        taskError === "" ? "" : `"${noTruncate ? taskError : truncateWithEllipsis(taskError, 30)}"`,
      Ports: formatPorts(task),
    };
  });
  printList(call, rows, LISTING);
}

function formatPorts(task: JsonObject): string {
  return getArrayAtPath(task, "Status.PortStatus.Ports")
    .map(
      (port) =>
        `*:${getNumberAtPath(port, "PublishedPort")}->${getNumberAtPath(port, "TargetPort")}/${getStringAtPath(port, "Protocol")}`,
    )
    .join(",");
}
