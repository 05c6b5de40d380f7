import { CgroupReader } from "./cgroup.ts";
import { readHostCounters } from "./host.ts";
import type { ResourceUsageReader } from "./interfaces.ts";
import { ProcessTreeReader } from "./process-trees.ts";

/** Creates a meter that reads /proc and /sys. Tests pass the directory of a fixture as `root`. */
export function createResourceUsageReader(root = ""): ResourceUsageReader {
  const cgroups = new CgroupReader(root);
  const trees = new ProcessTreeReader(root, cgroups);
  return {
    readHost: (directory) => readHostCounters(root, directory),
    readContainer: (id, pid) => cgroups.readContainer(id, pid),
    readProcessTrees: (directories) => trees.read(directories),
  };
}
