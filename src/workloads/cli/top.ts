import type { Client } from "../../api/client/index.ts";
import { reportCommandError } from "../../cli/command-helpers.ts";
import type { DockerCommand, DockerCommandContext } from "../../cli/docker/command.ts";
import { formatDockerTable } from "../../cli/docker/table.ts";
import { FlagError, type FlagSet } from "../../cli/flags.ts";
import { explainEmptyList } from "../../cli/hidden-by-acls.ts";
import type { NodeUsage, ServiceUsage, TaskUsage } from "../../model/index.ts";
import { formatBinaryBytes } from "./docker/pretty/values.ts";

const SORT_METRICS = { cpu: "cpuCores", memory: "memoryBytes" } as const;

const UNKNOWN = "-";

interface Query {
  readonly client: Client;
  readonly namespace: string;
  readonly sortBy: keyof typeof SORT_METRICS | undefined;
}

interface Report {
  readonly json: object;
  readonly text: string;
  readonly isEmpty: boolean;
}

export const topCommand: DockerCommand = {
  usage: "top [OPTIONS] [nodes [NODE] | services [SERVICE] | tasks [SERVICE]]",
  writes: false,
  help: "Shows the resource usage of nodes, services and tasks\n\n    $ kvorum top               nodes and services\n    $ kvorum top nodes         CPU, memory, disk and network of each node\n    $ kvorum top services      the sum over the tasks of each service\n    $ kvorum top services web  the tasks of a service\n    $ kvorum top nodes node-3  the tasks on a node\n    $ kvorum top tasks         all running tasks\n\nCPU is in cores. A dash means that there is no recent sample.",
  flags: [
    { name: "format", kind: "string", help: "Output format (default table)", value: "table|json" },
    {
      name: "namespace",
      short: "n",
      kind: "string",
      help: "Show only the services and tasks of a Compose project or Kubernetes namespace",
    },
    { name: "sort-by", kind: "string", help: "List the highest usage first", value: "cpu|memory" },
  ],
  async execute({ args: [kind = "", name = ""], api, flags, terminal }: DockerCommandContext) {
    const format = parseChoice(flags, "format", ["table", "json"]);
    const sortBy = parseChoice(flags, "sort-by", ["cpu", "memory"]);
    if (flags.string("engine-api") !== "")
      throw new FlagError("top needs the agent's HTTP API; omit --engine-api");
    const query = { client: api.client, namespace: flags.string("namespace"), sortBy };
    try {
      const { json, text, isEmpty } = await fetchReport(query, kind, name);
      terminal.write(format === "json" ? `${JSON.stringify(json, undefined, 2)}\n` : text);
      if (isEmpty) await explainEmptyList(api.client, terminal);
      return 0;
    } catch (error) {
      return reportCommandError(error, "Error reading resource usage", terminal);
    }
  },
};

function fetchReport(query: Query, kind: string, name: string): Promise<Report> {
  switch (kind.toLowerCase()) {
    case "":
      return fetchSummary(query);
    case "node":
    case "nodes":
      return name === "" ? fetchNodes(query) : fetchTasks(query, "node", name);
    case "service":
    case "services":
      return name === "" ? fetchServices(query) : fetchTasks(query, "service", name);
    case "task":
    case "tasks":
      return fetchTasks(query, "service", name);
    default:
      throw new FlagError(`unknown kind "${kind}": expected nodes, services or tasks`);
  }
}

async function fetchSummary(query: Query): Promise<Report> {
  const [nodes, services] = await Promise.all([fetchNodes(query), fetchServices(query)]);
  const json = { nodes: nodes.json, services: services.json };
  return {
    json,
    text: `${nodes.text}\n${services.text}`,
    isEmpty: nodes.isEmpty || services.isEmpty,
  };
}

async function fetchNodes(query: Query): Promise<Report> {
  const nodes = await fetchRows<NodeUsage>(query, "nodes", {});
  return { json: nodes, text: formatNodeTable(nodes), isEmpty: nodes.length === 0 };
}

