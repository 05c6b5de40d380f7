import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCommand } from "./command.ts";
import { compareNaturally, truncateId } from "./display.ts";
import { LIST_FLAGS, type ListRow, parseFilterFlags, printList } from "./format.ts";
import {
  getArrayAtPath,
  getNumberAtPath,
  getObjectAtPath,
  getStringAtPath,
  getValueAtPath,
} from "./json.ts";

const LISTING = {
  columns: {
    ID: "ID",
    Name: "NAME",
    Mode: "MODE",
    Replicas: "REPLICAS",
    Image: "IMAGE",
    Ports: "PORTS",
  },
} as const;

export const serviceListCommand: DockerCommand = {
  usage: "service ls [OPTIONS]",
  help: "List services",
  flags: LIST_FLAGS,
  minArgs: 0,
  maxArgs: 0,
  async run(call) {
    printList(
      call,
      (
        await call.api.list("/services", {
          query: { status: "true" },
          filters: parseFilterFlags(call.flags),
        })
      )
        .map(serviceRow)
        .sort(byName),
      LISTING,
    );
    return 0;
  },
};

/** Prints services in the format of `service ls`. Also used by `stack services`. */
export function printServices(
  call: Parameters<DockerCommand["run"]>[0],
  services: readonly JsonObject[],
): void {
  printList(call, services.map(serviceRow).sort(byName), LISTING);
}

function byName(a: ListRow, b: ListRow): number {
  return compareNaturally(a["Name"] ?? "", b["Name"] ?? "");
}

const MODES: Readonly<Record<string, string>> = {
  Replicated: "replicated",
  Global: "global",
  ReplicatedJob: "replicated job",
  GlobalJob: "global job",
};

function serviceRow(service: JsonObject): ListRow {
  const [mode = "Replicated"] = Object.keys(getObjectAtPath(service, "Spec.Mode"));
  const [running, desired, completed] = ["RunningTasks", "DesiredTasks", "CompletedTasks"].map(
    (name) => getNumberAtPath(service, `ServiceStatus.${name}`),
  );
  const maxReplicas = getNumberAtPath(service, "Spec.TaskTemplate.Placement.MaxReplicas");
  const total =
    mode === "ReplicatedJob"
      ? getNumberAtPath(service, "Spec.Mode.ReplicatedJob.TotalCompletions", 1)
      : (desired ?? 0) + (completed ?? 0);
  return {
    ID: truncateId(getStringAtPath(service, "ID")),
    Name: getStringAtPath(service, "Spec.Name"),
    Mode: MODES[mode] ?? "",
    Replicas: `${running}/${desired}${maxReplicas > 0 ? ` (max ${maxReplicas} per node)` : ""}${mode.endsWith("Job") ? ` (${completed}/${total} completed)` : ""}`,
    Image: getStringAtPath(service, "Spec.TaskTemplate.ContainerSpec.Image").replace(
      /@sha256:[0-9a-f]{64}$/,
      "",
    ),
    Ports: formatPorts(service),
  };
}

interface Port {
  readonly published: number;
  readonly target: number;
  readonly protocol: string;
}

/** Formats published ports as `*:8080->80/tcp`, merging consecutive ports into ranges. */
function formatPorts(service: JsonObject): string {
  const ports = (
    getValueAtPath(service, "Endpoint.Ports") === undefined
      ? []
      : getArrayAtPath(service, "Endpoint.Ports")
  )
    .filter((port) => getStringAtPath(port, "PublishMode") !== "host")
    .map(
      (port): Port => ({
        published: getNumberAtPath(port, "PublishedPort"),
        target: getNumberAtPath(port, "TargetPort"),
        protocol: getStringAtPath(port, "Protocol"),
      }),
    )
    .sort((a, b) =>
      a.protocol === b.protocol ? a.published - b.published : a.protocol < b.protocol ? -1 : 1,
    );
  const ranges: Port[][] = [];
  for (const port of ports) {
    const last = ranges.at(-1)?.at(-1);
    if (
      last !== undefined &&
      last.protocol === port.protocol &&
      last.published + 1 === port.published &&
      last.target + 1 === port.target
    )
      ranges.at(-1)?.push(port);
    else ranges.push([port]);
  }
  return ranges
    .map(
      (range) =>
        `*:${formatRange(range, "published")}->${formatRange(range, "target")}/${range[0]?.protocol}`,
    )
    .join(", ");
}

function formatRange(range: readonly Port[], side: "published" | "target"): string {
  const [first, last] = [range[0]?.[side], range.at(-1)?.[side]];
  return first === last ? String(first) : `${first}-${last}`;
}
