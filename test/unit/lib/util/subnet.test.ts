import assert from "node:assert/strict";
import { BlockList, isIP } from "node:net";
import { describe, it } from "node:test";
import {
  containsAddress,
  matchesAnySubnet,
  parseCidr,
  parseCidrs,
} from "../../../../src/lib/util/net/subnet.ts";

const CIDRS = [
  "0.0.0.0/0",
  "10.1.2.3/8",
  "10.0.0.1/32",
  "::/0",
  "::1/128",
  "fe80::/10",
  "::ffff:0:0/96",
  "::ffff:10.0.0.0/104",
];
const ADDRESSES = [
  "10.0.0.1",
  "10.255.255.255",
  "11.0.0.0",
  "::1",
  "::2",
  "FE80::1",
  "fe80::1%eth0",
  "::ffff:10.0.0.1",
  "::ffff:b00:1",
  "::10.0.0.1",
];

function getFamily(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

describe("subnets", () => {
  it("matches the same addresses as Node's BlockList", () => {
    for (const cidr of CIDRS) {
      const [network = "", bits] = cidr.split("/");
      const list = new BlockList();
      list.addSubnet(network, Number(bits), getFamily(network));
      for (const address of ADDRESSES) {
        const expected = list.check(address, getFamily(address));
        const isSameFamily = getFamily(address) === getFamily(network);
        assert.equal(
          matchesAnySubnet(parseCidrs([cidr]), address),
          expected,
          `${address} in ${cidr}`,
        );
        assert.equal(
          containsAddress(parseCidr(cidr), address),
          expected && isSameFamily,
          `${address} in ${cidr}`,
        );
      }
    }
  });

  it("rejects malformed CIDRs", () => {
    for (const text of [
      "",
      "10.0.0.0",
      "10.0.0.0/",
      "10.0.0.0/33",
      "::/129",
      " 10.0.0.0/8",
      "010.0.0.0/8",
      "10.0.0.01/8",
      "10.0.0.0/8/8",
      "[::]/0",
    ])
      assert.equal(parseCidr(text), undefined, text);
  });

  it("does not match text that is not an IP address", () => {
    for (const text of ["", "localhost", "10.0.0.0/8", " 10.0.0.1", "010.0.0.1", "10.0.0.1%eth0"])
      assert.equal(matchesAnySubnet(parseCidrs(CIDRS), text), false, text);
  });
});
