// The commands that print facts about projects: `ls`, `top`, `port` and `images`.

import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import { formatHumanDuration, truncateId } from "../../../../cli/docker/display.ts";
import { EngineResponseError } from "../../../../cli/docker/engine-api.ts";
import { formatDockerTable } from "../../../../cli/docker/table.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../../../../cli/json-format.ts";
import { parseRfc3339Time, realClock } from "../../../../lib/platform/index.ts";
import { mapConcurrently } from "../../../../lib/util/async/concurrency-limiter.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { splitImageReference } from "../../../../lib/util/image-reference.ts";
import type {
  ImageSummary,
  PortConfig,
  ProcessList,
  ProjectSummary,
  ServiceRow,
  TaskRow,
} from "../../../../model/workload/index.ts";
import { runTaskAction } from "../stream-api.ts";
import { getComposeImageName, getComposeServiceName, PROJECT_FLAGS } from "./project.ts";
import {
  findRunningReplica,
  INDEX_FLAG,
  isTaskRunning,
  listReplicas,
  selectServices,
} from "./selection.ts";
import { callWorkloadApi } from "./workload-api.ts";

const CONCURRENT_STREAMS = 8;

export const composeLsCommand: DockerCommand = {
  usage: "compose ls [OPTIONS]",
  writes: false,
  help: "List the projects of the cluster",
  flags: [
    ...PROJECT_FLAGS,
    JSON_FORMAT_FLAG,
    { name: "all", short: "a", kind: "bool", help: "Include stopped projects" },
    { name: "filter", kind: "string", help: "Filter by name=TEXT" },
    { name: "quiet", short: "q", kind: "bool", help: "Only display project names" },
  ],
  async execute({ api, flags, terminal }) {
    const [, part] = /^name=(.*)$/s.exec(flags.string("filter", "name=")) ?? [];
    if (part === undefined) throw new BadRequestError("--filter supports only name=TEXT");
    const isJson = wantsJson(flags);
    const states = flags.bool("all")
      ? (["created", "exited", "paused", "running"] as const)
      : (["created", "paused", "running"] as const);
    const rows = (await callWorkloadApi<readonly ProjectSummary[]>(api, "projects"))
      .filter(({ name }) => name.includes(part))
      .filter((project) => flags.bool("all") || states.some((state) => project[state]))
      .map((project) => ({
        Name: project.name,
        Status: states
          .flatMap((state) => (project[state] ? `${state}(${project[state]})` : []))
          .join(", "),
      }));
    if (flags.bool("quiet")) for (const { Name } of rows) terminal.print(Name);
    else if (isJson) terminal.print(JSON.stringify(rows));
    else terminal.write(formatDockerTable([["NAME", "STATUS"], ...rows.map(Object.values)]));
    return 0;
  },
};

export const composeTopCommand: DockerCommand = {
  usage: "compose top [OPTIONS] [SERVICE...]",
  writes: false,
  help: "List the processes of a project on all nodes",
  flags: [...PROJECT_FLAGS, JSON_FORMAT_FLAG],
  async execute(call) {
    const isJson = wantsJson(call.flags);
    const { answers, exitCode } = await askReplicas<ProcessList>(call, "top");
    const rows = answers.flatMap(({ service, task, value }) =>
      value.processes.map((cells) => [
        getComposeServiceName(service),
        String(task.slot || "-"),
        ...cells,
      ]),
    );
    const titles = ["SERVICE", "#", ...(answers[0]?.value.titles ?? [])];
    const toObject = (cells: readonly string[]): object =>
      Object.fromEntries(titles.map((title, at) => [title, cells[at]]));
    if (isJson) call.terminal.print(JSON.stringify(rows.map(toObject)));
    else if (rows.length > 0) call.terminal.write(formatDockerTable([titles, ...rows]));
    return exitCode;
  },
};

