import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type {
  NetworkRow,
  NodeNetworks,
  TaskRoutingInfo,
} from "../../../src/model/workload/index.ts";
import { deriveContainerMac } from "../../../src/workloads/agent/network/overlay/forwarding-table.ts";
import type { OverlayNetworkManager } from "../../../src/workloads/agent/network/overlay/index.ts";
import { openLocalOverlay } from "../../../src/workloads/daemon/node/node-runtime.ts";
import { inNamespace, shell, withShortInterval } from "../../support/in-namespace.ts";
import { until } from "../../support/until.ts";
import {
  buildEndpoint,
  buildTask,
  TestRouter,
} from "../../unit/workloads/agent/network/proxy/test-router.ts";

const VIRTUAL_IP = "10.96.0.5";
const NETWORK = {
  id: "net",
  spec: { Name: "kubernetes", Options: {}, Internal: false },
  ipam: { Config: [{ Subnet: "10.244.0.0/16", Gateway: "10.244.0.1" }] },
  driverOptions: { "com.docker.network.driver.overlay.vxlanid_list": "7" },
} as unknown as NetworkRow;

/**
 * Connects the overlay to a fake cluster. The cluster has one network and allocates an address for
 * the node.
 */
function followFakeCluster(scope: Scope, overlay: OverlayNetworkManager): void {
  let index = 1;
  let networks: NodeNetworks["networks"] = [];
  let wake = (): void => undefined;
  const publish = async (next: NodeNetworks["networks"]): Promise<void> => {
    networks = next;
    index++;
    wake();
  };
  const containers = [{ nodeId: "n1", address: "10.244.0.9/16", isNode: true }];
  const unused = () => Promise.reject(new Error("unused"));
  overlay.follow(scope, {
    nodeId: "n1",
    address: "192.0.2.1",
    networks: async (minIndex, signal) => {
      if (minIndex >= index)
        await new Promise<void>((resolve) => {
          wake = resolve;
          signal.addEventListener("abort", wake);
        });
      const value = { dataPathPort: 4789, nodes: {}, networks, attachable: [] };
      return { value, meta: { index } } as never;
    },
    attach: unused,
    attachNode: () => publish([{ network: { ...NETWORK, containers }, members: {} }]),
    detach: () => publish([]),
    publish: unused,
  });
}

/**
 * Creates a network namespace on the bridge and starts a server in it. The server listens on `port`
 * and responds with the task's name.
 */
function startTask(name: string, address: string, port: number): TaskRoutingInfo {
  shell(`
    ip netns add ${name}; mkdir /run/${name}; printf ${name} > /run/${name}/index.html
    ip -n kvorum link add kvp${name} mtu 1450 master kvb7 up type veth peer name eth0 netns ${name}
    ip -n kvorum link set kvp${name} type bridge_slave hairpin on
    ip -n ${name} link set eth0 address ${deriveContainerMac([address])} up
    ip -n ${name} addr add ${address}/16 dev eth0; ip -n ${name} route add 10.96.0.0/16 dev eth0
    ip netns exec ${name} busybox httpd -p ${port} -h /run/${name} > /dev/null 2>&1`);
  const networks = [{ networkId: "net", aliases: [], addresses: [`${address}/16`] }];
  return { ...buildTask(name, address, port), networks };
}

/** Sends four requests from a task, or from the host, and returns the sorted responses. */
async function collect(from: string, address: string): Promise<string> {
  const enter = from === "host" ? "" : `ip netns exec ${from}`;
  const script = `for time in 1 2 3 4; do ${enter} timeout 10 busybox wget -Y off -qO- ${address} || printf -; done`;
  return [...(await promisify(execFile)("sh", ["-c", script])).stdout].sort().join("");
}

inNamespace("endpoints work in the kernel", { file: import.meta.url, tools: ["busybox"] }, () => {
  describe("an endpoint on an overlay network", () => {
    const scope = new Scope();
    const log: string[] = [];
    let node: TestRouter;
    let tasks: readonly TaskRoutingInfo[] = [];
    const set = (selected: readonly TaskRoutingInfo[], isSticky = false): Promise<void> => {
      const details = { networkId: "net", address: VIRTUAL_IP, published: [30_080], isSticky };
      return node.set([buildEndpoint("web.shop", selected, details)]);
    };

    before(async () => {
      const real = createRealPlatform(scope, {
        log: { level: "warn", write: (line) => log.push(line) },
      });
      const { overlay } = await openLocalOverlay(scope, {
        platform: { ...real, clock: withShortInterval(real.clock) },
        environment: { env: {}, workingDirectory: "/", userId: 0, processId: process.pid },
        dataDir: "/run/data",
        engine: "unix:///run/none.sock",
      });
      assert(overlay !== undefined, log.join());
      followFakeCluster(scope, overlay);
      const { virtualAddresses, hostLinks } = overlay;
      node = new TestRouter(scope, "127.0.0.1", { virtualAddresses, hostLinks });
      await set([]);
      await until("the node has joined the network", () =>
        shell("ip route show table all").includes("10.96.0.0"),
      );
      tasks = [startTask("a", "10.244.0.2", 8081), startTask("b", "10.244.0.3", 8082)];
    });
    after(() => scope[Symbol.asyncDispose]());

    it("is reachable at its virtual IP from the host and from tasks, including its own backends", async () => {
      assert.equal(await collect("a", VIRTUAL_IP), "----");
      await set(tasks);
      assert.equal(await collect("a", VIRTUAL_IP), "aabb");
      assert.equal(await collect("host", VIRTUAL_IP), "aabb");
      assert.equal(await collect("a", `${VIRTUAL_IP}:8081`), "----");
    });

    it("forwards a published port to tasks that have no host port", async () => {
      assert.equal(await collect("host", "127.0.0.1:30080"), "aabb");
    });

    it("routes a client to the same task when session affinity is enabled", async () => {
      await set(tasks, true);
      assert.match(await collect("b", VIRTUAL_IP), /^(aaaa|bbbb)$/);
    });

    it("restores a deleted link, and detaches the node from the network when the last endpoint is removed", async () => {
      shell("ip link del kvh7");
      await until("the link is back", () => shell("ip route show table all").includes("10.96.0.0"));
      assert.match(await collect("host", "127.0.0.1:30080"), /^(aaaa|bbbb)$/);
      assert.deepEqual(
        log.filter((line) => line.includes("virtual addresses")),
        [],
      );
      await node.set([]);
      await until("the routes are gone", () => !shell("ip route show table all").includes("kvh"));
    });
  });
});
