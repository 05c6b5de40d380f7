import type { DockerCommand } from "../../../../cli/docker/command.ts";
import {
  capitalize,
  compareNaturally,
  formatHumanDuration,
  truncateId,
} from "../../../../cli/docker/display.ts";
import { formatGoTime, realClock } from "../../../../lib/platform/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  getContainerView,
  getTaskCondition,
  getTaskView,
  isOneOff,
  isTaskAwaitingHealth,
  isTaskPaused,
  type PortConfig,
  parseDeliveredImage,
  type ServiceRow,
  type TaskRow,
  type TaskStatus,
} from "../../../../model/workload/index.ts";
import { isTaskLive, listNewestTasks } from "../../../api/compose/index.ts";
import { printList } from "../format.ts";
import {
  getComposeImageName,
  getComposeServiceName,
  PROJECT_FLAGS,
  readDeployedProject,
} from "./project.ts";
import { describeOutage } from "./stranded.ts";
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
  hidden: {
    ID: "ID",
    Project: "PROJECT",
    State: "STATE",
    Condition: "CONDITION",
    ExitCode: "EXIT CODE",
    Health: "HEALTH",
    Command: "COMMAND",
    CreatedAt: "CREATED AT",
    RunningFor: "CREATED",
  },
};

export const composePsCommand: DockerCommand = {
  usage: "compose ps [OPTIONS] [SERVICE...]",
  writes: false,
  help: "List the tasks of a project",
  flags: [
    ...PROJECT_FLAGS,
    { name: "all", short: "a", kind: "bool", help: "Include replicas that have exited" },
    {
      name: "status",
      kind: "strings",
      help: "Show only this state: created, restarting, running, paused, exited or unknown",
    },
    { name: "filter", kind: "string", help: "Filter by status=STATE" },
    { name: "format", kind: "string", help: 'Output format: "table", "json" or a Go template' },
    { name: "no-trunc", kind: "bool", help: "Do not truncate IDs and images" },
    { name: "quiet", short: "q", kind: "bool", help: "Only display task IDs" },
    { name: "services", kind: "bool", help: "Only display service names" },
  ],
  async execute(call) {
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
      const { Image: image = "", Command = [], Args = [] } = getTaskView(task.spec).main;
      const node = nodes.get(task.nodeId);
      const outage = describeOutage(task, node);
      const condition = getTaskCondition(task, outage !== undefined);
      const isUnreachable = condition === "unreachable";
      const ports = isTaskLive(task) ? service.endpoint.ports : [];
      const lastExit = findLastExit(task, contents.tasks);
      const row = {
        ID: isFull ? task.id : truncateId(task.id),
        Name: `${service.spec.Name}.${task.slot || task.nodeId}`,
        Image: isFull ? image : getShortImageName(service, image),
        Project: name,
        Service: getComposeServiceName(service),
        Node: node?.hostname ?? "",
        State: isUnreachable ? "unknown" : getState(task),
        Health: isUnreachable ? "" : getHealth(task),
        Status: isUnreachable ? `Unreachable: ${outage}` : formatStatus(task, lastExit),
        ExitCode: String((lastExit ?? task.status).exitCode ?? 0),
        Ports: ports.map(formatPort).join(", "),
        Command: JSON.stringify([...Command, ...Args].join(" ")),
        CreatedAt: formatGoTime(task.createdAt),
        RunningFor: `${formatAge(task.createdAt)} ago`,
        Condition: condition,
      };
      return { row, ports };
    };
    const entries = services
      .filter(({ spec }) => flags.bool("all") || !isOneOff(spec))
      .flatMap((service) =>
        contents.tasks
          .filter((task) => task.serviceId === service.id && (isTaskLive(task) || newest.has(task)))
          .map((task) => toRow(service, task)),
      )
      .filter(({ row: { State } }) =>
        wanted.length > 0 ? wanted.includes(State) : flags.bool("all") || State !== "exited",
      )
      .sort((a, b) => compareNaturally(a.row.Name, b.row.Name));
    const rows = entries.map(({ row }) => row);
    if (flags.bool("services"))
      for (const key of new Set(rows.map(({ Service }) => Service))) terminal.print(key);
    else if (flags.string("format") === "json")
      for (const { row, ports } of entries)
        terminal.print(
          JSON.stringify({
            ...row,
            ExitCode: Number(row.ExitCode),
            Publishers: ports.map(toPublisher),
          }),
        );
    else printList(call, rows, LAYOUT);
    return 0;
  },
};

