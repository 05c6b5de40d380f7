import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NetworkRow, NodeNetworks } from "../../../../../../src/model/workload/index.ts";
import {
  buildForwardingTables,
  type ForwardingTable,
  planForwardingChanges,
} from "../../../../../../src/workloads/agent/network/overlay/forwarding-table.ts";
import { deriveMacAddress } from "../../../../../../src/workloads/agent/network/overlay/names.ts";

const NODES = {
  a: { address: "192.0.2.1", tunnelKey: "" },
  b: { address: "192.0.2.2", tunnelKey: "" },
};

/** Builds a cluster update for one network from the task addresses of each node. */
function buildNodeNetworks(members: Readonly<Record<string, readonly string[]>>): NodeNetworks {
  return {
    attachable: [],
    dataPathPort: 4789,
    nodes: NODES,
    networks: [{ network: { id: "net" } as NetworkRow, members }],
  };
}

const on = (node: string, ...addresses: readonly string[]): ForwardingTable =>
  new Map(addresses.map((address) => [address, { mac: deriveMacAddress(address), node }]));

describe("overlay forwarding table", () => {
  it("maps every remote task to the address of its node", () => {
    const reach = buildForwardingTables(
      buildNodeNetworks({
        a: ["10.0.0.2"],
        b: ["10.0.0.3", "10.0.0.4 fd00::4"],
        gone: ["10.0.0.9"],
      }),
      "a",
    ).get("net");
    assert.deepEqual(
      reach,
      new Map([
        ["10.0.0.3", { mac: "02:42:0a:00:00:03", node: "192.0.2.2" }],
        ["10.0.0.4", { mac: "02:42:0a:00:00:04", node: "192.0.2.2" }],
        ["fd00::4", { mac: "02:42:0a:00:00:04", node: "192.0.2.2" }],
      ]),
    );
  });

  it("derives a MAC address from an IPv4 or IPv6 address", () => {
    const table = {
      "10.1.255.7": "02:42:0a:01:ff:07",
      "fd00::4": "02:42:00:00:00:04",
      "fd00::12:3456": "02:42:00:12:34:56",
      "1:2:3:4:5:6:7:8": "02:42:00:07:00:08",
    };
    assert.deepEqual(
      Object.fromEntries(Object.keys(table).map((address) => [address, deriveMacAddress(address)])),
      table,
    );
  });

  it("plans the minimal changes between two tables", () => {
    const before = new Map([
      ...on("192.0.2.2", "10.0.0.3", "10.0.0.4"),
      ...on("192.0.2.3", "10.0.0.5"),
    ]);
    const after = new Map([
      ...on("192.0.2.2", "10.0.0.3"),
      ...on("192.0.2.2", "10.0.0.5"),
      ...on("192.0.2.3", "10.0.0.6"),
    ]);
    assert.deepEqual(planForwardingChanges(7, before, before), { ip: [], bridge: [] });
    assert.deepEqual(planForwardingChanges(7, before, after), {
      ip: [
        "neigh replace 10.0.0.6 lladdr 02:42:0a:00:00:06 dev kvx7 nud permanent",
        "neigh del 10.0.0.4 dev kvx7",
      ],
      bridge: [
        "fdb replace 02:42:0a:00:00:05 dev kvx7 dst 192.0.2.2 self permanent",
        "fdb replace 02:42:0a:00:00:06 dev kvx7 dst 192.0.2.3 self permanent",
        "fdb del 02:42:0a:00:00:04 dev kvx7 self",
      ],
    });
  });
});
