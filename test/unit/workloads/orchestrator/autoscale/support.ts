import { inspect } from "node:util";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import type { TaskUsageSample } from "../../../../../src/model/index.ts";
import { Autoscaler } from "../../../../../src/workloads/orchestrator/autoscale/autoscaler.ts";
import type { FakeSwarm } from "../support/fake-swarm.ts";

export function buildSample(cpuCores: number, memoryBytes = 0): TaskUsageSample {
  const usage = { cpuCores, memoryBytes };
  return { ...usage, ageMs: 0, windowMs: 5000, containers: [{ name: "main", ...usage }] };
}

/** Runs an autoscaler on a swarm for one leadership term. A logged warning fails the test. */
export function startAutoscaler(swarm: FakeSwarm): AsyncDisposable & Pick<Autoscaler, "explain"> {
  const warn = (message: string, fields?: unknown): never => {
    throw new Error(`${message} ${inspect(fields)}`);
  };
  const term = new Scope((_name, error) => {
    throw error;
  });
  const autoscaler = new Autoscaler({
    ...swarm.context,
    logger: { ...swarm.context.logger, warn },
  });
  autoscaler.start(term);
  return {
    explain: (service) => autoscaler.explain(service),
    [Symbol.asyncDispose]: () => term[Symbol.asyncDispose](),
  };
}

/** Advances a swarm in steps of one second, and calls `each` before every step. */
export async function runSeconds(
  swarm: FakeSwarm,
  seconds: number,
  each: () => void,
): Promise<void> {
  // The autoscaler imports these on demand, and virtual time does not wait for a file.
  await import("../../../../../src/workloads/orchestrator/autoscale/controller.ts");
  await import("../../../../../src/workloads/orchestrator/autoscale/hpa.ts");
  for (let second = 0; second < seconds; second++) {
    each();
    swarm.clock.advanceTo(swarm.clock.now() + 950);
    await swarm.run(50);
  }
}
