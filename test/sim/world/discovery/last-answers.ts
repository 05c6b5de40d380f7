import assert from "node:assert/strict";
import { findDisagreement } from "../agreement.ts";
import { type Api, defineScenario, select } from "../api.ts";
import type { Feature, WorldAgent } from "../interfaces.ts";

export const OUTAGES = ["stopped", "frozen", "unreachable"] as const;
const OUTAGE_MS = 40_000;
const RESOLVER_TIMEOUT_MS = 2_000;
const RECOVERY_MS = 180_000;
const EXTERNAL_ADDRESS = "10.9.9.9";

export const lastAnswersFeature: Feature = defineScenario(
  { name: "last-answers", share: 0.2, excludes: ["workloads"] },
  (api) => checkDnsThroughOutage(api, api.random.pick(OUTAGES)),
);

/** Checks that a client answers in time without servers, and omits exactly the dead nodes. */
export async function checkDnsThroughOutage(
  api: Api,
  outage: (typeof OUTAGES)[number],
): Promise<void> {
  const { world } = api;
  const { scheduler, agents } = world;
  const servers = agents.slice(0, world.plan.servers);
  const client = api.random.pick(agents.slice(world.plan.servers));
  const server = api.random.pick(servers);
  const Service = { Service: "lasting" };
  await api.put("catalog/register", { Node: "lasting", Address: EXTERNAL_ADDRESS, Service });
  await server.http("PUT", "/v1/agent/service/register", { body: { Name: "lasting" } });
  const both = [EXTERNAL_ADDRESS, server.host].sort().join();
  assert.ok(await world.until(async () => (await resolve(client)) === both, RECOVERY_MS));

  const partition = outage === "unreachable" ? world.partition(servers, agents) : undefined;
  for (const each of servers) {
    if (outage === "stopped") each.stop(false);
    if (outage === "frozen") world.pause(each, OUTAGE_MS);
  }
  const isDead = (): boolean => client.running?.pools?.lan.member(server.name)?.status !== "alive";
  for (const endMs = scheduler.now + OUTAGE_MS - 3_000; scheduler.now < endMs; ) {
    await scheduler.sleep(api.random.int(1_000));
    const startMs = scheduler.now;
    // A server that is slow to stop still serves stale reads, from a catalog that it cannot update.
    const hasServer = outage === "stopped" && servers.some(({ run }) => run !== undefined);
    const wasDead = isDead() && !hasServer;
    const answer = await resolve(client);
    assert.ok(scheduler.now - startMs < RESOLVER_TIMEOUT_MS, `DNS is late, with servers ${outage}`);
    // A leader that stops last can still mark the server as failed.
    const mayBeOmitted = isDead() || outage === "stopped";
    const isRight = answer === EXTERNAL_ADDRESS ? mayBeOmitted : answer === both && !wasDead;
    assert.ok(isRight, `DNS answers [${answer}], with servers ${outage}`);
  }

  partition?.[Symbol.dispose]();
  for (const each of servers) each.start();
  // Old suspicions and elections can still disturb a cluster that has just agreed.
  await scheduler.sleep(OUTAGE_MS);
  assert.ok(await world.until(() => findDisagreement(world) === undefined, RECOVERY_MS));
  await api.put("catalog/deregister", { Node: "lasting" });
  assert.ok(await world.until(async () => (await resolve(client)) === server.host, 5_000));
}

async function resolve(agent: WorldAgent): Promise<string | undefined> {
  const addresses = select(await agent.dns("lasting.service.consul", "A"), "answers.*.data");
  return Array.isArray(addresses) ? addresses.sort().join() : undefined;
}
