import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findNoCarrierAddresses } from "../../../../src/daemon/config/local-host.ts";
import { load, loadServerConfig, ONE_INTERFACE } from "./support.ts";

/**
 * Kernel tables from a machine whose `docker0` bridge has no attached devices. The bridge's
 * addresses are 172.17.0.1/16, fd00::1/64 and 10.9.9.9/32.
 */
const TABLES = {
  routes: `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t0103010A\t0003\t0\t0\t0\t00000000\t0\t0\t0
eth0\t0003010A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
`,
  trie: `Local:
     |-- 10.1.3.7
        /32 host LOCAL
     |-- 10.9.9.9
        /32 host LOCAL
        |-- 127.0.0.1
           /32 host LOCAL
        |-- 172.17.0.0
           /16 link UNICAST
        |-- 172.17.0.1
           /32 host LOCAL
`,
  ipv6: `00000000000000000000000000000001 01 80 10 80       lo
fd000000000000000000000000000001 03 40 00 80  docker0
`,
};

describe("interfaces without a carrier", () => {
  const noCarrier = [
    { name: "docker0", address: "10.9.9.9", family: 4 as const, prefixLength: 32 },
    { name: "docker0", address: "172.17.0.1", family: 4 as const, prefixLength: 16 },
    { name: "docker0", address: "fd00::1", family: 6 as const, prefixLength: 64 },
  ];

  it("reads the addresses of an interface without a carrier from the kernel's tables", () => {
    assert.deepEqual(
      findNoCarrierAddresses(TABLES, ["docker0"], ["127.0.0.1", "10.1.3.7"]),
      noCarrier,
    );
  });

  it("resolves an interface without a carrier in templates, but does not advertise its address", async () => {
    const interfaces = [
      ...ONE_INTERFACE,
      ...noCarrier.map((one) => ({
        ...one,
        loopback: false,
        defaultRoute: false,
        noCarrier: true,
      })),
    ];
    const config = await loadServerConfig(
      { client_addr: '127.0.0.1 {{ GetInterfaceIP "docker0" }}' },
      interfaces,
    );

    assert.deepEqual(config.clientAddrs, ["127.0.0.1", "172.17.0.1"]);
    assert.equal(config.advertiseAddr, "10.1.2.3");
  });
});

describe("a template that yields no address", () => {
  it("logs a warning even if other templates yield an address", async () => {
    const config = await loadServerConfig({
      client_addr: '127.0.0.1 {{ GetInterfaceIP "docker0" }}',
      retry_join: ['{{ GetInterfaceIP "eth9" }}'],
    });

    assert.deepEqual(config.clientAddrs, ["127.0.0.1"]);
    for (const warning of [
      'client_addr: {{ GetInterfaceIP "docker0" }} gives no address',
      'retry_join: {{ GetInterfaceIP "eth9" }} gives no address',
    ]) {
      assert.equal(
        config.warnings.filter((each) => each === warning).length,
        1,
        config.warnings.join("\n"),
      );
    }
  });
});

describe("a machine without a network", () => {
  it("advertises its loopback address, with a warning", async () => {
    const config = await load({
      flags: { server: true, "data-dir": "/d" },
      interfaces: ONE_INTERFACE.filter(({ loopback }) => loopback),
    });

    assert.equal(config.advertiseAddr, "127.0.0.1");
    assert.match(config.warnings.join("\n"), /Only the loopback interface has an address/);
  });
});
