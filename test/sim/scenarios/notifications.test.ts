import assert from "node:assert/strict";
import { it } from "node:test";
import type { Api } from "../world/api.ts";
import type { World } from "../world/interfaces.ts";
import type { AgentWorld } from "../world/world.ts";
import { expectWithin, runScenario } from "./scenario.ts";
import { HEARTBEAT_URL, Webhook } from "./webhook.ts";

const DELAY_MS = 1_000;
const WITHIN_MS = 60_000;
const CHECK = "node/db/check-failing";
const NO_LEADER = "cluster/no-leader";
const STALLED = "cluster/commits-stalled";

/** Runs a script with a receiver. `archive` is a snapshot from before the receiver existed. */
function runWithWebhook(
  script: (parts: { world: AgentWorld; api: Api; web: Webhook; archive: Buffer }) => Promise<void>,
): Promise<void> {
  const web = new Webhook();
  const settings = () => ({ performance: { raft_multiplier: 1 } });
  return runScenario({ seed: 1, settings, extendPlatform: () => ({ web }) }, async (world, api) => {
    const { body: archive } = await api.send("GET", "snapshot");
    await api.put("notify/receiver/ops", {
      Type: "webhook",
      URL: "http://hook/",
      Delay: `${DELAY_MS}ms`,
    });
    await script({ world, api, web, archive });
  });
}

function setCheck(api: Api, Status: string): Promise<unknown> {
  return api.put("catalog/register", {
    Node: "db",
    Address: "192.0.2.1",
    Check: { Name: "disk", Status, Output: "password hunter2" },
  });
}

/** Kills the leader, and starts it again once it has a successor. */
async function replaceLeader(world: World): Promise<void> {
  const leader = world.leader() ?? assert.fail();
  leader.crash(false);
  await expectWithin(world, WITHIN_MS, () => world.leader() !== undefined);
  leader.start();
  await expectWithin(
    world,
    WITHIN_MS,
    () => leader.server?.state.notifications.findReceiver("ops") !== undefined,
  );
}

it("a new leader repeats only the notification in flight, with the same ID [slow]", () =>
  runWithWebhook(async ({ world, api, web }) => {
    web.state = "mute";
    await setCheck(api, "critical");
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "+");
    web.state = "up";
    await replaceLeader(world);
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "++");
    await world.scheduler.sleep(DELAY_MS);
    await replaceLeader(world);
    await world.scheduler.sleep(3 * DELAY_MS);
    const starts = web.received.filter(({ event }) => event === `+${CHECK}`);
    assert.deepEqual(starts, [starts[0], starts[0]]);
    assert.equal(web.list(NO_LEADER), "");
  }));

it("only a receiver that includes logs gets the output of a check [slow]", () =>
  runWithWebhook(async ({ world, api, web }) => {
    const receiver = { Type: "webhook", URL: "http://hook/logs", Delay: "1s", IncludeLogs: true };
    await api.put("notify/receiver/logs", receiver);
    await setCheck(api, "critical");
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "++");
    assert.match(web.bodies.get(receiver.URL) ?? "", /hunter2/);
    assert.doesNotMatch(web.bodies.get("http://hook/") ?? assert.fail(), /hunter2/);
  }));

it("a restore keeps the receiver, which learns that the problem is gone [slow]", () =>
  runWithWebhook(async ({ world, api, web, archive }) => {
    await setCheck(api, "critical");
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "+");
    await api.put("snapshot", archive);
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "+-");
  }));

it("a new leader delivers a problem that ended while the receiver was down [slow]", () =>
  runWithWebhook(async ({ world, api, web }) => {
    web.state = "down";
    await setCheck(api, "critical");
    await world.scheduler.sleep(3 * DELAY_MS);
    await setCheck(api, "passing");
    await api.expect(
      "health/problems",
      "Problems.*.ID",
      ["receiver/ops/receiver-failing"],
      WITHIN_MS,
    );
    web.state = "up";
    await replaceLeader(world);
    await expectWithin(world, WITHIN_MS, () => web.list(CHECK) === "-");
  }));

it("a survivor reports a lost quorum once, and its end after a restart [slow]", () =>
  runWithWebhook(async ({ world, web }) => {
    await world.scheduler.sleep(DELAY_MS);
    const [first, second, survivor] = world.agents;
    for (const server of [first, second]) server?.crash(true);
    await expectWithin(world, WITHIN_MS, () => web.list(NO_LEADER) === "+");
    await world.scheduler.sleep(5 * DELAY_MS);
    survivor?.crash(false);
    for (const agent of world.agents) agent.start();
    await expectWithin(world, WITHIN_MS, () => web.list(NO_LEADER) === "+-");
    await world.scheduler.sleep(2 * DELAY_MS);
    assert.equal(web.list(NO_LEADER), "+-");
  }));

it("a leader reports that writes do not commit, although its own disk hangs too [slow]", () =>
  runWithWebhook(async ({ world, api, web }) => {
    await api.put("notify/receiver/alive", { Type: "heartbeat", URL: HEARTBEAT_URL, Delay: "1s" });
    await expectWithin(world, WITHIN_MS, () => web.heartbeats > 0);
    for (const { disk } of world.servers) disk.slowMs = WITHIN_MS;
    await api.send("PUT", "kv/a", "1");
    await expectWithin(world, 10_000, () => web.list(STALLED) === "+");
    const { heartbeats } = web;
    await world.scheduler.sleep(10_000);
    assert.equal(web.heartbeats, heartbeats);
    for (const { disk } of world.servers) disk.slowMs = 0;
    await expectWithin(world, WITHIN_MS, () => web.list(STALLED) === "+-");
    await expectWithin(world, WITHIN_MS, () => web.heartbeats > heartbeats);
  }));
