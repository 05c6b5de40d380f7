import { formatTime } from "../../model/kubernetes/index.ts";
import { type ContainerStats, groupByPod, type NodeStats } from "./stats.ts";

interface Usage {
  readonly cpuSeconds: number;
  readonly cpuCores: number | undefined;
  readonly memoryBytes: number | undefined;
}

/** Yields the JSON of `/stats/summary`, with CPU and memory, and the node's disk space. */
export function* formatSummary(stats: NodeStats): Generator<string> {
  const { host } = stats;
  const time = formatTime(stats.at);
  const describe = ({ cpuSeconds, cpuCores, memoryBytes }: Usage): object => ({
    cpu: {
      time,
      usageNanoCores: cpuCores && Math.round(cpuCores * 1e9),
      usageCoreNanoSeconds: Math.round(cpuSeconds * 1e9),
    },
    memory: { time, workingSetBytes: memoryBytes },
  });
  const fs = host.disk && {
    time,
    capacityBytes: host.disk.totalBytes,
    usedBytes: host.disk.usedBytes,
    availableBytes: host.disk.totalBytes - host.disk.usedBytes,
  };
  const node = { nodeName: stats.node, ...describe({ ...host, cpuCores: stats.cpuCores }), fs };
  const pods = [...groupByPod(stats.containers)].map(([{ name, namespace, uid }, members]) => ({
    podRef: { name, namespace, uid },
    containers: members.map((each) => ({
      name: each.name,
      startTime: each.startedAt && formatTime(each.startedAt),
      ...describe(each),
    })),
    ...describe(sumUsage(members)),
  }));
  yield JSON.stringify({ node, pods });
}

function sumUsage(containers: readonly ContainerStats[]): Usage {
  const sum = (field: keyof Usage): number =>
    containers.reduce((total, each) => total + (each[field] ?? 0), 0);
  const hasRates = containers.every(({ cpuCores }) => cpuCores !== undefined);
  return {
    cpuSeconds: sum("cpuSeconds"),
    cpuCores: hasRates ? sum("cpuCores") : undefined,
    memoryBytes: sum("memoryBytes"),
  };
}
