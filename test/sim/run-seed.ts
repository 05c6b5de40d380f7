import { getErrorMessage } from "../../src/lib/util/errors.ts";
import type { RaftWorld } from "./raft/raft-world.ts";
import { runRaftWorld } from "./raft/run-world.ts";
import { hasUsedModules, runInSandbox } from "./sandbox/sandbox.ts";
import type { PlanOptions } from "./world/plan.ts";

export const WORLD_KINDS = ["agents", "store", "year", "raft"] as const;
export type WorldKind = (typeof WORLD_KINDS)[number];

export interface SeedRun extends PlanOptions {
  readonly world: WorldKind;
  /** Receives each line of the trace. */
  readonly onLine?: ((line: string) => void) | undefined;
}

export interface SeedResult {
  readonly events: number;
  readonly traceHash: number;
  readonly virtualMs: number;
  readonly terms: number;
  readonly committed: number;
  /** The number of cases of each invariant that the run should exercise. */
  readonly cases?: Readonly<Record<string, number>>;
  /** The number of results that each counted exemption excused. */
  readonly exemptions?: Readonly<Record<string, number>>;
}

const RAFT_STORM_MS = 8_000;
const RAFT_CONVERGES_WITHIN_MS = 15_000;
const RAFT_CLUSTER_SIZES = [3, 3, 3, 5, 3, 3, 4, 3, 5, 3, 1, 3, 2];

/** Runs the simulation for one seed. Rejects with a `SimFailure` if an invariant is violated. */
export async function runSeed(run: SeedRun): Promise<SeedResult> {
  if (run.world === "raft") return runRaftSeed(run);
  if (!hasUsedModules()) return runAgentSeed(run);
  try {
    return await runAgentSeed(run);
  } catch (error) {
    // A failure discards the modules, so this reports exactly what a new process would replay.
    await runAgentSeed({ ...run, onLine: undefined });
    throw new Error(`not reproduced on fresh modules: ${getErrorMessage(error)}`);
  }
}

function runAgentSeed(run: SeedRun): Promise<SeedResult> {
  return runInSandbox(
    { ...run, reusesModules: true },
    async ({ AgentWorld, readCases, readExemptions }, sandbox) => {
      const world = new AgentWorld(sandbox, run);
      await world.run();
      return { ...summarize(world), cases: readCases(world.chosen), exemptions: readExemptions() };
    },
  );
}

async function runRaftSeed(run: SeedRun): Promise<SeedResult> {
  const { seed, onLine, stormMs = RAFT_STORM_MS } = run;
  const servers = run.servers ?? serversFor(seed);
  return runRaftWorld({ seed, servers, onLine }, async (world) => {
    await world.run(stormMs);
    await world.calm();
    await world.untilConverged(RAFT_CONVERGES_WITHIN_MS);
    return summarize(world);
  });
}

/** Returns the size of a seed's cluster in the Raft world. */
export function serversFor(seed: number): number {
  return RAFT_CLUSTER_SIZES[seed % RAFT_CLUSTER_SIZES.length] ?? 3;
}

function summarize({
  scheduler,
  rules,
}: Pick<RaftWorld, "scheduler"> & {
  rules: Pick<RaftWorld["rules"], "terms" | "committedUpTo">;
}): SeedResult {
  const { events, traceHash, now: virtualMs } = scheduler;
  return { events, traceHash, virtualMs, terms: rules.terms, committed: rules.committedUpTo };
}

/** Returns the command that reproduces a run. */
export function replayCommand(run: SeedRun): string {
  const flags = {
    world: run.world === "agents" ? undefined : run.world,
    seed: run.seed,
    servers: run.servers,
    clients: run.clients,
    "storm-ms": run.stormMs,
    with: run.with,
    without: run.without,
    only: run.featureNames,
    exactly: run.exactly,
  };
  const given = Object.entries(flags).filter(([, value]) => value !== undefined);
  return `npm run sim -- ${given.map(([name, value]) => `--${name}=${value}`).join(" ")} --trace`;
}
