import type { History } from "./checkers/history.ts";
import type { RaftInvariants } from "./checkers/raft-rules.ts";
import type { Scheduler } from "./engine/scheduler.ts";
import { RaftWorld } from "./raft/raft-world.ts";

export const WORLD_KINDS = ["raft", "server", "membership"] as const;
export type WorldKind = (typeof WORLD_KINDS)[number];

export interface SeedRun {
  readonly seed: number;
  readonly world: WorldKind;
  readonly servers: number;
  /** Duration of fault injection, in virtual milliseconds. */
  readonly stormMs: number;
  /** Receives each line of the trace. */
  readonly onLine?: ((line: string) => void) | undefined;
}

export interface SeedResult {
  readonly events: number;
  readonly traceHash: number;
  readonly virtualMs: number;
  readonly operations: number;
  /** The remaining counts exist only in worlds that record a history. */
  readonly acknowledged?: number;
  readonly terms?: number;
  readonly committed?: number;
}

interface World {
  readonly scheduler: Scheduler;
  readonly rules: RaftInvariants;
  run(forMs: number): Promise<void>;
  calm(): Promise<void>;
  untilConverged(withinMs: number): Promise<void>;
  /** Runs additional checks after the history has been verified. */
  afterwards(withinMs: number): Promise<void>;
}

const CONVERGE_WITHIN_MS = 15_000;

/** Runs the simulation for one seed. Rejects with a `SimFailure` if an invariant is violated. */
export async function runSeed({
  seed,
  world,
  servers,
  stormMs,
  onLine,
}: SeedRun): Promise<SeedResult> {
  switch (world) {
    case "raft": {
      const created = new RaftWorld({ seed, servers, onLine });
      return runWorld(created, created.clients.history, stormMs);
    }
    case "server": {
      const { ServerWorld } = await import("./server/server-world.ts");
      const created = new ServerWorld({ seed, servers, onLine });
      return runWorld(created, created.client.history, stormMs);
    }
    case "membership": {
      const { MembershipWorld } = await import("./membership/membership-world.ts");
      const created = new MembershipWorld({ seed, servers, onLine });
      await created.run(stormMs);
      const { events, traceHash, now } = created.scheduler;
      return { events, traceHash, virtualMs: now, operations: created.actions };
    }
  }
}

async function runWorld<Input, Output>(
  world: World,
  { operations }: History<Input, Output>,
  stormMs: number,
): Promise<SeedResult> {
  await world.run(stormMs);
  await world.calm();
  await world.untilConverged(CONVERGE_WITHIN_MS);
  // Take the hash before creating snapshot archives, because tar headers contain the real time.
  const { traceHash } = world.scheduler;
  await world.afterwards(CONVERGE_WITHIN_MS);
  return {
    events: world.scheduler.events,
    traceHash,
    virtualMs: world.scheduler.now,
    operations: operations.length,
    acknowledged: operations.filter(({ outcome }) => outcome === "ok").length,
    terms: world.rules.terms,
    committed: world.rules.committedUpTo,
  };
}

/** Returns the default cluster size for a seed: usually 3, otherwise 1, 2, 4 or 5. */
export function serversFor(seed: number): number {
  return [3, 3, 3, 5, 3, 3, 4, 3, 5, 3, 1, 3, 2][seed % 13] ?? 3;
}

/** Returns the command that reproduces a run. */
export function replayCommand({ seed, world, servers, stormMs }: Omit<SeedRun, "onLine">): string {
  return `npm run sim -- --world ${world} --servers ${servers} --storm-ms ${stormMs} --first ${seed} --seeds 1 --trace`;
}
