import assert from "node:assert/strict";
import { it } from "node:test";
import type { NodeNetworks } from "../../../../../../src/model/workload/index.ts";
import { buildForwardingTables } from "../../../../../../src/workloads/agent/network/overlay/forwarding-table.ts";
import { LingeringAddressTracker } from "../../../../../../src/workloads/agent/network/overlay/lingering-addresses.ts";

it("forwards to a released address until it expires or is reused", () => {
  const tracker = new LingeringAddressTracker();
  const nodes = { a: { address: "A" }, b: { address: "B" } };
  const update = (members: Record<string, string[]>, now: number) => {
    const latest = {
      nodes,
      networks: [{ network: { id: "n" }, members }],
    } as unknown as NodeNetworks;
    const table = tracker.extend(buildForwardingTables(latest, "own"), latest, "own", now).get("n");
    return [...(table ?? [])].map(([address, { node }]) => `${address} ${node}`);
  };
  update({ a: ["10.0.0.1", "10.0.0.2", "10.0.0.3"] }, 0);
  const reused = { own: ["10.0.0.1"], b: ["10.0.0.2"] };
  assert.deepEqual(update(reused, 1), ["10.0.0.2 B", "10.0.0.3 A"]);
  assert.deepEqual(update(reused, 60_000), ["10.0.0.2 B"]);
});
