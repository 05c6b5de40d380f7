import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  chooseListenAddress,
  followAgentAddress,
  resolveManagerAddresses,
} from "../../../../src/workloads/daemon/addresses.ts";

describe("resolveManagerAddresses", () => {
  it("listens on the advertised address's IP family by default", () => {
    const defaults = { listen: "0.0.0.0:2377", advertise: "", own: "10.0.0.1", interfaces: [] };
    assert.deepEqual(resolveManagerAddresses(defaults), {
      listen: "0.0.0.0:2377",
      advertise: "10.0.0.1:2377",
      agentAddress: "10.0.0.1",
    });
    assert.deepEqual(resolveManagerAddresses({ ...defaults, own: "fd00::1" }), {
      listen: "[::]:2377",
      advertise: "[fd00::1]:2377",
      agentAddress: "fd00::1",
    });
    assert.deepEqual(resolveManagerAddresses({ ...defaults, advertise: "fd00::2" }), {
      listen: "[::]:2377",
      advertise: "[fd00::2]:2377",
      agentAddress: "10.0.0.1",
    });
    assert.equal(
      resolveManagerAddresses({ ...defaults, listen: "10.0.0.1", own: "fd00::1" }).listen,
      "10.0.0.1:2377",
    );
  });
});

describe("the stored addresses of a manager that has moved to 10.0.0.55", () => {
  const interfaces = ["10.0.0.55", "192.168.0.5"].map((address) => ({
    name: address,
    address,
    family: 4 as const,
    prefixLength: 24,
    loopback: false,
    defaultRoute: false,
  }));
  const follow = (listen: string, advertise: string, agentAddress?: string) => {
    const stored = { listen, advertise, ...(agentAddress && { agentAddress }) };
    const found = followAgentAddress(stored, { own: "10.0.0.55", interfaces });
    return `${found.listen} ${found.advertise}`;
  };

  it("follow the agent, and keep their ports", () => {
    assert.equal(
      follow("0.0.0.0:2377", "10.0.0.5:2377", "10.0.0.5"),
      "0.0.0.0:2377 10.0.0.55:2377",
    );
    assert.equal(follow("10.0.0.5:1", "10.0.0.5:2", "10.0.0.5"), "10.0.0.55:1 10.0.0.55:2");
  });

  it("keep a host that the operator has chosen", () => {
    assert.equal(follow("10.0.0.5:1", "203.0.113.1:1", "10.0.0.5"), "10.0.0.55:1 203.0.113.1:1");
  });

  it("stay if an earlier release stored them, because a NAT address looks like an old one", () => {
    assert.equal(follow("0.0.0.0:1", "203.0.113.1:1"), "0.0.0.0:1 203.0.113.1:1");
    assert.equal(follow("0.0.0.0:1", "192.168.0.5:1"), "0.0.0.0:1 192.168.0.5:1");
  });
});

describe("the join listener of an agent with the addresses 10.0.0.1 and 192.168.0.1", () => {
  const interfaces = ["10.0.0.1", "192.168.0.1"].map((address) => ({
    ...{ name: address, address, family: 4 as const },
    ...{ prefixLength: 24, loopback: false, defaultRoute: false },
  }));
  const cases = [
    ["bind_addr by default", "10.0.0.1", "0.0.0.0:2377", "10.0.0.1", "10.0.0.1:2377"],
    ["bind_addr behind NAT", "10.0.0.1", "0.0.0.0:1", "203.0.113.1", "10.0.0.1:1"],
    ["an IPv6 bind_addr", "fd00::1", "[::]:2377", "[fd00::1]", "[fd00::1]:2377"],
    ["another address that it advertises", "10.0.0.1", "0.0.0.0:1", "192.168.0.1", "192.168.0.1:1"],
    ["an explicit address", "10.0.0.1", "192.168.0.1:1", "10.0.0.1", "192.168.0.1:1"],
    ["all addresses without bind_addr", "0.0.0.0", "0.0.0.0:1", "10.0.0.1", "0.0.0.0:1"],
  ] as const;
  for (const [name, bindAddr, listen, advertised, expected] of cases)
    it(`binds ${name}`, () => {
      const addresses = { listen, advertise: `${advertised}:2377` };
      assert.equal(chooseListenAddress(addresses, bindAddr, interfaces), expected);
    });
});
