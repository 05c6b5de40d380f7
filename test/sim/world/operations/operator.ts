import assert from "node:assert/strict";
import { type Api, defineScenario } from "../api.ts";

const WITHIN_MS = 30_000;

/** Compares the operator's views with the servers that run, and changes the cluster's settings. */
export const operatorFeature = defineScenario(
  { name: "operator", share: 0.2 },
  checkViews,
  checkAutopilot,
  rotateGossipKey,
);

async function checkViews(api: Api): Promise<void> {
  const servers = api.world.agents.filter(({ server }) => server !== undefined);
  await api.expect("status/leader", "", api.world.leader()?.server?.rpcAddress);
  await api.expect("status/peers", "length", servers.length, WITHIN_MS);
  await api.expect(
    "operator/autopilot/health",
    "FailureTolerance",
    Math.floor((servers.length - 1) / 2),
    WITHIN_MS,
  );
  await api.expect("operator/usage", "Usage.dc1.Nodes", await api.get("catalog/nodes", "length"));
  for (const path of ["raft/configuration", "autopilot/state", "kvorum/raft"]) {
    const text = JSON.stringify(await api.get(`operator/${path}`));
    for (const { id, name } of servers) assert.ok(text.includes(id), `${path} lacks ${name}`);
  }
}

async function checkAutopilot(api: Api): Promise<void> {
  const path = "operator/autopilot/configuration";
  const current = (await api.get(path)) as { ModifyIndex: number };
  const update = (MaxTrailingLogs: number): Promise<unknown> =>
    api.put(`${path}?cas=${current.ModifyIndex}`, { ...current, MaxTrailingLogs });
  assert.deepEqual([await update(300), await update(400)], [true, false]);
  await api.expect(path, "MaxTrailingLogs", 300);
}

/** Only a swarm encrypts its gossip. Each step is repeated if gossip misses a member. */
async function rotateGossipKey(api: Api): Promise<void> {
  const { world, random } = api;
  if (!world.plan.swarm) return;
  const previous = world.leader()?.running?.pools?.lan.primaryKey;
  const next = Buffer.from(random.bytes(32)).toString("base64");
  for (const [method, Key] of Object.entries({ POST: next, PUT: next, DELETE: previous })) {
    const send = async (): Promise<boolean> =>
      (await api.send(method, "operator/keyring", { Key })).status === 200;
    assert.ok(await world.until(send, 4 * WITHIN_MS), `${method} of a gossip key keeps failing`);
  }
  for (const { running } of world.agents) assert.equal(running?.pools?.lan.primaryKey, next);
}
