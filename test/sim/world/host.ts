import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { AgentPlatform } from "./interfaces.ts";

const GIB = 1024 ** 3;
const CORES = 4;
const MEMORY_BYTES = 8 * GIB;

/**
 * Returns the services of an idle machine that cannot run programs. Features replace those that
 * they simulate. The services of the process driver and of profiling are absent.
 */
export function createHostServices(name: string): Partial<AgentPlatform> {
  return {
    memory: { heapBytes: 2 * GIB, totalBytes: MEMORY_BYTES },
    processes: { shell: (line) => ["sh", "-c", line], scriptFile: refuse, run: refuse },
    web: { request: refuse },
    grpc: { call: refuse },
    accounts: { ownNames: async () => ["kvorum"], find: refuse },
    machine: {
      isOutOfDescriptors: () => false,
      report: async () => ({ Host: { hostname: name }, Memory: { total: MEMORY_BYTES } }),
      runtime: () => ({ os: "linux", arch: "amd64", cpu_count: String(CORES) }),
    },
    usageMeter: {
      readHost: async () => ({
        cores: CORES,
        cpuSeconds: 0,
        totalMemoryBytes: MEMORY_BYTES,
        memoryBytes: GIB,
        disk: { totalBytes: 100 * GIB, usedBytes: GIB },
        diskRead: new Map(),
        diskWritten: new Map(),
        networkReceived: new Map(),
        networkTransmitted: new Map(),
      }),
      readContainer: () => ({ cpuSeconds: 0, memoryBytes: GIB / 100 }),
      readProcessTrees: async () => new Map(),
    },
  };
}

async function refuse(): Promise<never> {
  throw new KvorumError("unavailable", "The simulated machine does not support this");
}
