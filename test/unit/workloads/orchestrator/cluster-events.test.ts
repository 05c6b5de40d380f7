import assert from "node:assert/strict";
import { it } from "node:test";
import { diffClusterEvents } from "../../../../src/workloads/orchestrator/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

it("emits one down event when a node leaves, and no event when only its status message changes", async () => {
  await using swarm = new FakeSwarm();
  swarm.addNode("n1");
  const events: unknown[] = [];
  const status = (state: "ready" | "disconnected" | "down", message: string): void => {
    const before = swarm.view;
    const row = before.nodes.get("n1");
    assert.ok(row !== undefined);
    swarm.write([
      {
        table: "nodes",
        seen: undefined,
        put: { ...omitStoreMetadata(row), status: { state, message, address: "" } },
      },
    ]);
    events.push(
      ...diffClusterEvents(before, swarm.view).map(({ action, attributes }) => ({
        action,
        ...attributes,
      })),
    );
  };
  status("ready", "");
  status("ready", "another word");
  status("disconnected", "leaves");
  status("down", "has left");
  assert.deepEqual(events, [
    { action: "update", name: "n1", "state.new": "ready", "state.old": "unknown" },
    { action: "update", name: "n1", "state.new": "down", "state.old": "ready" },
  ]);
  const before = swarm.view;
  swarm.setNode("n1", { Labels: { rack: "1" } });
  assert.deepEqual(
    diffClusterEvents(before, swarm.view).map(({ attributes }) => attributes),
    [{ name: "n1" }],
  );
});
