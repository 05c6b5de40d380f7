import type { GaugeReading, HostCounters } from "../../../lib/platform/index.ts";
import type { NodeMetric, NodeSample } from "../../../model/index.ts";
import type { TaskUsageTargets } from "./interfaces.ts";

type Definition = readonly [name: string, help: string];

const NODE_GAUGES: Readonly<Record<NodeMetric, Definition>> = {
  cpuCores: ["node.cpu.used_cores", "CPU cores in use"],
  memoryBytes: ["node.memory.used_bytes", "Memory that is not available to new programs"],
  diskBytes: ["node.disk.used_bytes", "Used space on the file system of the data directory"],
  diskReadBytesPerSecond: ["node.disk.read_bytes_per_second", "Rate of reads from disks"],
  diskWriteBytesPerSecond: ["node.disk.write_bytes_per_second", "Rate of writes to disks"],
  networkReceiveBytesPerSecond: ["node.network.receive_bytes_per_second", "Inbound traffic"],
  networkTransmitBytesPerSecond: ["node.network.transmit_bytes_per_second", "Outbound traffic"],
};

const CAPACITY_GAUGES: Readonly<Record<keyof NodeSample["capacity"], Definition>> = {
  cpuCores: ["node.cpu.capacity_cores", "CPU cores of the node"],
  memoryBytes: ["node.memory.capacity_bytes", "Memory of the node"],
  diskBytes: ["node.disk.capacity_bytes", "Usable size of the file system of the data directory"],
};

const TASK_GAUGES: Readonly<Record<string, Definition>> = {
  cpuCores: ["task.cpu.used_cores", "CPU cores that a container or process uses"],
  memoryBytes: ["task.memory.used_bytes", "Working set of a container or process"],
};

/** Converts a sample to gauges. Omits the tasks that are not in `liveTasks`, as they have ended. */
export function toUsageGauges(
  node: string,
  sample: NodeSample,
  liveTasks: readonly TaskUsageTargets[],
): readonly GaugeReading[] {
  const rows = new Map(liveTasks.map(({ task }) => [task.id, task]));
  const taskGauges = sample.tasks.flatMap(({ id, name, containers }) => {
    const row = rows.get(id);
    if (row === undefined) return [];
    const labels = {
      service: row.serviceName,
      task: name,
      task_id: id,
      node,
      ...(row.spec.Namespace && { namespace: row.spec.Namespace }),
    };
    return containers.flatMap(({ name: container, ...usage }) =>
      toGauges(TASK_GAUGES, usage, { ...labels, ...(container && { container }) }),
    );
  });
  return [
    ...toGauges(NODE_GAUGES, sample.metrics, { node }),
    ...toGauges(CAPACITY_GAUGES, { ...sample.capacity }, { node }),
    ...taskGauges,
  ];
}

/** Converts one reading of the host to the gauges that need no sampling, which excludes rates. */
export function toHostGauges(node: string, host: HostCounters): readonly GaugeReading[] {
  const { cores: cpuCores, totalMemoryBytes: memoryBytes, disk } = host;
  return [
    ...toGauges(NODE_GAUGES, { diskBytes: disk?.usedBytes }, { node }),
    ...toGauges(CAPACITY_GAUGES, { cpuCores, memoryBytes, diskBytes: disk?.totalBytes }, { node }),
  ];
}

function toGauges(
  definitions: Readonly<Record<string, Definition>>,
  values: Readonly<Record<string, number | undefined>>,
  labels: GaugeReading["labels"],
): readonly GaugeReading[] {
  return Object.entries(definitions).flatMap(([key, [name, help]]) => {
    const value = values[key];
    return value === undefined ? [] : { name, help, labels, value };
  });
}
