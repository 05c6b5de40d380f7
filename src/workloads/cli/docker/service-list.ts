import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { compareNaturally, truncateId } from "../../../cli/docker/display.ts";
import type { EngineService, PortConfig } from "../../../model/workload/index.ts";
import { LIST_FLAGS, type ListRow, parseFilterFlags, printList } from "./format.ts";

const LISTING = {
  columns: {
    ID: "ID",
    Name: "NAME",
    Mode: "MODE",
    Replicas: "REPLICAS",
    Image: "IMAGE",
    Ports: "PORTS",
  },
  hidden: { State: "STATE" },
} as const;
const LISTING_WITH_STATE = { columns: { ...LISTING.columns, ...LISTING.hidden } } as const;

/** The query for the task counts and the state that `printServices` shows. */
export const SERVICE_LIST_QUERY = { status: "true", condition: "1" } as const;

export const serviceListCommand: DockerCommand = {
  usage: "service ls [OPTIONS]",
  writes: false,
  help: "List services",
  flags: LIST_FLAGS,
  async execute(call) {
    const filters = parseFilterFlags(call.flags);
    printServices(call, await call.api.list("/services", { query: SERVICE_LIST_QUERY, filters }));
    return 0;
  },
};

/** Prints services in the format of `service ls`. Also used by `stack services`. */
export function printServices(
  call: DockerCommandContext,
  services: readonly EngineService[],
): void {
  // Docker reports no state, and scripts rely on the ports being the last column.
  const hasState =
    process.stdout.isTTY && services.some(({ Condition }) => Condition !== undefined);
  printList(call, services.map(serviceRow).sort(byName), hasState ? LISTING_WITH_STATE : LISTING);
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

function serviceRow({ ID, Spec, ServiceStatus, Endpoint, Condition }: EngineService): ListRow {
  const [mode = "Replicated"] = Object.keys(Spec.Mode);
  const {
    RunningTasks: running = 0,
    DesiredTasks: desired = 0,
    CompletedTasks: completed = 0,
  } = ServiceStatus ?? {};
  const { Placement, ContainerSpec } = Spec.TaskTemplate;
  const maxReplicas = Placement?.MaxReplicas ?? 0;
  const total =
    mode === "ReplicatedJob"
      ? (Spec.Mode.ReplicatedJob?.TotalCompletions ?? 1)
      : Number(desired) + completed;
  return {
    ID: truncateId(ID),
    Name: Spec.Name,
    Mode: MODES[mode] ?? "",
    Replicas: `${running}/${desired}${maxReplicas > 0 ? ` (max ${maxReplicas} per node)` : ""}${mode.endsWith("Job") ? ` (${completed}/${total} completed)` : ""}`,
    Image: (ContainerSpec?.Image ?? "").replace(/@sha256:[0-9a-f]{64}$/, ""),
    Ports: formatPorts(Endpoint?.Ports ?? []),
    State: Condition ?? "",
  };
}

interface Port {
  readonly published: number;
  readonly target: number;
  readonly protocol: string;
}

/** Formats published ports as `*:8080->80/tcp`, merging consecutive ports into ranges. */
function formatPorts(configs: readonly PortConfig[]): string {
  const ports = configs
    .filter(({ PublishMode }) => PublishMode !== "host")
    .map(
      ({
        PublishedPort: published = 0,
        TargetPort: target = 0,
        Protocol: protocol = "",
      }): Port => ({ published, target, protocol }),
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
