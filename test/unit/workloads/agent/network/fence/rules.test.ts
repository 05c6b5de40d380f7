import assert from "node:assert/strict";
import { it } from "node:test";
import { buildPortRules } from "../../../../../../src/workloads/agent/network/fence/rules.ts";

it("blocks a stale node from a task port that was released or reassigned", () => {
  const ports = ["tcp/40000/web/80", "tcp/40001/web/80", "udp/40002/dns/53"];
  const nodes = [{ id: "n2", address: "192.0.2.2", addresses: [], ports }];
  const held = new Set(["tcp/40000/web/80", "tcp/40001/admin/80"]);
  const { chains } = buildPortRules(nodes, held, 4);
  assert.deepEqual(
    Object.values(chains).flatMap((table) => table.get("KVORUM-FENCE")),
    [
      "-s 192.0.2.2/32 -p tcp -m tcp --dport 40001 -j REDIRECT --to-ports 1",
      "-s 192.0.2.2/32 -p udp -m udp --dport 40002 -j DROP",
    ],
  );
  assert.deepEqual(buildPortRules(nodes, held, 6).hooks, []);
});
