// Faults that have degrees. The seed draws how severe each one becomes, and how fast.

import type { SimRandom } from "../engine/random.ts";
import type { SimAgent, WorldInternals } from "./agent.ts";

const STEP_MS = 200;
const MAX_RISE_MS = 10_000;
const PEAK_MS = [1_000, 6_000] as const;

interface Degradation {
  readonly name: string;
  /** The lowest and the highest peak. */
  readonly severities: readonly [number, number];
  /** Applies a severity for the next step. A severity of 0 ends the fault. */
  apply(victim: SimAgent, severity: number, world: WorldInternals): void;
}

export const DEGRADATIONS: readonly Degradation[] = [
  {
    name: "rising-latency",
    severities: [50, 5_000],
    apply: (victim, delayMs, world) => impairLinks(world, victim, { delayMs }),
  },
  {
    name: "rising-loss",
    severities: [0.05, 0.4],
    apply: (victim, lossRate, world) => impairLinks(world, victim, { lossRate }),
  },
  {
    name: "rising-sync-times",
    severities: [50, 5_000],
    apply({ disk }, slowMs) {
      disk.slowMs = slowMs;
    },
  },
  {
    name: "rising-sync-errors",
    severities: [0.05, 1],
    apply({ disk }, rate) {
      disk.syncErrorRate = rate;
    },
  },
  {
    name: "rising-starvation",
    severities: [0.3, 0.99],
    apply: ({ process }, pausedShare) => process?.stall(pausedShare * STEP_MS),
  },
];

/** Degrades one machine, preferably the leader. Returns whether the fault reached its peak. */
export async function degradeMachine(
  world: WorldInternals,
  random: SimRandom,
  { name, severities: [lowest, highest], apply }: Degradation,
): Promise<boolean> {
  const { scheduler, agents } = world;
  const leader = agents.find((agent) => agent === world.leader());
  const victim = leader !== undefined && random.chance(0.5) ? leader : random.pick(agents);
  // Each order of magnitude is equally likely.
  const peak = lowest * (highest / lowest) ** random.float();
  const riseMs = random.chance(0.3) ? 0 : random.int(MAX_RISE_MS);
  const totalMs = riseMs + random.between(...PEAK_MS);
  scheduler.trace(`${name} on ${victim.name} reaches ${peak.toFixed(2)} in ${riseMs} ms`);
  const recordEnd = world.recordFault("degradation", [victim]);
  let elapsedMs = 0;
  while (elapsedMs < totalMs && !world.isInIncident) {
    elapsedMs += STEP_MS;
    apply(victim, peak * Math.min(1, elapsedMs / riseMs), world);
    await scheduler.sleep(STEP_MS);
  }
  apply(victim, 0, world);
  recordEnd();
  return elapsedMs >= riseMs;
}

function impairLinks(
  { internet }: WorldInternals,
  { host }: SimAgent,
  change: { readonly delayMs: number } | { readonly lossRate: number },
): void {
  const { impairments } = internet.links;
  const impairment = { delayMs: 0, lossRate: 0, ...impairments.get(host), ...change };
  if (impairment.delayMs === 0 && impairment.lossRate === 0) impairments.delete(host);
  else impairments.set(host, impairment);
}
