import { LOG_VERSION } from "../../../src/server/state/index.ts";
import { SimRandom } from "../engine/random.ts";
import { type FaultProfile, generateFaultProfile, NO_FAULTS } from "../fault-profile.ts";
import type { Feature, WorldPlan } from "./interfaces.ts";

type Choice = Pick<Feature, "name" | "share" | "requires" | "excludes">;

/** The properties of the cluster that a seed turns on or off, like features. */
const CHOICES: readonly Choice[] = [
  { name: "faults", share: 1 },
  { name: "workloads", share: 0.5 },
  { name: "swarm", share: 0.5, requires: ["workloads"] },
  { name: "acls", share: 0.5 },
  { name: "quota", share: 0.35 },
  { name: "restores", share: 0.25 },
  { name: "old-version", share: 0.15 },
  { name: "membership-changes", share: 0.3, requires: ["faults"] },
  { name: "clock-jumps", share: 0.25, requires: ["faults"] },
  { name: "server-partitions", share: 0.4, requires: ["faults"] },
  { name: "node-outages", share: 0.25, requires: ["faults"] },
];

/** The time allowed for convergence, which includes gossip's and anti-entropy's full syncs. */
const CONVERGES_WITHIN_MS = 300_000;
const KIB = 1024;
const DEFAULT_STORM_MS = 30_000;

export interface PlanOptions {
  readonly seed: number;
  readonly servers?: number | undefined;
  readonly clients?: number | undefined;
  readonly stormMs?: number | undefined;
  readonly convergesWithinMs?: number;
  /** Choices and features to force on or off. */
  readonly with?: readonly string[] | undefined;
  readonly without?: readonly string[] | undefined;
  /** Forces these on, and all other features off. The seed still makes the other choices. */
  readonly featureNames?: readonly string[] | undefined;
}

/** Returns the names of the choices and features that are on. Each has its own random stream. */
export function chooseFeatures(options: PlanOptions, features: readonly Feature[]): Set<string> {
  const { seed, featureNames } = options;
  const all = [...CHOICES, ...features];
  const names = all.map(({ name }) => name);
  const forced = new Set([...(options.with ?? []), ...(featureNames ?? [])]);
  for (const { name, requires = [] } of all.toReversed())
    if (forced.has(name)) for (const required of requires) forced.add(required);
  const excluded = all.flatMap(({ name, excludes = [] }) => (forced.has(name) ? excludes : []));
  const without = [...(options.without ?? []), ...excluded];
  const unknown = [...forced, ...without].find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${names.join(", ")}`);
  const chosen = new Set<string>();
  for (const choice of all) {
    const { name, share, requires = [], excludes = [] } = choice;
    if (excludes.some((other) => chosen.has(other))) continue;
    if (without.includes(name) || !requires.every((required) => chosen.has(required))) continue;
    const isEligible = featureNames === undefined || CHOICES.includes(choice);
    if (forced.has(name) || (isEligible && new SimRandom(seed, name).chance(share)))
      chosen.add(name);
  }
  return chosen;
}

export function createPlan(options: PlanOptions, chosen: ReadonlySet<string>): WorldPlan {
  const { seed } = options;
  const random = new SimRandom(seed, "plan");
  const workloads = chosen.has("workloads");
  const servers = random.pick([3, 3, 3, 3, 3, 3, 3, 3, 1, 2, 4, 5]);
  const clients = random.pick([1, 2, 2]);
  const quotaBytes = random.pick([256, 512]) * KIB * (workloads ? 4 : 1);
  // The front ends need log version 5, and the newer ACL objects need version 3.
  const oldest = workloads ? 5 : 3;
  const oldLogVersion = oldest + random.int(LOG_VERSION - oldest);
  return {
    seed,
    servers: options.servers ?? servers,
    clients: options.clients ?? clients,
    workloads,
    swarm: chosen.has("swarm"),
    acls: chosen.has("acls"),
    quotaBytes: chosen.has("quota") ? quotaBytes : undefined,
    oldLogVersion: chosen.has("old-version") ? oldLogVersion : undefined,
    restores: chosen.has("restores"),
    membershipChanges: chosen.has("membership-changes"),
    faults: chosen.has("faults") ? chooseFaults(seed, chosen) : NO_FAULTS,
    stormMs: options.stormMs ?? DEFAULT_STORM_MS,
    convergesWithinMs: options.convergesWithinMs ?? CONVERGES_WITHIN_MS,
  };
}

/**
 * Stretches the seed's fault profile, which is paced for Raft alone. In some seeds, outages are
 * long enough for gossip to declare a member failed, and for sessions to expire.
 */
function chooseFaults(seed: number, chosen: ReadonlySet<string>): FaultProfile {
  const base = generateFaultProfile(seed);
  const stretch = new SimRandom(seed, "pace").pick([1, 3, 8]);
  const spacing = 3 + stretch;
  const intervals = Object.entries(base).filter(([name]) => name.endsWith("EveryMs"));
  return {
    ...base,
    ...Object.fromEntries(intervals.map(([name, ms]) => [name, Number(ms) * spacing])),
    partitionMs: [base.partitionMs[0], base.partitionMs[1] * stretch],
    downMs: [base.downMs[0], base.downMs[1] * stretch],
    stallMs: [base.stallMs[0], base.stallMs[1] * stretch],
    wallStepEveryMs: chosen.has("clock-jumps") ? 6_000 : 0,
    membershipEveryMs: chosen.has("membership-changes") ? 8_000 : 0,
  };
}
