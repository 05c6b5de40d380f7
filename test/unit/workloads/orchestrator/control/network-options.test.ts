import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm } from "./support.ts";

const MTU = "com.docker.network.driver.mtu";
const VXLAN = "com.docker.network.driver.overlay.vxlanid_list";
const subnet = (Subnet: string, more: object = {}): object => ({
  IPAM: { Config: [{ Subnet, ...more }] },
});

/** Accepted network creation requests, each with a pattern for the expected warning. */
const ACCEPTED: readonly (readonly [object, RegExp])[] = [
  [
    {
      Options: { encrypted: "", [MTU]: "1200", [VXLAN]: "5000" },
      Internal: true,
      Attachable: true,
    },
    /^$/,
  ],
  [
    {
      Options: { [MTU]: "0" },
      ...subnet("10.50.0.0/16", { Gateway: "10.50.0.9", IPRange: "10.50.1.0/24" }),
    },
    /^$/,
  ],
  [{ Options: { [VXLAN]: "5000" } }, /VXLAN id 5000 is used by network n0/],
  [{ Options: { [VXLAN]: "16777216" } }, /not between 1 and 16777215/],
  [{ Options: { [VXLAN]: "5001,5002" } }, /Only the first VXLAN ID/],
  [
    { Options: { "com.docker.network.container_iface_prefix": "net" } },
    /container_iface_prefix" is ignored/,
  ],
  [{ Options: { encryted: "" } }, /"encryted" is ignored/],
  [{ Ingress: true, Options: { encrypted: "" } }, /published ports do not use the ingress network/],
  [{ IPAM: { Options: { a: "b" } } }, /IPAM option "a" is ignored/],
  [
    subnet("10.51.0.0/24", { AuxiliaryAddresses: { router: "10.51.0.7" } }),
    /Auxiliary addresses are ignored/,
  ],
  [{ ConfigFrom: { Network: "conf" } }, /--config-from is ignored/],
  [{ ConfigOnly: true }, /--config-only is ignored/],
  [
    {
      Driver: "macvlan",
      Scope: "swarm",
      Options: { parent: "eth0" },
      ConfigFrom: { Network: "conf" },
    },
    /^$/,
  ],
  [{ Driver: "macvlan", Scope: "swarm", ...subnet("10.52.0.0/24") }, /Subnets are ignored/],
];

describe("network options", () => {
  it("applies each option or warns that it is ignored", async () => {
    await using swarm = new ApiSwarm();
    swarm.addCluster();
    for (const [index, [fields, expected]] of ACCEPTED.entries()) {
      const { Warning } = await swarm.requestOk("POST /networks/create", {
        Name: `n${index}`,
        Driver: "overlay",
        ...fields,
      });
      assert.match(String(Warning), expected, JSON.stringify(fields));
      await swarm.run(100);
    }
  });

  it("rejects an invalid MTU", async () => {
    await using swarm = new ApiSwarm();
    swarm.addCluster();
    const requests = [
      ...["", "big", "-1", "1.5", "100", "70000"].map((mtu) => ({ Options: { [MTU]: mtu } })),
      { Options: { [MTU]: "1200" }, EnableIPv6: true },
    ];
    for (const fields of requests)
      assert.match(
        await swarm.requestError("POST /networks/create", {
          Name: "a",
          Driver: "overlay",
          ...fields,
        }),
        /^400 .*invalid com/,
      );
  });
});

describe("subnets that contain a node's address", () => {
  it("are skipped by automatic allocation, and cause a warning when requested explicitly", async () => {
    await using swarm = new ApiSwarm();
    swarm.addCluster();
    const status = { state: "down", message: "", address: "10.0.1.15" } as const;
    const spec = { Labels: {}, Role: "worker", Availability: "active" } as const;
    swarm.write([
      {
        table: "nodes",
        seen: 0,
        put: { id: "far", spec, agentName: "far", agentId: "far", description: undefined, status },
      },
    ]);
    for (const Name of ["a", "b"])
      await swarm.requestOk("POST /networks/create", { Name, Driver: "overlay" });
    await swarm.run(100);
    const subnets = [...swarm.view.networks.entries()].flatMap(([, { ipam }]) =>
      ipam.Config.map(({ Subnet }) => Subnet),
    );
    assert.deepEqual(subnets.sort(), ["10.0.0.0/24", "10.0.2.0/24"]);
    const { Warning } = await swarm.requestOk("POST /networks/create", {
      Name: "c",
      Driver: "overlay",
      ...subnet("10.0.1.0/24"),
    });
    assert.match(String(Warning), /contains the address 10\.0\.1\.15 of node far/);
  });
});
