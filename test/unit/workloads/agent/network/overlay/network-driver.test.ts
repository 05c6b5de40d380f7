import assert from "node:assert/strict";
import { it } from "node:test";
import { createNetworkDriver } from "../../../../../../src/workloads/agent/network/overlay/plugin/network-driver.ts";

it("adds routes to the other subnets when a network has several", async () => {
  const subnets = ["10.4.0.0/29", "10.4.1.0/29", "fd00:4::/64"];
  const noop = (): Promise<void> => Promise.resolve();
  const calls = createNetworkDriver({
    created: noop,
    deleted: noop,
    leaves: noop,
    joins: () => Promise.resolve({ device: "kvc1", subnets }),
  });
  const getRoutes = async (
    EndpointID: string,
    Address: string,
    AddressIPv6 = "",
  ): Promise<unknown> => {
    await calls["NetworkDriver.CreateEndpoint"]?.({
      NetworkID: "n",
      EndpointID,
      Interface: { Address, AddressIPv6, MacAddress: "" },
    });
    const { StaticRoutes } =
      (await calls["NetworkDriver.Join"]?.({ NetworkID: "n", EndpointID })) ?? {};
    return (StaticRoutes as readonly { readonly Destination: string }[]).map(
      ({ Destination }) => Destination,
    );
  };
  assert.deepEqual(await getRoutes("a", "10.4.0.3/29"), ["10.4.1.0/29", "fd00:4::/64"]);
  assert.deepEqual(await getRoutes("b", "10.4.1.3/29", "fd00:4::3/64"), ["10.4.0.0/29"]);
});
