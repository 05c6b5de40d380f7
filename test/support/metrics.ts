import assert from "node:assert/strict";
import type { ServerProcess } from "./server-process.ts";
import { until } from "./until.ts";

/**
 * Returns the value of a Kvorum counter such as `raft.state.leader`, or the sample count of a
 * histogram.
 */
export async function readCounter({ api }: ServerProcess, name: string): Promise<number> {
  const { body } = await api.request("GET", "/v1/agent/metrics?format=prometheus");
  const series = `consul_${name.replaceAll(".", "_")}`;
  const line = new RegExp(`^${series}(?:_count)? (\\S+)$`, "m").exec(body.toString());
  assert(line !== null, `metric ${series} is missing`);
  return Number(line[1]);
}

/** Waits until a counter has increased by the specified amount on each agent. */
export async function waitForCounterIncrease(
  agents: readonly ServerProcess[],
  name: string,
  more: number,
): Promise<void> {
  const goals = await Promise.all(
    agents.map(async (agent) => ({ agent, goal: (await readCounter(agent, name)) + more })),
  );
  await Promise.all(
    goals.map(({ agent, goal }) =>
      until(
        `${name} has increased by ${more} on ${agent.name}`,
        async () => (await readCounter(agent, name)) >= goal,
      ),
    ),
  );
}
