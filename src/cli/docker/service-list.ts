import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCommand } from "./command.ts";
import { compareNaturally, shortId } from "./display.ts";
import { LIST_FLAGS, type ListRow, parseFilterFlags, printList } from "./format.ts";
import { getArrayAt, getAtPath, getNumberAt, getObjectAt, getStringAt } from "./json.ts";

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

export const serviceList: DockerCommand = {
  usage: "service ls [OPTIONS]",
  help: "List services",
  flags: LIST_FLAGS,
  minArgs: 0,
  most: 0,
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
  const [mode = "Replicated"] = Object.keys(getObjectAt(service, "Spec.Mode"));
  const [running, desired, completed] = ["RunningTasks", "DesiredTasks", "CompletedTasks"].map(
    (name) => getNumberAt(service, `ServiceStatus.${name}`),
  );
  const maxReplicas = getNumberAt(service, "Spec.TaskTemplate.Placement.MaxReplicas");
  const total =
    mode === "ReplicatedJob"
      ? getNumberAt(service, "Spec.Mode.ReplicatedJob.TotalCompletions", 1)
      : (desired ?? 0) + (completed ?? 0);
  return {
    ID: shortId(getStringAt(service, "ID")),
    Name: getStringAt(service, "Spec.Name"),
    Mode: MODES[mode] ?? "",
    Replicas: `${running}/${desired}${maxReplicas > 0 ? ` (max ${maxReplicas} per node)` : ""}${mode.endsWith("Job") ? ` (${completed}/${total} completed)` : ""}`,
    Image: getStringAt(service, "Spec.TaskTemplate.ContainerSpec.Image").replace(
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
    getAtPath(service, "Endpoint.Ports") === undefined ? [] : getArrayAt(service, "Endpoint.Ports")
  )
    .filter((port) => getStringAt(port, "PublishMode") !== "host")
    .map(
      (port): Port => ({
        published: getNumberAt(port, "PublishedPort"),
        target: getNumberAt(port, "TargetPort"),
        protocol: getStringAt(port, "Protocol"),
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
