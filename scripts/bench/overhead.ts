import type { ServerProcess } from "../../test/support/server-process.ts";
import { alternate, type BenchContext } from "./contestants.ts";
import type { LoadJob } from "./load.ts";
import { median } from "./results.ts";

/** Duration of one run. It is short so that consecutive runs see the same background load. */
const TURN_SECONDS = 0.2;
/**
 * Warm-up duration. It is measured in CPU time so that JIT compilation finishes even on a busy
 * machine.
 */
const WARM_UP_MS = 2_500;

export interface Variant {
  readonly name: string;
  readonly server: ServerProcess;
  readonly job: Omit<LoadJob, "host" | "seconds">;
}

/**
 * Measures the overhead of a feature for one round. The variants alternate in short runs, and the
 * first variant is the baseline. The caller should start new servers for each round, because a
 * process can be consistently a few percent faster than an identical one.
 */
export async function measureOverhead(
  { seconds, loader, figures }: BenchContext,
  label: string,
  variants: readonly Variant[],
): Promise<void> {
  for (const { server, job } of variants) {
    const warmAt = server.process.cpuTimeMs() + WARM_UP_MS;
    while (server.process.cpuTimeMs() < warmAt)
      await loader.run({ ...job, host: server.address, seconds: TURN_SECONDS });
  }
  const runs = variants.map((variant) => ({
    ...variant,
    costs: [] as number[],
    rates: [] as number[],
  }));
  await alternate(
    Math.ceil(seconds / TURN_SECONDS),
    runs,
    async ({ name, server, job, costs, rates }) => {
      const before = server.process.cpuTimeMs();
      const { count, perSecond, errors } = await loader.run({
        ...job,
        host: server.address,
        seconds: TURN_SECONDS,
      });
      if (errors > 0) throw new Error(`${errors} requests failed: ${label}, ${name}`);
      costs.push(((server.process.cpuTimeMs() - before) * 1000) / count);
      rates.push(perSecond);
    },
  );
  const [base] = runs;
  for (const { name, costs, rates } of runs) {
    figures.add(0, `${label}, ${name}`, "per second", "more", median(rates));
    figures.add(0, `${label}, ${name}: CPU time per operation`, "µs", "less", median(costs));
    if (base === undefined || name === base.name) continue;
    figures.add(
      0,
      `${label}, ${name}: CPU time against ${base.name}`,
      "% more",
      "less",
      percentMore(costs, base.costs),
    );
  }
}

function percentMore(values: readonly number[], base: readonly number[]): number {
  return 100 * (median(values.map((value, turn) => value / (base[turn] ?? Number.NaN))) - 1);
}
