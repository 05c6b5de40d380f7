import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  getEffectivePort,
  getNodeAddresses,
  getPreferredAddress,
  getServiceAddresses,
} from "../../../src/model/index.ts";

/**
 * Results recorded from Consul 1.8.7 for a remote node or service with address `lan` and port 80.
 * Each case has a set of tagged addresses and the address and port that Consul returned.
 */
const WAN_CASES: readonly (readonly [
  tags: Readonly<Record<string, readonly [address: string, port: number]>>,
  address: string,
  port: number,
])[] = [
  [{}, "lan", 80],
  [{ lan: ["lan", 80], wan: ["wan", 8080] }, "wan", 8080],
  [{ wan: ["wan", 0] }, "wan", 80],
  [{ wan: ["", 9] }, "", 9],
  [{ wan_ipv4: ["wan4", 8], wan_ipv6: ["wan6", 9] }, "wan6", 80],
  [{ wan_ipv4: ["wan4", 8] }, "wan4", 80],
  [{ wan: ["wan", 8], wan_ipv4: ["wan4", 9] }, "wan4", 8],
  [{ wan: ["wan", 6], lan_ipv4: ["lan4", 5] }, "lan4", 6],
  [{ wan: ["wan", 6], lan_ipv6: ["lan6", 5] }, "lan6", 6],
  [{ lan_ipv4: ["lan4", 5], wan_ipv4: ["", 6] }, "lan", 80],
];

describe("WAN address translation (translate_wan_addrs)", () => {
  for (const [tags, address, port] of WAN_CASES) {
    it(`returns ${JSON.stringify(address)} and port ${port} for tags ${JSON.stringify(tags)}`, () => {
      const entries = Object.entries(tags);
      const node = {
        address: "lan",
        taggedAddresses: Object.fromEntries(entries.map(([tag, [at]]) => [tag, at])),
      };
      const service = {
        address: "lan",
        port: 80,
        taggedAddresses: Object.fromEntries(
          entries.map(([tag, [at, on]]) => [tag, { address: at, port: on }]),
        ),
      };
      assert.equal(getPreferredAddress(getNodeAddresses(node, true)), address);
      assert.equal(getPreferredAddress(getServiceAddresses(service, true)), address);
      assert.equal(getEffectivePort(service, true), port);
      assert.equal(getServiceAddresses(service, false).usual, "lan");
      assert.equal(getEffectivePort(service, false), 80);
    });
  }

  it("uses LAN addresses locally, and the default address if there are no tags", () => {
    const taggedAddresses = { lan_ipv4: "lan4", wan_ipv4: "wan4", wan: "wan" };
    assert.deepEqual(getNodeAddresses({ address: "lan", taggedAddresses }, false), {
      usual: "lan",
      v4: "lan4",
      v6: "",
    });
    assert.deepEqual(getNodeAddresses({ address: "lan", taggedAddresses: undefined }, true), {
      usual: "lan",
      v4: "",
      v6: "",
    });
  });
});
