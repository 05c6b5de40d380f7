import { PREVIOUS_RELEASE } from "../../../src/model/index.ts";
import { SimRandom } from "../engine/random.ts";
import { FAULTS, type FaultProfile, generateFaultProfile, NO_FAULTS } from "../fault-profile.ts";
import { SMALL_LIMITS } from "../small-limits.ts";
import { DEGRADATIONS } from "./degradations.ts";
import type { Chain, Feature, WorldPlan } from "./interfaces.ts";
import { STORE_WORLD_SHARES, STORE_WORLD_SIZE, type WorldSize } from "./store-world.ts";
import { YEAR_WORLD_SHARES, YEAR_WORLD_SIZE } from "./year/shares.ts";

type Choice = Pick<Feature, "name" | "share" | "requires" | "excludes" | "minServers">;

/** The properties of the cluster that a seed turns on or off, like features. */
const CHOICES: readonly Choice[] = [
  { name: "faults", share: 1 },
  { name: "workloads", share: 0.5 },
  { name: "swarm", share: 0.5, requires: ["workloads"] },
  { name: "acls", share: 0.5 },
  { name: "quota", share: 0.35 },
  { name: "restores", share: 0.25 },
  { name: "old-version", share: 0.15 },
  ...Object.keys(SMALL_LIMITS).map((name) => ({ name, share: 0.35 })),
  ...Object.values(FAULTS).map((fault) => ({ ...fault, requires: ["faults"] })),
  { name: "leaves", share: 0.8, requires: ["membership-changes"], excludes: ["swarm"] },
  { name: "force-leaves", share: 0.6, requires: ["membership-changes"], excludes: ["swarm"] },
  {
    name: "replacements",
    share: 0.6,
    requires: ["membership-changes"],
    excludes: ["workloads"],
    minServers: 3,
  },
  { name: "promotions", share: 0.8, requires: ["membership-changes", "swarm"] },
  { name: "demotions", share: 0.8, requires: ["membership-changes", "swarm"] },
  { name: "server-partitions", share: 0.4, requires: ["faults"], minServers: 2 },
  { name: "node-outages", share: 0.25, requires: ["faults"] },
  ...DEGRADATIONS.map(({ name }) => ({ name, share: 0, requires: ["faults"] })),
];

/** The time allowed for convergence, which includes gossip's and anti-entropy's full syncs. */
const CONVERGES_WITHIN_MS = 300_000;
const KIB = 1024;
const DEFAULT_SIZE: WorldSize = {
  servers: [3, 3, 3, 3, 3, 3, 3, 3, 1, 2, 4, 5],
  clients: [1, 2, 2],
  quotasKiB: [256, 512],
  stormMs: 30_000,
};

/** The worlds that have their own sizes, and only the choices and features that they list. */
const SPECIAL_WORLDS: Readonly<
  Record<string, { readonly size: WorldSize; readonly shares: Readonly<Record<string, number>> }>
> = {
  store: { size: STORE_WORLD_SIZE, shares: STORE_WORLD_SHARES },
  year: { size: YEAR_WORLD_SIZE, shares: YEAR_WORLD_SHARES },
};

export interface PlanOptions {
  readonly seed: number;
  /** With `store` or `year`, the sizes and shares of that world apply. */
  readonly world?: string;
  readonly servers?: number | undefined;
  readonly clients?: number | undefined;
  readonly stormMs?: number | undefined;
  readonly convergesWithinMs?: number;
  readonly usesDefaults?: boolean | undefined;
  /** Choices and features to force on or off. */
  readonly with?: readonly string[] | undefined;
  readonly without?: readonly string[] | undefined;
  /** Forces these on, and all other features off. The seed still makes the other choices. */
  readonly featureNames?: readonly string[] | undefined;
  /** Forces these on with their requirements, and all other choices and features off. */
  readonly exactly?: readonly string[] | undefined;
  readonly chain?: Chain;
}

export function listChoices(features: readonly Feature[]): readonly Choice[] {
  return [...CHOICES, ...features];
}

