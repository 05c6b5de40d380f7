// The metrics of the kubelet and of cAdvisor, with their names and labels.
import { formatProcessMetrics } from "../../../lib/platform/index.ts";
import { formatMetric, type MetricSample } from "../../../lib/util/encoding/metric-text.ts";
import { formatBuildInfoMetric } from "../../../model/kubernetes/index.ts";
import { getStatsNumber } from "../usage/index.ts";
import type { LocalPod } from "./pods.ts";
import {
  type ContainerStats,
  getMemoryStat,
  groupByPod,
  listInterfaces,
  type NodeStats,
  sumDiskCounters,
} from "./stats.ts";

type Read = (container: ContainerStats) => number | undefined;
type Definition = readonly [name: string, help: string, read: Read];

/** The period of the kernel's CPU bandwidth control that Docker Engine uses. */
const CPU_PERIOD_MICROSECONDS = 100_000;
const BYTES = "io_service_bytes_recursive";
const OPERATIONS = "io_serviced_recursive";

const readCount =
  (...path: readonly string[]): Read =>
  ({ details }) =>
    getStatsNumber(details, ...path);
const readSeconds =
  (...path: readonly string[]): Read =>
  ({ details }) =>
    divide(getStatsNumber(details, ...path), 1e9);

const CPU: Definition = ["cpu_usage_seconds_total", "CPU time", (each) => each.cpuSeconds];
const MEMORY: Definition = [
  "memory_working_set_bytes",
  "Memory in use, without the inactive file cache",
  (each) => each.memoryBytes,
];
const START_TIME: Definition = [
  "start_time_seconds",
  "Unix time at which the container started",
  (each) => divide(each.startedAt, 1_000),
];

const CADVISOR_METRICS: readonly Definition[] = [
  START_TIME,
  [
    "cpu_user_seconds_total",
    "CPU time in user mode",
    readSeconds("cpu_stats", "cpu_usage", "usage_in_usermode"),
  ],
  [
    "cpu_system_seconds_total",
    "CPU time in the kernel",
    readSeconds("cpu_stats", "cpu_usage", "usage_in_kernelmode"),
  ],
  [
    "cpu_cfs_periods_total",
    "Periods in which the CPU limit applied",
    readCount("cpu_stats", "throttling_data", "periods"),
  ],
  [
    "cpu_cfs_throttled_periods_total",
    "Periods in which the CPU limit was reached",
    readCount("cpu_stats", "throttling_data", "throttled_periods"),
  ],
  [
    "cpu_cfs_throttled_seconds_total",
    "Time spent waiting because of the CPU limit",
    readSeconds("cpu_stats", "throttling_data", "throttled_time"),
  ],
  ["memory_usage_bytes", "Memory in use, with all file cache", readCount("memory_stats", "usage")],
  ["memory_rss", "Anonymous memory in bytes", (each) => getMemoryStat(each, "total_rss", "anon")],
  ["memory_cache", "File cache in bytes", (each) => getMemoryStat(each, "total_cache", "file")],
  ["threads", "Number of threads", readCount("pids_stats", "current")],
  ["fs_reads_bytes_total", "Bytes read from disks", (each) => sumDiskCounters(each, BYTES, "read")],
  [
    "fs_writes_bytes_total",
    "Bytes written to disks",
    (each) => sumDiskCounters(each, BYTES, "write"),
  ],
  ["fs_reads_total", "Reads from disks", (each) => sumDiskCounters(each, OPERATIONS, "read")],
  ["fs_writes_total", "Writes to disks", (each) => sumDiskCounters(each, OPERATIONS, "write")],
  ["spec_memory_limit_bytes", "Memory limit, or 0", ({ spec }) => spec.Limits?.MemoryBytes ?? 0],
  ["spec_cpu_period", "Period of the CPU limit in microseconds", () => CPU_PERIOD_MICROSECONDS],
  [
    "spec_cpu_quota",
    "CPU limit in microseconds per period",
    ({ spec }) => divide(spec.Limits?.NanoCPUs || undefined, 1e9 / CPU_PERIOD_MICROSECONDS),
  ],
  ["spec_cpu_shares", "Relative CPU weight", ({ spec }) => spec.CpuShares],
];

/** Maps the suffixes of cAdvisor's network counters to those of the engine. */
const NETWORK_COUNTERS = {
  bytes: "bytes",
  packets: "packets",
  errors: "errors",
  packets_dropped: "dropped",
};

