import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  selectNodeAddress,
  selectServiceAddress,
  selectServicePort,
} from "../../../../src/api/dns/addresses.ts";
import { RECORD_TYPE } from "../../../../src/api/dns/codes.ts";
import type { DnsIdentity } from "../../../../src/api/dns/settings.ts";
import type { CatalogNode, ServiceInstance } from "../../../../src/model/index.ts";
import { buildInstances } from "../../../support/dns/servers.ts";

const HERE: DnsIdentity = {
  domain: "consul",
  altDomain: "",
  datacenter: "dc1",
  nodeName: "self",
  translateWanAddrs: false,
};
const TRANSLATING: DnsIdentity = { ...HERE, translateWanAddrs: true };
const [plain] = buildInstances("web", 1);
assert(plain !== undefined);
const NODE: CatalogNode = {
  ...plain.node,
  address: "10.0.0.1",
  taggedAddresses: {
    lan: "10.0.0.1",
    lan_ipv4: "10.0.0.1",
    lan_ipv6: "2001:db8::1",
    wan: "198.18.0.1",
    wan_ipv4: "198.18.0.4",
    wan_ipv6: "2001:db8:1::1",
  },
};
const SERVICE: ServiceInstance = {
  ...plain.service,
  address: "10.0.0.2",
  port: 80,
  taggedAddresses: {
    wan: { address: "198.18.0.2", port: 8080 },
    lan_ipv6: { address: "2001:db8::2", port: 81 },
  },
};

describe("addresses in DNS responses", () => {
  const rows: readonly (readonly [
    type: number,
    datacenter: string,
    place: DnsIdentity,
    node: string,
    service: string,
    port: number,
  ])[] = [
    [RECORD_TYPE.A, "dc1", HERE, "10.0.0.1", "10.0.0.2", 80],
    [RECORD_TYPE.AAAA, "dc1", HERE, "2001:db8::1", "2001:db8::2", 80],
    [RECORD_TYPE.ANY, "dc1", HERE, "2001:db8::1", "2001:db8::2", 80],
    [RECORD_TYPE.A, "dc2", HERE, "10.0.0.1", "10.0.0.2", 80],
    [RECORD_TYPE.A, "dc1", TRANSLATING, "10.0.0.1", "10.0.0.2", 80],
    [RECORD_TYPE.A, "dc2", TRANSLATING, "198.18.0.4", "198.18.0.2", 8080],
    [RECORD_TYPE.AAAA, "dc2", TRANSLATING, "2001:db8:1::1", "2001:db8::2", 8080],
    [RECORD_TYPE.SRV, "dc2", TRANSLATING, "2001:db8:1::1", "2001:db8::2", 8080],
  ];
  for (const [type, datacenter, place, node, service, port] of rows) {
    it(`are ${node} and ${service}:${port} for type ${type} in ${datacenter}${place.translateWanAddrs ? " with translate_wan_addrs" : ""}`, () => {
      assert.equal(selectNodeAddress(NODE, type, datacenter, place), node);
      assert.equal(selectServiceAddress(SERVICE, type, datacenter, place), service);
      assert.equal(selectServicePort(SERVICE, datacenter, place), port);
    });
  }

  it("fall back to the default address when no tagged address exists, and are empty if the service has no address", () => {
    assert.equal(
      selectNodeAddress(
        { ...NODE, taggedAddresses: undefined },
        RECORD_TYPE.AAAA,
        "dc2",
        TRANSLATING,
      ),
      "10.0.0.1",
    );
    assert.equal(
      selectServiceAddress(
        { ...SERVICE, address: "", taggedAddresses: undefined },
        RECORD_TYPE.A,
        "dc1",
        HERE,
      ),
      "",
    );
  });
});
