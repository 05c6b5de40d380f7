import { Scope } from "../../../src/lib/util/scope.ts";
import { sleep, until } from "../../../test/support/until.ts";
import { type BenchContext, limitPeriod } from "../contestants.ts";
import { FAULT_SECONDS, FAULTS } from "./faults.ts";
import { observe } from "./observe.ts";
import { type System, startAgents } from "./systems.ts";

/** Requests count for this long after a fault, because a server's return can disturb them too. */
export const RECOVERY_SECONDS = 5;
/** Follows the fault's name in the results of the peer with Consul's recommended timing. */
export const TUNED_SUFFIX = ", raft_multiplier = 1";
const TUNED_SETTINGS = { performance: { raft_multiplier: 1 } };
const QUIET_MS = 3_000;

interface Entrant {
  readonly name: string;
  readonly column: number;
  readonly suffix: string;
  start(scope: Scope): Promise<System>;
}

/** Measures what applications notice when one server fails. Needs root and nftables. */
export async function benchAvailability(bench: BenchContext): Promise<void> {
  for (const [fault, inject] of Object.entries(FAULTS)) {
    await using scope = new Scope();
    const running = await Promise.all(
      listEntrants(bench).map(async (each) => ({ ...each, system: await each.start(scope) })),
    );
    await warmUp(
      bench,
      running.map(({ system }) => system),
    );
    const measurements = running.map(async ({ name, column, suffix, system }) => {
      const targets = await system.chooseTargets();
      const { slowSeconds, failures } = await observe(system.operations, async () => {
        await inject(targets, limitPeriod(bench, FAULT_SECONDS * 1000));
        await sleep(limitPeriod(bench, RECOVERY_SECONDS * 1000));
      });
      const lostSessions = await system.countLostSessions();
      const record = (figure: string, unit: string, value: number): void =>
        bench.figures.add(column, `${fault}${suffix}: ${figure}`, unit, "less", value);
      record("slow", "s", slowSeconds);
      record("failed", "requests", failures.length);
      record("lost", "sessions", lostSessions);
      if (failures.length > 0)
        console.error(`${fault}, ${name}${suffix}: the first failure was ${failures[0]}`);
    });
    await Promise.all(measurements);
  }
}

/** Waits for a period without slow requests, so that the results show the fault and not the start. */
async function warmUp(bench: BenchContext, systems: readonly System[]): Promise<void> {
  const operations = systems.flatMap((system) => system.operations);
  // A get fails until its key exists.
  for (const send of operations) await until("a first request succeeds", send);
  if (bench.quick) return;
  await until("all requests are fast without a fault, which needs an idle machine", async () => {
    const { slowSeconds, failures } = await observe(operations, () => sleep(QUIET_MS));
    if (failures.length > 0) throw new Error(failures[0]);
    return slowSeconds === 0;
  });
}

function listEntrants({ contestants }: BenchContext): readonly Entrant[] {
  const entrants: Entrant[] = [];
  for (const { name, at: column, program } of contestants) {
    entrants.push({ name, column, suffix: "", start: (scope) => startAgents(scope, program) });
    if (column === 0) continue;
    const start: Entrant["start"] = (scope) => startAgents(scope, program, TUNED_SETTINGS);
    entrants.push({ name, column, suffix: TUNED_SUFFIX, start });
  }
  return entrants;
}
