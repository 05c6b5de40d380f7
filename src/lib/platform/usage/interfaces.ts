export interface UsageCounters {
  /** CPU time since an arbitrary point. It decreases only if the counter was reset. */
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
}

/** Cumulative byte counts by device name. */
export type DeviceCounters = ReadonlyMap<string, number>;

/** A value that the operating system does not provide is `undefined` or an empty map. */
export interface HostCounters {
  readonly cores: number;
  readonly cpuSeconds: number;
  readonly totalMemoryBytes: number;
  readonly memoryBytes: number | undefined;
  /**
   * File system usage. `totalBytes` excludes the space reserved for root, so the used percentage
   * matches `df`.
   */
  readonly disk: { readonly totalBytes: number; readonly usedBytes: number } | undefined;
  readonly diskRead: DeviceCounters;
  readonly diskWritten: DeviceCounters;
  readonly networkReceived: DeviceCounters;
  readonly networkTransmitted: DeviceCounters;
}

/** Reads the resource counters of this machine and its workloads. */
export interface ResourceUsageReader {
  /** Reads the machine's counters, and the size of the file system that holds `directory`. */
  readHost(directory: string): Promise<HostCounters>;
  /**
   * Reads a container's cgroup. `pid` is one of its processes, or 0 if unknown. Returns `undefined`
   * if the cgroup is not visible to this process.
   */
  readContainer(id: string, pid: number): UsageCounters | undefined;
  /**
   * Reads the resource usage of the process trees that `DetachedProcessRunner` started in these
   * directories. The result is keyed by directory, and omits trees that cannot be read. If a call
   * omits a directory, the CPU time accumulated for that tree is discarded.
   */
  readProcessTrees(directories: readonly string[]): Promise<ReadonlyMap<string, UsageCounters>>;
}
