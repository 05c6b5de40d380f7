import { SimFailure } from "./engine/scheduler.ts";
import type { SeedRun } from "./run-seed.ts";
import { runInSandbox } from "./sandbox/sandbox.ts";

const MIN_STORM_MS = 500;

/** A run that leaves none of its choices to the seed. */
interface ExactRun extends SeedRun {
  readonly exactly: readonly string[];
  readonly stormMs: number;
}

interface FailingRun {
  readonly run: ExactRun;
  readonly failure: SimFailure;
}

/**
 * Drops choices, faults and features, and shortens the run, while the same invariant fails. Yields
 * the original failure and then each smaller one, or nothing if the run passes.
 */
export async function* shrinkRun(
  original: SeedRun,
  execute: (run: SeedRun) => Promise<unknown>,
): AsyncGenerator<FailingRun> {
  const modules = await runInSandbox({ seed: original.seed }, async (loaded) => loaded);
  const choose = (run: SeedRun): string[] => [...modules.chooseFeatures(run, modules.FEATURES)];
  const { seed, servers, clients, stormMs } = modules.createPlan(original, modules.FEATURES);
  let run: ExactRun = {
    world: "agents",
    seed,
    servers,
    clients,
    stormMs,
    exactly: choose(original),
  };
  const first = await catchFailure(execute(run));
  if (first === undefined) return;
  yield { run, failure: first };

  // Each candidate derives from the smallest run so far. Dropping a choice drops its dependents.
  function* listCandidates(): Generator<ExactRun> {
    for (const name of run.exactly)
      if (run.exactly.includes(name))
        yield { ...run, exactly: choose({ ...run, without: [name] }) };
    for (let ms = MIN_STORM_MS; ms < run.stormMs; ms *= 2) yield { ...run, stormMs: ms };
  }

  for (let previous: ExactRun | undefined; previous !== run; ) {
    previous = run;
    for (const candidate of listCandidates()) {
      const failure = await catchFailure(execute(candidate));
      if (failure?.rule !== first.rule) continue;
      run = candidate;
      yield { run, failure };
    }
  }
}

async function catchFailure(running: Promise<unknown>): Promise<SimFailure | undefined> {
  try {
    await running;
    return undefined;
  } catch (error) {
    if (error instanceof SimFailure) return error;
    throw error;
  }
}
