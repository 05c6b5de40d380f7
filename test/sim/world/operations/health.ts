import assert from "node:assert/strict";
import type { ClusterOverview, ProblemCode } from "../../../../src/model/index.ts";
import { type Api, defineScenario } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature, World, WorldAgent } from "../interfaces.ts";

const OUTAGE_MS = 60_000;
const REQUEST_INTERVAL_MS = 5_000;
/** Gossip can need several of its reconnection intervals to find all members again. */
const RECOVERY_MS = 180_000;
/** Other features leave problems of their own, which must not make an outage look reported. */
const OUTCOME_CODES: readonly ProblemCode[] = [
  "no-leader",
  "commits-stalled",
  "server-unhealthy",
  "redundancy-lost",
  "calls-failing",
  "health-unknown",
  "node-down",
  "encryption-failing",
  "background-job-failing",
  "requests-failing",
  "overlay-failing",
  "proxy-failing",
  "dns-failing",
];

const countOutage = defineCases("health/outage", ["health"]);

/** The requests of the world's users. Each resolves with whether it has succeeded. */
const REQUESTS: Readonly<Record<string, (agent: WorldAgent) => Promise<boolean>>> = {
  writes: (agent) => isAccepted(agent, "PUT", `/v1/kv/health/${agent.name}`),
  "consistent reads": (agent) => isAccepted(agent, "GET", "/v1/catalog/nodes?consistent"),
  "stale reads": (agent) => isAccepted(agent, "GET", "/v1/health/service/consul?stale"),
  "DNS lookups": async (agent) => {
    const reply = await agent.dns("consul.service.consul", "A");
    return reply !== undefined && Reflect.get(reply, "rcode") !== "SERVFAIL";
  },
};

/**
 * If one kind of request through any agent has failed for a minute, the status is OK on no agent.
 * Once everything works, it is OK on all of them.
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
    .Problems.filter(({ Code }) => OUTCOME_CODES.includes(Code));
  return problems.map(({ Code, Node }) => `${agent.name}: ${Code} ${Node}`).join(", ");
}

async function isAccepted(agent: WorldAgent, method: string, path: string): Promise<boolean> {
  return (await agent.http(method, path, { timeoutMs: REQUEST_INTERVAL_MS })).status === 200;
}

/** Sends each kind of request through each agent, and names those that fail. */
async function listFailures(agents: readonly WorldAgent[]): Promise<readonly string[]> {
  const results = agents.flatMap((agent) =>
    Object.entries(REQUESTS).map(async ([kind, send]) =>
      (await send(agent)) ? [] : [`${kind} through ${agent.name}`],
    ),
  );
  return (await Promise.all(results)).flat();
}

async function expectOk({ world: { agents, scheduler } }: Api): Promise<void> {
  for (const deadline = scheduler.now + RECOVERY_MS; ; await scheduler.sleep(REQUEST_INTERVAL_MS)) {
    const failing = await listFailures(agents);
    const problems = (await Promise.all(agents.map(describeStatus))).filter((text) => text !== "");
    if (failing.length === 0 && problems.length === 0) return;
    assert.ok(
      scheduler.now < deadline,
      `[${failing}] fail without faults, and the problems are [${problems}]`,
    );
  }
}

async function checkOutage(api: Api): Promise<void> {
  const { world } = api;
  const faults = injectFaults(api);
  const running = world.agents.filter((agent) => agent.running !== undefined);
  const failing = await listLastingFailures(world, running);
  countOutage(failing.length);
  const statuses = await Promise.all(running.map(describeStatus));
  const unaware = running.flatMap(({ name }, at) => (statuses[at] === "" ? name : []));
  assert.ok(
    failing.length === 0 || unaware.length === 0,
    `${failing} have failed for a minute, but the status is OK on ${unaware}`,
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

async function listLastingFailures(
  { scheduler }: World,
  agents: readonly WorldAgent[],
): Promise<readonly string[]> {
  let lasting: readonly string[] | undefined;
  for (let elapsedMs = 0; elapsedMs < OUTAGE_MS; elapsedMs += REQUEST_INTERVAL_MS) {
    const [failing] = await Promise.all([
      listFailures(agents),
      scheduler.sleep(REQUEST_INTERVAL_MS),
    ]);
    lasting = failing.filter((request) => lasting?.includes(request) ?? true);
  }
  return lasting ?? [];
}
