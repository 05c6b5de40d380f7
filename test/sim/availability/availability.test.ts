import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { runScenario } from "../scenarios/scenario.ts";
import type { SimAgent } from "../world/agent.ts";
import type { Api } from "../world/api.ts";
import type { AgentWorld } from "../world/world.ts";
import { Caller, COUNTER_PATH } from "./caller.ts";
import {
  cutFromLeader,
  failDisk,
  MACHINE_FAULTS,
  type MachineFault,
  ramp,
  setPacketDelay,
  setSyncDelay,
} from "./faults.ts";

/** Without `SEEDS`, only every fourth outage of seed 1 runs. That still includes each fault. */
const STRIDE = process.env["SEEDS"] === undefined ? 4 : 1;
const SEEDS = (process.env["SEEDS"] ?? "1").split(",").map(Number);
const onLine =
  process.env["TRACE"] === "1"
    ? (line: string): void => void process.stderr.write(`${line}\n`)
    : undefined;
/** How long the callers continue after the repair, when a returning machine can still do harm. */
const AFTER_MS = 10_000;

/** A client has a caller, and a bystander is a client agent without one. */
type Role = "leader" | "follower" | "client" | "bystander";

interface Outage {
  readonly title: string;
  readonly servers: number;
  readonly faults: readonly (readonly [Role, MachineFault])[];
}

/** Lists each fault for each role. With five servers, the seed chooses a follower's fault too. */
function listOutages(seed: number): readonly Outage[] {
  const faults = Object.entries(MACHINE_FAULTS);
  const createSingle = (role: Role, name: string, fault: MachineFault): Outage => ({
    title: `a ${role} ${name}`,
    servers: 3,
    faults: [[role, fault]],
  });
  const singles = (["leader", "follower", "bystander"] as const).flatMap((role) =>
    faults.map(([name, fault]) => createSingle(role, name, fault)),
  );
  const cuts = (["follower", "client"] as const).map((role) =>
    createSingle(role, "cannot reach the leader", cutFromLeader),
  );
  const pairs = faults.map(([name, fault], at): Outage => {
    const [otherName, other] = faults[(at + seed) % faults.length] ?? assert.fail();
    const title = `of five servers, the leader ${name} and another ${otherName}`;
    return {
      title,
      servers: 5,
      faults: [
        ["leader", fault],
        ["follower", other],
      ],
    };
  });
  return [...singles, ...cuts, ...pairs];
}

function assignRoles(world: AgentWorld, { random }: Api): Record<Role, SimAgent> {
  const leader = world.leader() ?? assert.fail("there is no leader");
  return {
    leader,
    follower: random.pick(world.servers.filter((server) => server !== leader)),
    client: world.getAgent(world.plan.servers),
    bystander: world.getAgent(world.agents.length - 1),
  };
}

/** Formats the slow seconds of each kind of request, for the caller that had the most. */
function formatSlowSeconds(callers: readonly Caller[]): string {
  const worst = new Map<string, number>();
  for (const [kind, ms] of callers.flatMap(({ slowMs }) => [...slowMs]))
    worst.set(kind, Math.max(ms, worst.get(kind) ?? 0));
  return [...worst]
    .map(([kind, ms]) => `${kind} ${(ms / 1_000).toFixed(1)}`)
    .sort()
    .join(", ");
}

async function checkOutage(
  t: TestContext,
  world: AgentWorld,
  api: Api,
  outage: Outage,
): Promise<void> {
  const { scheduler } = world;
  const roles = assignRoles(world, api);
  const exposed = [roles.leader, roles.follower, roles.bystander];
  // These are one server and two clients.
  const healthy = world.agents.filter((agent) => !exposed.includes(agent)).slice(-3);
  const callers = healthy.map((agent) => new Caller(world, agent));
  await api.put(COUNTER_PATH, "0");
  for (const caller of callers) await caller.setUp();
  await scheduler.sleep(1_000);

  const [load, watches] = [new AbortController(), new AbortController()];
  const running = callers.map((caller) => caller.run(load.signal));
  const watching = callers.map((caller, at) =>
    caller.watch(callers.at(at - 1) ?? caller, watches.signal),
  );
  // The fault starts a few milliseconds after a round of requests, so that some are in flight.
  await scheduler.sleep(2_000 + api.random.between(0, 10));
  const startedMs = Math.round(scheduler.now);
  await Promise.all(outage.faults.map(([role, inject]) => inject(world, roles[role], api.random)));
  await scheduler.sleep(AFTER_MS);
  watches.abort();
  await Promise.all(watching);
  load.abort();
  await Promise.all(running);

  t.diagnostic(`slow seconds: ${formatSlowSeconds(callers)}`);
  const failures = callers.flatMap((caller) => caller.failures);
  const victims = outage.faults.map(([role]) => roles[role].name);
  const summary = `${failures.length} requests failed after the fault of ${victims} at ${startedMs} ms`;
  assert.ok(failures.length === 0, [summary, ...failures.slice(0, 5)].join("\n"));
  const increments = callers.reduce((sum, caller) => sum + caller.increments, 0);
  const counter = await roles.client.http("GET", `/v1/${COUNTER_PATH}?raw&consistent`);
  assert.ok(increments > 0);
  assert.equal(Number(counter.text), increments);
}

describe("no request on a healthy machine fails [slow]", () => {
  for (const seed of SEEDS)
    for (const outage of listOutages(seed).filter((_, at) => at % STRIDE === 0))
      it(`when ${outage.title} (seed ${seed})`, (t) =>
        runScenario(
          { seed, servers: outage.servers, clients: 3, usesDefaults: true, onLine },
          (world, api) => checkOutage(t, world, api, outage),
        ));
});

describe("leadership moves, and no request fails [slow]", () => {
  const faults = {
    "packets are 0.7 s late after 2 s": ramp(setPacketDelay, 700, 2_000),
    "packets are 5 s late after 2 s": ramp(setPacketDelay, 5_000, 2_000),
    "packets are 5 s late after 5 s": ramp(setPacketDelay, 5_000, 5_000),
    "packets are 3.5 s late after 10 s": ramp(setPacketDelay, 3_500, 10_000),
    "syncs take 5 s after 5 s": ramp(setSyncDelay, 5_000, 5_000),
    "disk fails": failDisk,
  };
  for (const [title, fault] of Object.entries(faults))
    it(`when the leader's ${title}`, (t) =>
      runScenario(
        { seed: 1, servers: 3, clients: 3, usesDefaults: true, onLine },
        async (world, api) => {
          const leader = world.leader();
          await checkOutage(t, world, api, { title, servers: 3, faults: [["leader", fault]] });
          assert.notEqual(world.leader()?.name, leader?.name);
        },
      ));
});
