import assert from "node:assert/strict";
import { it } from "node:test";
import { networkDriver } from "../../../../../src/agent/network/overlay/plugin/network-driver.ts";

it("a container on a network of several subnets gets routes to those that it is not in itself", async () => {
  const subnets = ["10.4.0.0/29", "10.4.1.0/29", "fd00:4::/64"];
  const nothing = (): Promise<void> => Promise.resolve();
  const calls = networkDriver({ created: nothing, deleted: nothing, leaves: nothing, joins: () => Promise.resolve({ device: "kvc1", subnets }) });
  const routesOf = async (EndpointID: string, Address: string, AddressIPv6 = ""): Promise<unknown> => {
    await calls["NetworkDriver.CreateEndpoint"]?.({ NetworkID: "n", EndpointID, Interface: { Address, AddressIPv6, MacAddress: "" } });
    const { StaticRoutes } = (await calls["NetworkDriver.Join"]?.({ NetworkID: "n", EndpointID })) ?? {};
    return (StaticRoutes as readonly { readonly Destination: string }[]).map(({ Destination }) => Destination);
  };
  assert.deepEqual(await routesOf("a", "10.4.0.3/29"), ["10.4.1.0/29", "fd00:4::/64"]);
  assert.deepEqual(await routesOf("b", "10.4.1.3/29", "fd00:4::3/64"), ["10.4.0.0/29"]);
});