/** Maps a task's state to that of a container in docker compose. */
function getState(task: TaskRow): "created" | "restarting" | "running" | "paused" | "exited" {
  // A rejected task has not exited. It stands for its replica until the next attempt.
  const isRetried =
    task.status.state === "rejected" && ["ready", "running"].includes(task.desiredState);
  if (!isTaskLive(task) && !isRetried) return "exited";
  if (isTaskPaused(task)) return "paused";
  if (task.status.state === "running" || isTaskAwaitingHealth(task)) return "running";
  return task.restarts === undefined ? "created" : "restarting";
}

/** Returns how the previous task of a restarting replica ended, unless it was told to stop. */
function findLastExit(task: TaskRow, tasks: readonly TaskRow[]): TaskStatus | undefined {
  if (getState(task) !== "restarting") return undefined;
  const [previous] = listNewestTasks(
    tasks.filter(
      ({ serviceId, slot, nodeId, createIndex }) =>
        serviceId === task.serviceId &&
        (slot || nodeId) === (task.slot || task.nodeId) &&
        createIndex < task.createIndex,
    ),
  );
  const hasExited = ["complete", "failed", "rejected"].includes(previous?.status.state ?? "");
  return hasExited ? previous?.status : undefined;
}

/** Returns the result of the health check that the files define, or an empty string. */
function getHealth(task: TaskRow): "starting" | "healthy" | "unhealthy" | "" {
  const { state, cause } = task.status;
  if (isTaskPaused(task)) return "";
  if (state === "running" && cause === "unhealthy") return "unhealthy";
  if (isTaskAwaitingHealth(task)) return cause === "unhealthy" ? "unhealthy" : "starting";
  const { healthCheck } = getContainerView(getTaskView(task.spec).main);
  return state === "running" && healthCheck !== undefined ? "healthy" : "";
}

function formatAge(time: number): string {
  return formatHumanDuration(realClock.wall() - time);
}

function formatStatus(task: TaskRow, lastExit: TaskStatus | undefined): string {
  const { state, at, startedAt = at, launchedAt = startedAt, exitCode, error } = task.status;
  const isPaused = isTaskPaused(task);
  if (state === "running" && error !== "" && !isPaused) return capitalize(error);
  if (state === "pending")
    return `${capitalize(getTaskCondition(task, false))}${error === "" ? "" : `: ${error}`}`;
  if (isPaused || getState(task) === "running") {
    const health = isPaused ? "Paused" : getHealth(task).replace("starting", "health: starting");
    const container = task.status.containers?.find((one) => one.state === "running");
    return `Up ${formatAge(container?.startedAt ?? launchedAt)}${health && ` (${health})`}`;
  }
  if (!isTaskLive(task) && exitCode !== undefined)
    return `Exited (${exitCode}) ${formatAge(at)} ago`;
  if (getState(task) === "restarting" && error === "")
    return lastExit?.exitCode === undefined
      ? `Restarting${lastExit?.error ? `: ${lastExit.error}` : ""}`
      : `Restarting (${lastExit.exitCode}) ${formatAge(lastExit.at)} ago`;
  // A task in the state `ready` has not started yet, but the word would read as healthy.
  const label = state === "ready" ? "Created" : capitalize(state);
  return `${label}${error === "" ? "" : `: ${error}`}`;
}

function toPublisher({
  HostIp = "0.0.0.0",
  PublishedPort = 0,
  TargetPort,
  Protocol = "tcp",
}: PortConfig): object {
  return { URL: HostIp, TargetPort, PublishedPort, Protocol };
}

function formatPort({
  HostIp = "*",
  PublishedPort,
  TargetPort,
  Protocol = "tcp",
}: PortConfig): string {
  return `${HostIp}:${PublishedPort ?? "*"}->${TargetPort}/${Protocol}`;
}

/** Returns an image's name as the Compose file has it. */
function getShortImageName(service: ServiceRow, image: string): string {
  if (parseDeliveredImage(image) === undefined) return image.replace(/@.*/, "");
  return getComposeImageName(service, image);
}
