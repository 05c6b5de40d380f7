import assert from "node:assert/strict";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { after, describe, it } from "node:test";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { NodeNetworks, ServiceRoutingInfo } from "../../../src/model/workload/index.ts";
import type { OverlayNetworkManager } from "../../../src/workloads/agent/network/overlay/index.ts";
import { openLocalOverlay } from "../../../src/workloads/daemon/node/node-runtime.ts";
import { inNamespace, shell, withShortInterval } from "../../support/in-namespace.ts";
import { until } from "../../support/until.ts";

const OPTIONS = { id: "net", vxlan: "7", port: "4789", mtu: "1450", local: "", encrypted: "false" };
const SUBNETS = ["10.0.0", "10.0.1"];
const INSIDE = "ip netns exec kvorum";
const CLUSTER = {
  dataPathPort: 4789,
  nodes: { remote: { address: "192.0.2.2", tunnelKey: "" } },
  networks: [
    { network: { id: "net", spec: { Options: {} } }, members: { remote: ["10.0.0.200"] } },
  ],
  attachable: [],
} as unknown as NodeNetworks;
const WEB = {
  virtualIps: [{ networkId: "net", address: "10.0.0.9/24" }],
  id: "web",
  tasks: [{ nodeId: "here", networks: [{ networkId: "net", addresses: ["10.0.0.3/24"] }] }],
} as unknown as ServiceRoutingInfo;

const DAMAGE = {
  "a deleted bridge": "ip -n kvorum link del kvb7",
  "a deleted VXLAN device": "ip -n kvorum link del kvx7",
  "devices that are down": "for name in kvb7 kvx7 kvpa; do ip -n kvorum link set $name down; done",
  "a detached port": "ip -n kvorum link set kvpb nomaster",
  "a changed MTU and hardware address":
    "ip -n kvorum link set kvx7 mtu 1000; ip -n kvorum link set kvb7 address 02:00:00:00:00:01",
  "flushed addresses": "ip -n kvorum addr flush dev kvb7",
  "a deleted neighbor": "ip -n kvorum neigh del 10.0.0.200 dev kvx7",
  "a wrong forwarding entry":
    "bridge -n kvorum fdb replace 02:42:0a:00:00:c8 dev kvx7 dst 192.0.2.99 self permanent",
  "an unused bridge": "ip -n kvorum link add kvb99 type bridge",
  "a firewall reload": `${INSIDE} iptables-save | grep -v -e KVORUM -e physdev | ${INSIDE} iptables-restore`,
  "a flushed table": `${INSIDE} iptables -t nat -F`,
  "disabled forwarding": `${INSIDE} sysctl -qw net.ipv4.ip_forward=0`,
  "a deleted namespace name": "ip netns del kvorum",
};

/** Describes the devices, entries and rules, without the parts that differ after a rebuild. */
function kernelState(): string {
  const commands = [
    "ip -n kvorum -o link | sed -E 's/^[0-9]+: //; s/@if[0-9]+//; /^kvx/s/link.ether .*//; s/ (state|qdisc|qlen) [^ ]+//g'",
    "ip -n kvorum -4 -o addr | awk '{ print $2, $4 }'",
    "ip -n kvorum neigh show nud permanent",
    "bridge -n kvorum fdb show | grep dst",
    `${INSIDE} iptables-save | grep -e '^-A'`,
    `${INSIDE} sysctl net.ipv4.ip_forward`,
  ];
  return shell(`{ ${commands.join(" || :; ")} || :; } 2> /dev/null | sort`);
}

