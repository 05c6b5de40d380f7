import {
  checkGuarantees,
  formatCaseCounts,
  RULE_NAMES,
  type RuleName,
} from "../../../guarantees/check.ts";
import type { Conditions, Period } from "../../../guarantees/history.ts";
import { repeatUntilForgotten } from "../../../guarantees/workload/keyed-writer.ts";
import { Recorder } from "../../../guarantees/workload/recorder.ts";
import {
  contendForLongLocks,
  createFirstSession,
  SESSION_TTL_MS,
} from "../../../guarantees/workload/sessions.ts";
import type { TargetAgent } from "../../../guarantees/workload/target.ts";
import { Workload } from "../../../guarantees/workload/workload.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../interfaces.ts";
import { runLockCommands } from "./lock-commands.ts";

const WAKE_WITHIN_MS = 500;
/** How long elections, failure detection and hung connections can outlast a fault. */
const AFTERMATH_MS = 60_000;
const PACES_MS = [100, 200, 200, 400] as const;
const SLOW_PACES_MS = [600, 800, 1_000] as const;

/** The choices that a rule needs for its cases, and those that leave it none. */
const NEEDS: Partial<Record<RuleName, { requires?: string[]; excludes?: string[] }>> = {
  "locks/kept": { excludes: ["faults", "restores", "recoveries"] },
  "writes/once": { excludes: ["old-version"] },
  "new/tokens": { requires: ["acls"] },
  "quota/non-growing": { requires: ["quota"] },
};

const CASE_COUNTERS = new Map<string, (cases: number) => void>(
  RULE_NAMES.map((rule) => {
    const { requires = [], excludes } = NEEDS[rule] ?? {};
    return [rule, defineCases(rule, ["store", ...requires], excludes)];
  }),
);

/** Runs the clients of test/guarantees, and checks their history. */
export const storeFeature: Feature = { name: "store", share: 0.7, create: createStoreRun };

/** Variations of the clients, which `storeFeature` carries out. */
export const STORE_VARIATIONS: readonly Feature[] = [
  "slow-clients",
  "long-locks",
  "late-repeats",
].map((name) => ({ name, share: 0, requires: ["store"], create: () => ({}) }));

function createStoreRun(world: World, random: SimRandom): FeatureRun {
  const { scheduler } = world;
  const recorder = new Recorder({
    agents: world.agents.map(toTargetAgent),
    random,
    quotaBytes: world.plan.quotaBytes,
    paceMs: random.pick(world.has("slow-clients") ? SLOW_PACES_MS : PACES_MS),
    getManagementToken: () => world.managementToken,
    now: () => scheduler.now,
    sleep: (ms) => scheduler.sleep(ms),
    trace: (line) => scheduler.note(0, () => line),
  });
  const workload = new Workload(recorder);
  const lockUser = random.chance(0.6) ? "command" : "election";
  let stormFromMs = 0;
  return {
    settings: () => ({ session_ttl_min: `${SESSION_TTL_MS}ms` }),
    extendPlatform({ agent }) {
      void createFirstSession(recorder, toTargetAgent(agent));
      return {};
    },
    setUp: () => workload.setUp(),
    async run(signal) {
      stormFromMs = scheduler.now;
      const locking = runLockCommands(world, recorder, lockUser, signal);
      const contending = world.has("long-locks") && contendForLongLocks(recorder, signal);
      await Promise.all([workload.run(signal), locking, contending]);
    },
    async check() {
      const storm = { fromMs: stormFromMs, toMs: scheduler.now };
      await workload.finish(WAKE_WITHIN_MS);
      if (world.has("late-repeats")) await repeatUntilForgotten(recorder);
      const results = checkGuarantees(recorder.history, getConditions(world, storm));
      scheduler.trace(`cases of the guarantees: ${formatCaseCounts(results)}`);
      for (const { rule, cases } of results) CASE_COUNTERS.get(rule)?.(cases);
      for (const { rule, violations } of results)
        for (const violation of violations) scheduler.fail(rule, violation);
    },
  };
}

function toTargetAgent(agent: WorldAgent): TargetAgent {
  return {
    name: agent.name,
    getRun: () => agent.runs.length,
    async send({ method, path, ...options }) {
      const result = await agent.http(method, path, options);
      if (result.outcome === "answered") return result;
      return result.outcome === "refused" ? "unsent" : "unknown";
    },
    async resolve(name) {
      const packet = await agent.dns(name, "A");
      const code = packet !== undefined && "rcode" in packet ? packet.rcode : undefined;
      if (code !== "NOERROR" && code !== "NXDOMAIN") return undefined;
      return (packet?.answers ?? []).flatMap((answer) =>
        answer.type === "A" ? { address: answer.data, ttl: answer.ttl ?? 0 } : [],
      );
    },
  };
}

/** `storm` lasts from the first possible fault until the cluster has converged. */
function getConditions(world: World, storm: Period): Conditions {
  const snapshotRestores = world.restores
    .filter(({ outcome }) => outcome !== "refused")
    .map(({ fromMs, toMs, snapshot, outcome }) => ({
      fromMs,
      toMs: outcome === "ok" ? toMs : storm.toMs,
      savedMs: snapshot.toMs,
      isCertain: outcome === "ok",
    }));
  const restores = [...snapshotRestores, ...world.recoveries];
  const faults = world.faults.filter(({ kind }) => kind !== "clock-jump");
  const disturbances = world.plan.faults.lossRate > 0 ? [storm] : [...faults, ...restores];
  return {
    restores,
    calm: listCalmPeriods(disturbances, storm.toMs),
    wakeWithinMs: WAKE_WITHIN_MS,
  };
}

function listCalmPeriods(disturbances: readonly Period[], convergedMs: number): readonly Period[] {
  const periods: Period[] = [];
  let fromMs = 0;
  for (const disturbance of disturbances.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (disturbance.fromMs > fromMs) periods.push({ fromMs, toMs: disturbance.fromMs });
    fromMs = Math.max(fromMs, Math.min(disturbance.toMs + AFTERMATH_MS, convergedMs));
  }
  return [...periods, { fromMs, toMs: Number.POSITIVE_INFINITY }];
}