export const composeImagesCommand: DockerCommand = {
  usage: "compose images [OPTIONS] [SERVICE...]",
  writes: false,
  help: "List the image of each replica",
  flags: [
    ...PROJECT_FLAGS,
    JSON_FORMAT_FLAG,
    { name: "quiet", short: "q", kind: "bool", help: "Only display image IDs" },
  ],
  async execute(call) {
    const { flags, terminal } = call;
    const isJson = wantsJson(flags);
    const { answers, exitCode } = await askReplicas<ImageSummary>(call, "image");
    const rows = answers.map(({ service, task, value }) => {
      const image = getComposeImageName(service, task.spec.ContainerSpec?.Image ?? "");
      const { name, tag } = splitImageReference(image);
      return {
        ID: value.id,
        ContainerName: `${task.serviceName}.${task.slot || task.nodeId}`,
        Repository: name,
        Tag: tag,
        Platform: value.platform,
        Size: value.size,
        Created: value.created,
      };
    });
    const toHex = (id: string): string => id.replace(/^\w+:/, "");
    const cells = rows.map(({ ID, ContainerName, Repository, Tag, Platform, Size, Created }) => {
      const at = parseRfc3339Time(Created);
      const created = at ? `${formatHumanDuration(realClock.wall() - at)} ago` : "N/A";
      return [
        ContainerName,
        Repository,
        Tag,
        Platform,
        truncateId(toHex(ID)),
        formatSize(Size),
        created,
      ];
    });
    const titles = ["CONTAINER", "REPOSITORY", "TAG", "PLATFORM", "IMAGE ID", "SIZE", "CREATED"];
    if (flags.bool("quiet"))
      for (const id of new Set(rows.map(({ ID }) => ID))) terminal.print(toHex(id));
    else if (isJson) terminal.print(JSON.stringify(rows));
    else terminal.write(formatDockerTable([titles, ...cells]));
    return exitCode;
  },
};

export const composePortCommand: DockerCommand = {
  usage: "compose port [OPTIONS] SERVICE PRIVATE_PORT",
  writes: false,
  help: "Print the published address of a port\n\nIt is open on every node, or with mode: host on the replica's node.",
  flags: [
    ...PROJECT_FLAGS,
    INDEX_FLAG,
    { name: "protocol", kind: "string", help: '"tcp" (default) or "udp"' },
  ],
  async execute(call) {
    const [key = "", number = ""] = call.args;
    const wanted = `${number}/${call.flags.string("protocol", "tcp").toLowerCase()}`;
    const { service, task } = await findRunningReplica(call, key);
    const { ports } = service.endpoint;
    const port = ports.find((each) => formatTarget(each) === wanted);
    if (port === undefined)
      throw new BadRequestError(
        `no port ${wanted} for service ${key}: ${ports.map(formatTarget).join(", ")}`,
      );
    const published =
      port.PublishedPort ||
      task.status.ports.find((each) => formatTarget(each) === wanted)?.PublishedPort;
    const { HostIp: address = "" } = port;
    call.terminal.print(
      `${address.includes(":") ? `[${address}]` : address || "0.0.0.0"}:${published}`,
    );
    return 0;
  },
};

interface Answer<T> {
  readonly service: ServiceRow;
  readonly task: TaskRow;
  readonly value: T;
}

/** Asks the node of each selected replica. Prints the errors, and returns the other answers. */
async function askReplicas<T>(
  call: DockerCommandContext,
  kind: "top" | "image",
): Promise<{ readonly answers: readonly Answer<T>[]; readonly exitCode: number }> {
  const selection = await selectServices(call);
  const replicas = selection.services
    .flatMap((service) => listReplicas(selection, service).map((task) => ({ service, task })))
    .filter(({ task }) => kind === "image" || isTaskRunning(task));
  const results = await mapConcurrently(replicas, CONCURRENT_STREAMS, async ({ service, task }) => {
    try {
      const value: T = JSON.parse(await runTaskAction(call.api.client, task.id, { kind }));
      return [{ service, task, value }];
    } catch (error) {
      if (!(error instanceof KvorumError || error instanceof EngineResponseError)) throw error;
      call.terminal.error(`${service.spec.Name}: ${error.message}`);
      return [];
    }
  });
  const answers = results.flat();
  return { answers, exitCode: answers.length === replicas.length ? 0 : 1 };
}

function formatTarget({ TargetPort, Protocol = "tcp" }: PortConfig): string {
  return `${TargetPort}/${Protocol}`;
}

/** Formats a size as Docker does, with three digits and a decimal unit. */
function formatSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1000 ** power).toPrecision(3))}${["B", "kB", "MB", "GB", "TB"][power]}`;
}