/** Yields the text of `/metrics`. */
export function* formatKubeletMetrics({ node, containers }: NodeStats): Generator<string> {
  yield formatBuildInfoMetric() + formatProcessMetrics();
  yield formatMetric("kubelet_node_name", "The node's name", [{ labels: { node }, value: 1 }]);
  yield formatMetric("kubelet_running_pods", "Number of pods with a running container", [
    { value: groupByPod(containers).size },
  ]);
  yield formatMetric("kubelet_running_containers", "Number of running containers", [
    { labels: { container_state: "running" }, value: containers.length },
  ]);
}

/** Yields the text of `/metrics/resource`. */
export function* formatResourceMetrics({ host, containers }: NodeStats): Generator<string> {
  const pods = [...groupByPod(containers)];
  for (const [definition, nodeValue] of listTotals(host)) {
    const [name, help, read] = definition;
    const podSamples = pods.map(([pod, members]) => ({
      labels: getPodLabels(pod),
      value: members.reduce((sum, each) => sum + (read(each) ?? 0), 0),
    }));
    yield formatMetric(`node_${name}`, help, [{ value: nodeValue }]);
    yield formatMetric(`pod_${name}`, help, podSamples);
  }
  for (const [name, help, read] of [CPU, MEMORY, START_TIME]) {
    const samples = containers.map((each) => ({
      labels: { container: each.name, ...getPodLabels(each.pod) },
      value: read(each),
    }));
    yield formatMetric(`container_${name}`, help, samples);
  }
}

/** Yields the text of `/metrics/cadvisor`. */
export function* formatCadvisorMetrics({ host, containers, at }: NodeStats): Generator<string> {
  const toSamples = (read: Read): readonly MetricSample[] =>
    containers.map((each) => ({ labels: getCadvisorLabels(each), value: read(each) }));
  yield formatMetric("machine_cpu_cores", "Number of CPU cores", [{ value: host.cores }]);
  yield formatMetric("machine_memory_bytes", "Size of memory", [{ value: host.totalMemoryBytes }]);
  // The root cgroup stands for the whole node.
  for (const [[name, help, read], value] of listTotals(host))
    yield formatMetric(`container_${name}`, help, [
      { labels: { id: "/" }, value },
      ...toSamples(read),
    ]);
  const lastSeen: Definition = ["last_seen", "Unix time of this reading", () => at / 1_000];
  for (const [name, help, read] of [lastSeen, ...CADVISOR_METRICS])
    yield formatMetric(`container_${name}`, help, toSamples(read));
  yield* formatNetworkMetrics(containers);
}

/** The containers of a pod share its interfaces, so these series name no container. */
function* formatNetworkMetrics(containers: readonly ContainerStats[]): Generator<string> {
  const interfaces = [...groupByPod(containers).values()].flatMap(([first]) => {
    if (first === undefined) return [];
    const labels = { ...getPodLabels(first.pod), id: getPodPath(first.pod), image: "sandbox" };
    return listInterfaces(first).map((device) => ({ details: first.details, device, labels }));
  });
  for (const [direction, prefix] of Object.entries({ receive: "rx", transmit: "tx" }))
    for (const [counter, suffix] of Object.entries(NETWORK_COUNTERS)) {
      const samples = interfaces.map(({ details, device, labels }) => ({
        labels: { ...labels, interface: device },
        value: getStatsNumber(details, "networks", device, `${prefix}_${suffix}`),
      }));
      const name = `container_network_${direction}_${counter}_total`;
      yield formatMetric(name, "A counter of one of the pod's interfaces", samples);
    }
}

/** Returns the metrics that the node also has, with its values. */
function listTotals(host: NodeStats["host"]): readonly [Definition, number | undefined][] {
  return [
    [CPU, host.cpuSeconds],
    [MEMORY, host.memoryBytes],
  ];
}

function getPodLabels({ namespace, name }: LocalPod): Readonly<Record<string, string>> {
  return { namespace, pod: name };
}

function getCadvisorLabels({ pod, name, id, spec }: ContainerStats): Record<string, string> {
  return {
    container: name,
    id: `${getPodPath(pod)}/${id || name}`,
    image: spec.Image ?? "",
    name: id || name,
    ...getPodLabels(pod),
  };
}

/** Returns the path that a pod's cgroup has in Kubernetes, which queries match against. */
function getPodPath({ uid }: LocalPod): string {
  return `/kubepods/pod${uid}`;
}

function divide(value: number | undefined, divisor: number): number | undefined {
  return value === undefined ? undefined : value / divisor;
}
