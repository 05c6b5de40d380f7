import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { managerAddresses } from "../../../../src/daemon/lifecycle/addresses.ts";

describe("managerAddresses", () => {
  it("listens by default on the version of IP that it advertises", () => {
    const usual = { listen: "0.0.0.0:2377", advertise: "", own: "10.0.0.1", interfaces: [] };
    assert.deepEqual(managerAddresses(usual), { listen: "0.0.0.0:2377", advertise: "10.0.0.1:2377" });
    assert.deepEqual(managerAddresses({ ...usual, own: "fd00::1" }), { listen: "[::]:2377", advertise: "[fd00::1]:2377" });
    assert.deepEqual(managerAddresses({ ...usual, advertise: "fd00::2" }), { listen: "[::]:2377", advertise: "[fd00::2]:2377" });
    assert.equal(managerAddresses({ ...usual, listen: "10.0.0.1", own: "fd00::1" }).listen, "10.0.0.1:2377");
  });
});
