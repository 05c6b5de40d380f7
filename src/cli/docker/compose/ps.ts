import { isTaskLive, listNewestTasks } from "../../../api/compose/index.ts";
import { realClock } from "../../../lib/platform/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { PortConfig, ServiceRow, TaskRow } from "../../../model/workload/index.ts";
import type { DockerCommand } from "../command.ts";
import { compareNaturally, formatHumanDuration, truncateId } from "../display.ts";
import { printList } from "../format.ts";
import { getComposeServiceName, PROJECT_FLAGS, readDeployedProject } from "./project.ts";
import { readClusterInventory } from "./workload-api.ts";

const LAYOUT = {
  columns: {
    Name: "NAME",
    Image: "IMAGE",
    Service: "SERVICE",
    Node: "NODE",
    Status: "STATUS",
    Ports: "PORTS",
  },
  hidden: { ID: "ID", Project: "PROJECT", State: "STATE", ExitCode: "EXIT CODE" },
};

export const composePsCommand: DockerCommand = {
  usage: "compose ps [OPTIONS] [SERVICE...]",
  help: "List the tasks of a project",
  flags: [
    ...PROJECT_FLAGS,
    { name: "all", short: "a", kind: "bool", help: "Include replicas that have exited" },
    { name: "status", kind: "strings", help: "Show only this state: created, running or exited" },
    { name: "filter", kind: "string", help: "Filter by status=STATE" },
    { name: "format", kind: "string", help: 'Output format: "table", "json" or a Go template' },
    { name: "no-trunc", kind: "bool", help: "Do not truncate IDs and images" },
    { name: "quiet", short: "q", kind: "bool", help: "Only display task IDs" },
    { name: "services", kind: "bool", help: "Only display service names" },
  ],
  minArgs: 0,
  async run(call) {
    const { api, flags, terminal } = call;
    const filter = flags.string("filter");
    if (filter !== "" && !filter.startsWith("status="))
      throw new BadRequestError("--filter supports only status=STATE");
    const wanted = [...flags.strings("status"), ...filter.split("=").slice(1)];
    const { name, contents, services } = await readDeployedProject(call);
    const nodes = new Map((await readClusterInventory(api)).nodes.map((node) => [node.id, node]));
    const newest = new Set(listNewestTasks(contents.tasks));
    const isFull = flags.bool("no-trunc");
    const toRow = (service: ServiceRow, task: TaskRow) => {
      const image = task.spec.ContainerSpec?.Image ?? "";
      const node = nodes.get(task.nodeId);
      const isUnreachable = node?.isDown === true && getState(task) === "running";
      return {
        ID: isFull ? task.id : truncateId(task.id),
        Name: `${service.spec.Name}.${task.slot || task.nodeId}`,
        Image: isFull ? image : image.replace(/@.*/, ""),
        Project: name,
        Service: getComposeServiceName(service),
        Node: node?.hostname ?? "",
        State: getState(task),
        Status: isUnreachable ? "Unreachable: the node is down" : formatStatus(task),
        ExitCode: String(task.status.exitCode ?? 0),
        Ports: isTaskLive(task) ? service.endpoint.ports.map(formatPort).join(", ") : "",
      };
    };
    const rows = services
      .flatMap((service) =>
        contents.tasks
          .filter((task) => task.serviceId === service.id && (isTaskLive(task) || newest.has(task)))
          .map((task) => toRow(service, task)),
      )
      .filter(({ State }) =>
        wanted.length > 0 ? wanted.includes(State) : flags.bool("all") || State !== "exited",
      )
      .sort((a, b) => compareNaturally(a.Name, b.Name));
    if (flags.bool("services"))
      for (const key of new Set(rows.map(({ Service }) => Service))) terminal.print(key);
    else if (flags.string("format") === "json")
      for (const row of rows)
        terminal.print(JSON.stringify({ ...row, ExitCode: Number(row.ExitCode) }));
    else printList(call, rows, LAYOUT);
    return 0;
  },
};

/** Maps a task's state to that of a container in docker compose. */
function getState(task: TaskRow): "created" | "running" | "exited" {
  if (!isTaskLive(task)) return "exited";
  return ["starting", "running"].includes(task.status.state) ? "running" : "created";
}

function formatStatus(task: TaskRow): string {
  const { state, at, startedAt = at, exitCode, error } = task.status;
  const since = (time: number): string => formatHumanDuration(realClock.wall() - time);
  if (state === "running") return `Up ${since(startedAt)}`;
  if (!isTaskLive(task) && exitCode !== undefined) return `Exited (${exitCode}) ${since(at)} ago`;
  return `${state.charAt(0).toUpperCase()}${state.slice(1)}${error === "" ? "" : `: ${error}`}`;
}

function formatPort({
  HostIp = "*",
  PublishedPort,
  TargetPort,
  Protocol = "tcp",
}: PortConfig): string {
  return `${HostIp}:${PublishedPort ?? "*"}->${TargetPort}/${Protocol}`;
}
