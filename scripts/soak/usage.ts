import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { type Growth, measureGrowth } from "./growth.ts";

const MIB = 2 ** 20;

interface Resource {
  readonly name: string;
  readonly slack: number;
  readonly measure: (agent: ServerProcess) => number;
}

const RESOURCES: readonly Resource[] = [
  { name: "memory MiB", slack: 8, measure: (agent) => agent.process.memory() / MIB },
  {
    name: "descriptors",
    slack: 8,
    measure: (agent) => readdirSync(`/proc/${agent.process.pid}/fd`).length,
  },
  { name: "disk MiB", slack: 8, measure: (agent) => measureBytes(agent.dataDirectory) / MIB },
];

/** Records the resources that each agent uses. */
export class Usage {
  readonly #agents: readonly ServerProcess[];
  readonly #series = new Map<string, { readonly slack: number; readonly samples: number[] }>();

  constructor(agents: readonly ServerProcess[]) {
    this.#agents = agents;
  }

  /** Takes a sample, and returns it as a line. Throws if an agent has exited. */
  sample(): string {
    for (const agent of this.#agents)
      if (!agent.running) throw new Error(`${agent.name} has exited:\n${agent.logTail()}`);
    const columns = RESOURCES.map((resource) => {
      const values = this.#agents.map((agent) => this.#record(resource, agent));
      return `${resource.name} ${values.join(" ")}`;
    });
    return columns.join(" | ");
  }

  listGrowth(): (Growth & { readonly name: string })[] {
    return [...this.#series].map(([name, { samples, slack }]) => ({
      name,
      ...measureGrowth(samples, slack),
    }));
  }

  #record({ name, slack, measure }: Resource, agent: ServerProcess): number {
    const key = `${agent.name} ${name}`;
    const series = this.#series.get(key) ?? { slack, samples: [] };
    this.#series.set(key, series);
    const value = Math.round(measure(agent));
    series.samples.push(value);
    return value;
  }
}

export function measureBytes(path: string): number {
  try {
    const stat = statSync(path);
    if (!stat.isDirectory()) return stat.size;
    return readdirSync(path).reduce((sum, name) => sum + measureBytes(join(path, name)), 0);
  } catch (error) {
    // The agent deletes snapshots and log files at any time.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
}
