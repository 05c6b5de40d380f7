import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { resolveManagerAddresses } from "../../../../src/daemon/lifecycle/addresses.ts";

describe("resolveManagerAddresses", () => {
  it("listens on the advertised address's IP family by default", () => {
    const defaults = { listen: "0.0.0.0:2377", advertise: "", own: "10.0.0.1", interfaces: [] };
    assert.deepEqual(resolveManagerAddresses(defaults), {
      listen: "0.0.0.0:2377",
      advertise: "10.0.0.1:2377",
    });
    assert.deepEqual(resolveManagerAddresses({ ...defaults, own: "fd00::1" }), {
      listen: "[::]:2377",
      advertise: "[fd00::1]:2377",
    });
    assert.deepEqual(resolveManagerAddresses({ ...defaults, advertise: "fd00::2" }), {
      listen: "[::]:2377",
      advertise: "[fd00::2]:2377",
    });
    assert.equal(
      resolveManagerAddresses({ ...defaults, listen: "10.0.0.1", own: "fd00::1" }).listen,
      "10.0.0.1:2377",
    );
  });
});
