import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCall } from "./command.ts";
import type { DockerFlag } from "./flags.ts";
import { LIST_FLAGS, printList, type Row } from "./format.ts";
import { listIn, numberIn, textIn } from "./json.ts";
import { capital, compareNaturally, ellipsis, humanDuration, shortId } from "./shown.ts";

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

/** Prints tasks as `service ps` does: by name, of each slot the newest first and those before it indented. `whole`: ids and errors are not cut. */
export async function printTasks(call: DockerCall, tasks: readonly JsonObject[], whole = call.flags.bool("no-trunc")): Promise<void> {
  const { flags, api } = call;
  const isTable = flags.string("format", "table").startsWith("table");
  const resolve = !flags.bool("no-resolve");
  const named = async (path: string, name: string): Promise<ReadonlyMap<string, string>> =>
    new Map(resolve ? (await api.list(path)).map((row) => [textIn(row, "ID"), textIn(row, name)]) : []);
  const services = await named("/services", "Spec.Name");
  const hosts = await named("/nodes", "Description.Hostname");
  const { parseJsonTime, realClock } = await import("../../lib/platform/index.ts");
  const now = realClock.wall();
  const nameOf = (task: JsonObject): string => {
    const service = textIn(task, "ServiceID");
    const slot = numberIn(task, "Slot");
    return `${services.get(service) || service}.${slot === 0 ? textIn(task, "NodeID") : slot}`;
  };
  const sorted = [...tasks].sort((a, b) => compareNaturally(nameOf(a), nameOf(b)) || (textIn(a, "CreatedAt") < textIn(b, "CreatedAt") ? 1 : -1));
  let before = "";
  const rows = sorted.map((task): Row => {
    const name = nameOf(task);
    const follows = isTable && name === before;
    before = name;
    const [id, node, fault] = [textIn(task, "ID"), textIn(task, "NodeID"), textIn(task, "Status.Err")];
    const image = textIn(task, "Spec.ContainerSpec.Image");
    return {
      ID: whole ? id : shortId(id),
      Name: follows ? ` \\_ ${name}` : name,
      Image: whole ? image : image.replace(/@sha256:[0-9a-f]{64}$/, ""),
      Node: hosts.get(node) || node,
      DesiredState: capital(textIn(task, "DesiredState")),
      CurrentState: `${capital(textIn(task, "Status.State"))} ${humanDuration(now - parseJsonTime(textIn(task, "Status.Timestamp"))).toLowerCase()} ago`,
      Error: fault === "" ? "" : `"${whole ? fault : ellipsis(fault, 30)}"`,
      Ports: portsOf(task),
    };
  });
  printList(call, rows, LISTING);
}

function portsOf(task: JsonObject): string {
  return listIn(task, "Status.PortStatus.Ports")
    .map((port) => `*:${numberIn(port, "PublishedPort")}->${numberIn(port, "TargetPort")}/${textIn(port, "Protocol")}`)
    .join(",");
}