function callPlugin(name: string, body: object): Promise<void> {
  return new Promise((resolve, reject) => {
    const options = {
      socketPath: "/run/docker/plugins/kvorum.sock",
      method: "POST",
      path: `/NetworkDriver.${name}`,
      agent: false,
    };
    const check = (response: string): void => assert.equal(JSON.parse(response).Err, undefined);
    request(options, (response) => resolve(text(response).then(check)))
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

/** Simulates the engine starting a container, using a network namespace as the container. */
async function startContainer(name: string, address: string): Promise<void> {
  await callPlugin("Join", { NetworkID: "engine-id", EndpointID: name });
  shell(
    `ip netns add ${name}; ip link set kvc${name} netns ${name} up; ip -n ${name} addr add ${address}/24 dev kvc${name}`,
  );
}

const waitForPing = (address: string): Promise<unknown> =>
  until(
    `${address} responds`,
    () =>
      shell(`ip netns exec a busybox ping -c 1 -W 1 ${address} > /dev/null && echo ok || :`) !== "",
  );
const bridgeMac = (): string => shell(`ip -n kvorum -br link show kvb7 | awk '{ print $3 }'`);

inNamespace(
  "overlay networks repair themselves",
  { file: import.meta.url, tools: ["busybox"] },
  () => {
    describe("overlay networks in the kernel", () => {
      const log: string[] = [];
      let scope = new Scope();
      after(() => scope[Symbol.asyncDispose]());

      async function restartAgent(whileStopped = ":"): Promise<OverlayNetworkManager | undefined> {
        await scope[Symbol.asyncDispose]();
        // A stopping agent leaves a placeholder process on the plugin socket. The next agent can
        // stop that process only once it is listening, so wait for the socket.
        if (log.length > 0)
          await until(
            "the placeholder process is listening",
            () => shell("[ ! -S /run/docker/plugins/kvorum.sock ] || echo yes") !== "",
          );
        shell(whileStopped);
        scope = new Scope();
        const real = createRealPlatform(scope, {
          log: { level: "warn", write: (line) => log.push(line) },
        });
        const platform = { ...real, clock: withShortInterval(real.clock) };
        const environment = { env: {}, workingDirectory: "/", userId: 0, processId: process.pid };
        return (
          await openLocalOverlay(scope, {
            platform,
            environment,
            dataDir: "/run/data",
            engine: "unix:///run/none.sock",
          })
        ).overlay;
      }

      async function joinCluster(overlay: OverlayNetworkManager | undefined): Promise<void> {
        assert(overlay !== undefined, log.join());
        const networks = async (minIndex: number, signal: AbortSignal) => {
          if (minIndex > 0)
            await new Promise((resolve) => signal.addEventListener("abort", resolve));
          return { value: CLUSTER, meta: { index: 1 } } as never;
        };
        const unused = () => Promise.reject(new Error("unused"));
        overlay.follow(scope, {
          nodeId: "here",
          address: "192.0.2.1",
          networks,
          attach: unused,
          attachNode: unused,
          detach: unused,
          publish: unused,
        });
        await overlay.virtualAddresses.update(
          { whole: true, services: [WEB], removed: [] },
          "here",
        );
      }

      it("starts despite stale namespace files and a damaged state file", async () => {
        const leftovers =
          "mkdir -p /run/netns /run/data; touch /run/netns/old /run/netns/kvorum; echo '{\"a' > /run/data/overlay.json";
        await joinCluster(await restartAgent(leftovers));
        const pools = SUBNETS.map((prefix) => ({
          Pool: `${prefix}.0/24`,
          Gateway: `${prefix}.1/24`,
        }));
        await callPlugin("CreateNetwork", {
          NetworkID: "engine-id",
          Options: { "com.docker.network.generic": OPTIONS },
          IPv4Data: pools,
        });
        await startContainer("a", "10.0.0.2");
        await startContainer("b", "10.0.0.3");
        await waitForPing("10.0.0.9");
      });

      it("keeps the gateway's MAC address when containers start and stop", async () => {
        const before = bridgeMac();
        await startContainer("c", "10.0.0.4");
        shell("ip -n kvorum link set kvpc address 00:00:00:00:00:02");
        assert.equal(bridgeMac(), before);
        await callPlugin("Leave", { EndpointID: "c" });
        assert.equal(bridgeMac(), before);
      });

      it("changes nothing while the kernel's state is correct", async () => {
        await new Promise((resolve) => setTimeout(resolve, 1_000));
        assert.doesNotMatch(log.join(), /Repaired|Failed to reconcile/);
      });

      for (const [name, command] of Object.entries(DAMAGE)) {
        it(`repairs ${name}`, async () => {
          const before = kernelState();
          shell(command);
          await until("the state is restored", () => kernelState() === before).catch(() =>
            assert.equal(kernelState(), before, log.join("")),
          );
          await waitForPing("10.0.0.9");
        });
      }

      it("adopts the bridge of an older version with its current hardware address", async () => {
        const older = [
          "link del kvb7",
          "link add kvb7 up mtu 1450 type bridge",
          ...["kvx7", "kvpa", "kvpb"].map((name) => `link set ${name} master kvb7 alias ''`),
        ];
        await restartAgent(
          `${older.map((line) => `ip -n kvorum ${line}`).join("; ")}; ip -n kvorum -br link show kvb7 | awk '{ print $3 }' > /run/mac`,
        );
        assert.match(
          shell(`${INSIDE} iptables-save`),
          /--to-destination 10\.0\.0\.3/,
          "rules stay until the cluster responds",
        );
        await startContainer("d", "10.0.0.5");
        shell("ip -n kvorum link set kvpd address 00:00:00:00:00:02");
        assert.equal(bridgeMac(), shell("cat /run/mac"));
        await callPlugin("Leave", { EndpointID: "d" });
      });

      it("recovers its networks from the engine after the data directory was emptied", async () => {
        const overlay = await restartAgent("rm /run/data/overlay.json");
        await joinCluster(overlay);
        const Config = SUBNETS.map((prefix) => ({
          Subnet: `${prefix}.0/24`,
          Gateway: `${prefix}.1`,
        }));
        await overlay?.adopt([
          {
            Id: "engine-id",
            Driver: "kvorum",
            Options: OPTIONS,
            IPAM: { Config },
            Internal: false,
          },
        ]);
        await startContainer("e", "10.0.0.6");
        shell("ip -n a neigh flush all");
        for (const address of ["10.0.0.6", "10.0.0.9"]) await waitForPing(address);
      });

      it("deletes the devices of containers that stopped while the agent was down", async () => {
        await restartAgent("for name in a b e; do ip -n $name link set kvc$name netns $$; done");
        assert.doesNotMatch(shell("ip -n kvorum link; ip link"), /kv[bxpc]/);
      });

      it("continues without overlay networks when their setup fails", async () => {
        assert.equal(await restartAgent("mount --bind /bin/false $(command -v ip)"), undefined);
        assert.match(log.join(), /Overlay networks are unavailable/);
      });
    });
  },
);