async function fetchServices(query: Query): Promise<Report> {
  const services = await fetchRows<ServiceUsage>(query, "services", { namespace: query.namespace });
  return { json: services, text: formatServiceTable(services), isEmpty: services.length === 0 };
}

async function fetchTasks(query: Query, owner: "node" | "service", name: string): Promise<Report> {
  const filter = { namespace: query.namespace, [owner]: name };
  const tasks = await fetchRows<TaskUsage>(query, "tasks", filter);
  // The task list is also empty for an unknown name. Request the usage history to detect that case,
  // because it fails with 404.
  if (tasks.length === 0 && name !== "")
    await query.client.json("GET", `/v1/usage/${owner}/${encodeURIComponent(name)}`);
  return { json: tasks, text: formatTaskTable(tasks), isEmpty: tasks.length === 0 };
}

async function fetchRows<Row extends NodeUsage | ServiceUsage | TaskUsage>(
  { client, sortBy }: Query,
  path: string,
  query: Readonly<Record<string, string>>,
): Promise<readonly Row[]> {
  const { body } = await client.ask("GET", `/v1/usage/${path}`, { query });
  const rows = JSON.parse(body.toString("utf8")) as Row[];
  if (sortBy === undefined) return rows;
  const getValue = ({ usage }: Row): number => usage?.[SORT_METRICS[sortBy]] ?? -1;
  return rows.sort((a, b) => getValue(b) - getValue(a));
}

function parseChoice<T extends string>(
  flags: FlagSet,
  name: string,
  choices: readonly T[],
): T | undefined {
  const value = flags.string(name);
  const choice = choices.find((candidate) => candidate === value.toLowerCase());
  if (choice !== undefined || value === "") return choice;
  throw new FlagError(`invalid --${name} "${value}": expected ${choices.join(" or ")}`);
}

type Value = number | null | undefined;

function formatNodeTable(nodes: readonly NodeUsage[]): string {
  const rows = nodes.map(({ name, capacity, usage, missing }) => [
    name,
    missing?.replace("-", " ") ?? "ok",
    formatShare(usage?.cpuCores, capacity?.cpuCores, (cores) => String(Number(cores.toFixed(2)))),
    formatShare(usage?.memoryBytes, capacity?.memoryBytes, formatBinaryBytes),
    formatShare(usage?.diskBytes, capacity?.diskBytes, formatBinaryBytes),
    formatRates(usage?.networkReceiveBytesPerSecond, usage?.networkTransmitBytesPerSecond),
  ]);
  return formatDockerTable([["NODE", "STATUS", "CPU", "MEMORY", "DISK", "NET IN / OUT"], ...rows]);
}

function formatServiceTable(services: readonly ServiceUsage[]): string {
  const rows = services.map(({ name, runningTasks, measuredTasks, usage }) => [
    name,
    measuredTasks < runningTasks
      ? `${runningTasks} (${measuredTasks} measured)`
      : `${runningTasks}`,
    ...formatUsage(usage),
  ]);
  return formatDockerTable([["SERVICE", "TASKS", "CPU", "MEMORY"], ...rows]);
}

function formatTaskTable(tasks: readonly TaskUsage[]): string {
  const rows = tasks.map(({ name, service, node, usage }) => [
    name,
    service,
    node || UNKNOWN,
    ...formatUsage(usage),
  ]);
  return formatDockerTable([["TASK", "SERVICE", "NODE", "CPU", "MEMORY"], ...rows]);
}

function formatUsage(usage: ServiceUsage["usage"]): readonly string[] {
  if (usage === null) return [UNKNOWN, UNKNOWN];
  return [usage.cpuCores.toFixed(3), formatBinaryBytes(usage.memoryBytes)];
}

function formatShare(used: Value, total: Value, format: (value: number) => string): string {
  if (typeof used !== "number" || !total) return UNKNOWN;
  return `${format(used)} / ${format(total)} (${Math.round((100 * used) / total)}%)`;
}

function formatRates(inbound: Value, outbound: Value): string {
  if (typeof inbound !== "number" || typeof outbound !== "number") return UNKNOWN;
  return `${formatBinaryBytes(inbound)}/s / ${formatBinaryBytes(outbound)}/s`;
}