function listForced(options: PlanOptions, all: readonly Choice[]): Set<string> {
  const { with: added = [], featureNames = [], exactly = [] } = options;
  const forced = new Set([...added, ...featureNames, ...exactly]);
  for (const { name, requires = [] } of all.toReversed())
    if (forced.has(name)) for (const required of requires) forced.add(required);
  return forced;
}

function getSize({ world = "" }: PlanOptions): WorldSize {
  return SPECIAL_WORLDS[world]?.size ?? DEFAULT_SIZE;
}

function countServers(options: PlanOptions, all: readonly Choice[]): number {
  const forced = listForced(options, all);
  const needs = all.map(({ name, minServers = 1 }) => (forced.has(name) ? minServers : 1));
  const drawn = new SimRandom(options.seed, "servers").pick(getSize(options).servers);
  return options.servers ?? Math.max(drawn, ...needs);
}

/** Returns the names of the choices and features that are on. Each has its own random stream. */
export function chooseFeatures(options: PlanOptions, features: readonly Feature[]): Set<string> {
  const { seed, featureNames, exactly } = options;
  const all = listChoices(features);
  const names = all.map(({ name }) => name);
  const forced = listForced(options, all);
  const servers = countServers(options, all);
  const excluded = all.flatMap(({ name, excludes = [] }) => (forced.has(name) ? excludes : []));
  const without = [...(options.without ?? []), ...excluded];
  const shares = SPECIAL_WORLDS[options.world ?? ""]?.shares;
  const unknown = [...forced, ...without, ...Object.keys(shares ?? {})].find(
    (name) => !names.includes(name),
  );
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${names.join(", ")}`);
  const chosen = new Set<string>();
  for (const choice of all) {
    const { name, requires = [], excludes = [], minServers = 1 } = choice;
    const share = shares === undefined ? choice.share : (shares[name] ?? 0);
    if (servers < minServers || excludes.some((other) => chosen.has(other))) continue;
    if (without.includes(name) || !requires.every((required) => chosen.has(required))) continue;
    const isEligible = !exactly && (!featureNames || CHOICES.includes(choice));
    if (forced.has(name) || (isEligible && new SimRandom(seed, name).chance(share)))
      chosen.add(name);
  }
  return chosen;
}

export function createPlan(options: PlanOptions, features: readonly Feature[]): WorldPlan {
  const chosen = chooseFeatures(options, features);
  const { seed } = options;
  const random = new SimRandom(seed, "plan");
  const workloads = chosen.has("workloads");
  const size = getSize(options);
  const clients = random.pick(size.clients);
  // The workloads of both features, with their history and events, do not fit in the smaller quota.
  const minQuotaKiB = chosen.has("volumes") && chosen.has("front-ends") ? 512 : 0;
  const quotaBytes = Math.max(minQuotaKiB, random.pick(size.quotasKiB)) * KIB * (workloads ? 4 : 1);
  return {
    seed,
    servers: countServers(options, listChoices(features)),
    clients: options.clients ?? clients,
    usesDefaults: options.usesDefaults ?? chosen.has("year"),
    workloads,
    swarm: chosen.has("swarm"),
    acls: chosen.has("acls"),
    quotaBytes: chosen.has("quota") ? quotaBytes : undefined,
    oldLogVersion: chosen.has("old-version") ? PREVIOUS_RELEASE.logVersion : undefined,
    restores: chosen.has("restores"),
    membershipChanges: chosen.has("membership-changes"),
    faults: chosen.has("faults") ? chooseFaults(seed, chosen) : NO_FAULTS,
    stormMs: options.stormMs ?? size.stormMs,
    convergesWithinMs: options.convergesWithinMs ?? CONVERGES_WITHIN_MS,
    chain: options.chain,
  };
}

/**
 * Stretches the seed's fault profile, which is paced for Raft alone. In some seeds, outages are
 * long enough for gossip to declare a member failed, and for sessions to expire.
 */
function chooseFaults(seed: number, chosen: ReadonlySet<string>): FaultProfile {
  const base = generateFaultProfile(seed, chosen);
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
    // `Operators` injects each kind of change as a fault of its own.
    membershipEveryMs: 0,
  };
}
