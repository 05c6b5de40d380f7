import assert from "node:assert/strict";
import type { ClusterOverview, ProblemCode } from "../../../../src/model/index.ts";
import { type Api, defineScenario } from "../api.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";

const OUTAGE_MS = 60_000;
const WRITE_INTERVAL_MS = 5_000;
/** Gossip can need several of its reconnection intervals to find all members again. */
const RECOVERY_MS = 180_000;
/** Other features leave problems of their own, which must not make an outage look reported. */
const STORE_CODES: readonly ProblemCode[] = [
  "no-leader",
  "commits-stalled",
  "server-unhealthy",
  "redundancy-lost",
  "calls-failing",
  "health-unknown",
  "node-down",
];

/**
 * If the writes through any agent have failed for a minute, the status is OK on no agent. Once
 * everything works, it is OK on all of them.
 */
export const healthFeature: Feature = defineScenario(
  { name: "health", share: 0.15 },
  expectOk,
  checkOutage,
  expectOk,
);

/** Returns why an agent's status is not OK, or an empty string. */
async function describeStatus(agent: WorldAgent): Promise<string> {
  const result = await agent.http("GET", "/v1/internal/ui/overview");
  if (result.status !== 200) return `${agent.name}: status ${result.status}`;
  const problems = result
    .json<ClusterOverview>()
    .Problems.filter(({ Code }) => STORE_CODES.includes(Code));
  return problems.map(({ Code, Node }) => `${agent.name}: ${Code} ${Node}`).join(", ");
}

async function canWrite(agent: WorldAgent): Promise<boolean> {
  const options = { timeoutMs: WRITE_INTERVAL_MS };
  return (await agent.http("PUT", `/v1/kv/health/${agent.name}`, options)).status === 200;
}

async function expectOk({ world: { agents, scheduler } }: Api): Promise<void> {
  for (const deadline = scheduler.now + RECOVERY_MS; ; await scheduler.sleep(WRITE_INTERVAL_MS)) {
    const isWorking = !(await Promise.all(agents.map(canWrite))).includes(false);
    const problems = (await Promise.all(agents.map(describeStatus))).filter((text) => text !== "");
    if (isWorking && problems.length === 0) return;
    assert.ok(
      scheduler.now < deadline,
      `writes ${isWorking ? "work" : "fail"} without faults, and the problems are [${problems}]`,
    );
  }
}

async function checkOutage(api: Api): Promise<void> {
  const { world } = api;
  const faults = injectFaults(api);
  const running = world.agents.filter((agent) => agent.running !== undefined);
  const failures = await Promise.all(running.map((agent) => failsThroughout(world, agent)));
  const failing = running.flatMap(({ name }, at) => (failures[at] ? name : []));
  const statuses = await Promise.all(running.map(describeStatus));
  const unaware = running.flatMap(({ name }, at) => (statuses[at] === "" ? name : []));
  assert.ok(
    failing.length === 0 || unaware.length === 0,
    `writes through ${failing} have failed for a minute, but the status is OK on ${unaware}`,
  );
  for (const fault of faults) fault[Symbol.dispose]();
}

/** Applies one or two kinds of fault to about half of the agents, and to at least one server. */
function injectFaults({ world, random }: Api): readonly Disposable[] {
  const servers = world.agents.filter(({ server }) => server !== undefined);
  const kinds: readonly ((agent: WorldAgent) => Disposable)[] = [
    (agent) => agent.disk.hang(),
    (agent) =>
      world.partition(
        [agent],
        servers.filter((other) => other !== agent && random.chance(0.7)),
      ),
    (agent) => {
      agent.crash(false);
      return { [Symbol.dispose]: () => agent.start() };
    },
  ];
  const chosen = [random.pick(kinds), random.pick(kinds)];
  const first = random.pick(servers);
  return world.agents
    .filter((agent) => agent === first || random.chance(0.4))
    .map((agent) => random.pick(chosen)(agent));
}

async function failsThroughout({ scheduler }: World, agent: WorldAgent): Promise<boolean> {
  let hasSucceeded = false;
  for (let elapsedMs = 0; elapsedMs < OUTAGE_MS; elapsedMs += WRITE_INTERVAL_MS) {
    const [isWritten] = await Promise.all([canWrite(agent), scheduler.sleep(WRITE_INTERVAL_MS)]);
    hasSucceeded ||= isWritten;
  }
  return !hasSucceeded;
}
