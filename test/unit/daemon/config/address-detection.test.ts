import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { loadConfig, type NetInterface } from "../../../../src/daemon/config/index.ts";
import { HOST_LINK_PREFIX } from "../../../../src/workloads/agent/network/overlay/names.ts";
import { createMemoryFiles, ONE_INTERFACE } from "./support.ts";

function device(name: string, address: string): NetInterface {
  return { name, address, family: 4, prefixLength: 16, loopback: false, defaultRoute: false };
}

async function detect(interfaces: readonly NetInterface[], last?: string): Promise<string> {
  const host = {
    hostName: () => "host1",
    interfaces: () => interfaces,
    lastAddress: (dataDir: string) => (dataDir === "/d" ? last : undefined),
  };
  return (
    await loadConfig({ flags: new Map([["data-dir", "/d"]]), files: createMemoryFiles({}), host })
  ).advertiseAddr;
}

describe("detection of the advertise address", () => {
  const withVpn = [...ONE_INTERFACE, device("wg0", "10.9.0.1")];

  it("ignores the bridges of container engines", async () => {
    for (const name of [
      "docker0",
      "docker_gwbridge",
      "br-0123456789ab",
      "podman0",
      "cni-podman1",
      `${HOST_LINK_PREFIX}4097`,
      "cni0",
    ]) {
      assert.equal(await detect([device(name, "172.17.0.1"), ...ONE_INTERFACE]), "10.1.2.3", name);
    }
  });

  it("uses a container bridge if there is no other private address", async () => {
    assert.equal(await detect([device("docker0", "172.17.0.1")]), "172.17.0.1");
  });

  it("does not ignore a bridge with a custom name such as br-lan", async () => {
    await assert.rejects(
      detect([...ONE_INTERFACE, device("br-lan", "192.168.1.1")]),
      /Multiple private IPv4 addresses/,
    );
  });

  it("reuses the address from the previous run if the host still has that address", async () => {
    assert.equal(await detect(withVpn, "10.1.2.3"), "10.1.2.3");
    assert.equal(await detect(ONE_INTERFACE, "10.7.7.7"), "10.1.2.3");
    await assert.rejects(detect(withVpn, "10.7.7.7"), /Multiple private IPv4 addresses/);
  });
});
