import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import {
  createRealPlatform,
  JobSupervisor,
  type ProcessRunner,
  type RealPlatform,
} from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { ServiceRoutingInfo } from "../../../src/model/workload/index.ts";
import { OverlayDeviceManager } from "../../../src/workloads/agent/network/overlay/devices.ts";
import type { EngineNetwork } from "../../../src/workloads/agent/network/overlay/engine-network.ts";
import { KernelNetworkClient } from "../../../src/workloads/agent/network/overlay/kernel.ts";
import { IptablesVirtualIpBalancer } from "../../../src/workloads/agent/network/overlay/virtual-ips.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { TestLog } from "../../unit/api/consul/scripted-backend.ts";

const missing = findMissingNetworkRequirement();
const NETWORK: EngineNetwork = {
  ...{
    id: "net",
    vxlanId: 7,
    port: 4789,
    mtu: 1450,
    local: "",
    subnets: ["10.0.0.0/24"],
    gateways: ["10.0.0.1/24"],
  },
  ...{ internal: false, encrypted: false },
};
/** The service's virtual IP. */
const ADDRESS = "10.0.0.9";

it("virtual IPs are disabled when kernel setup fails, and setup is retried until the agent stops", async () => {
  const clock = new ManualClock();
  let runs = 0;
  const processes = {
    run: () => {
      runs++;
      return Promise.resolve({
        exitCode: 1,
        output: { retained: Buffer.from("no such module"), totalBytes: 14 },
        timedOut: false,
      });
    },
  } as unknown as ProcessRunner;
  const kernel = new KernelNetworkClient(processes);
  const { logger } = new TestLog();
  const addresses = new IptablesVirtualIpBalancer({
    kernel,
    jobs: new JobSupervisor(clock),
    devices: new OverlayDeviceManager({
      kernel,
      clock,
      processId: 1,
      findNetwork: () => undefined,
      encryptsAll: () => false,
    }),
    clock,
    logger,
    startOffset: 0,
    networks: () => [],
  });
  await addresses.renew();
  await addresses.update({ whole: true, services: [], removed: [] }, "here");
  assert.deepEqual([addresses.path, addresses.work, runs], ["none", false, 2]);
  clock.advanceTo(10_000);
  await until("setup is retried", () => clock.timers === 2);
  assert.equal(runs, 3);
  await addresses[Symbol.asyncDispose]();
  clock.advanceTo(60_000);
  assert.equal(runs, 3);
});

/** The host and each container are simulated by network namespaces. */
describe("virtual IPs in the kernel", { timeout: 60_000 }, () => {
  const directory = createTempDirectory("v");
  const scope = new Scope();
  let host: RunningProgram | undefined;
  let platform: RealPlatform | undefined;
  const containers: string[] = [];

  const onHost = (...command: readonly string[]): readonly string[] => [
    "nsenter",
    "--target",
    String(host?.pid),
    "--net",
    "--mount",
    "--",
    ...command,
  ];
  const run = async (...command: readonly string[]): Promise<string> => {
    const [program = "", ...args] = onHost(...command);
    return (await promisify(execFile)(program, args)).stdout;
  };
  const inside = (container: string, ...command: readonly string[]): Promise<string> =>
    run("ip", "netns", "exec", container, "busybox", ...command);

  before(async () => {
    if (missing !== undefined) return;
    const prepare =
      "mount --make-rprivate / && mount -t tmpfs tmpfs /run && ip link set lo up && touch /run/ready && exec sleep 1000";
    host = new RunningProgram({
      command: "unshare",
      args: ["--net", "--mount", "sh", "-c", prepare],
      logFile: join(directory, "host.log"),
    });
    await until("the host is ready", () =>
      run("cat", "/run/ready").then(
        () => true,
        () => false,
      ),
    );
    platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  });
  after(async () => {
    await scope[Symbol.asyncDispose]();
    for (const name of containers)
      for (const pid of (await run("ip", "netns", "pids", name)).match(/\d+/g) ?? [])
        process.kill(Number(pid));
    await host?.kill();
    removeDirectory(directory);
  });

  /** Simulates an agent start on top of the state left by a previous run. */
  async function startAgent(): Promise<{
    readonly devices: OverlayDeviceManager;
    readonly addresses: IptablesVirtualIpBalancer;
  }> {
    assert(platform !== undefined && host !== undefined);
    const { processes, clock, log } = platform;
    const there: ProcessRunner = {
      shell: (line) => processes.shell(line),
      scriptFile: (script) => processes.scriptFile(script),
      run: (request) => processes.run({ ...request, command: onHost(...request.command) }),
    };
    const kernel = new KernelNetworkClient(there);
    const devices = new OverlayDeviceManager({
      kernel,
      clock,
      processId: host.pid,
      findNetwork: () => NETWORK,
      encryptsAll: () => false,
    });
    const networks = () =>
      devices.networks.length > 0
        ? [{ id: NETWORK.id, vxlanId: NETWORK.vxlanId, gateways: ["10.0.0.1/24"] }]
        : [];
    const addresses = scope.use(
      new IptablesVirtualIpBalancer({
        kernel,
        devices,
        clock,
        jobs: new JobSupervisor(clock),
        logger: log.logger,
        startOffset: 0,
        networks,
      }),
    );
    await devices.reconcile();
    await addresses.renew();
    return { devices, addresses };
  }

  /** Starts a container that serves its name on port 80. */
  async function startContainer(
    devices: OverlayDeviceManager,
    name: string,
    address: string,
  ): Promise<void> {
    const device = await devices.attach(NETWORK, name, undefined);
    await run("ip", "netns", "add", name);
    containers.push(name);
    await run("ip", "link", "set", device, "netns", name, "name", "eth0");
    await run("ip", "-n", name, "addr", "add", `${address}/24`, "dev", "eth0");
    for (const link of ["lo", "eth0"]) await run("ip", "-n", name, "link", "set", link, "up");
    mkdirSync(join(directory, name));
    writeFileSync(join(directory, name, "index.html"), name);
    await inside(name, "httpd", "-h", join(directory, name));
  }

  const web = (
    ...tasks: readonly string[]
  ): {
    readonly whole: boolean;
    readonly services: readonly ServiceRoutingInfo[];
    readonly removed: readonly string[];
  } => {
    const virtualIps = [{ networkId: "net", address: `${ADDRESS}/24` }];
    const rows = tasks.map((address) => ({
      ...{ id: address, name: "", hostname: "", nodeId: "here", host: "192.0.2.1", ports: [] },
      networks: [{ networkId: "net", aliases: [], addresses: [`${address}/24`] }],
    }));
    return {
      whole: false,
      services: [{ id: "s", name: "web", labels: {}, ports: [], virtualIps, tasks: rows }],
      removed: [],
    };
  };

  it("balance connections across tasks, follow task changes and survive an agent restart", async (t: TestContext) => {
    if (missing !== undefined) return cannotRun(t, missing);
    const first = await startAgent();
    assert.equal(first.addresses.path, "kernel");
    await startContainer(first.devices, "a", "10.0.0.2");
    await startContainer(first.devices, "b", "10.0.0.3");
    const collectResponses = async (container: string): Promise<string> => {
      const request = `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 2 busybox nc ${ADDRESS} 80 2> /dev/null | tail -n 1 | grep . || printf -`;
      return (
        await inside(container, "sh", "-c", `for time in 1 2 3 4; do ${request}; done`)
      ).replaceAll("\n", "");
    };

    await first.addresses.update(web("10.0.0.2", "10.0.0.3"), "here");
    assert.deepEqual(
      [first.addresses.work, await collectResponses("a"), await collectResponses("b")],
      [true, "abab", "abab"],
    );
    await first.addresses.update(web("10.0.0.3"), "here");
    assert.deepEqual([await collectResponses("a"), await collectResponses("b")], ["bbbb", "bbbb"]);
    assert.match(
      await run("ip", "netns", "exec", "kvorum", "iptables-save", "-t", "raw"),
      /-d 10\.0\.0\.9\/32 -p udp -j CT --zone-orig 1/,
    );

    // A connection to a task that has vanished moves on when the task is removed.
    await startContainer(first.devices, "c", "10.0.0.4");
    await first.addresses.update(web("10.0.0.4"), "here");
    assert.equal(await collectResponses("a"), "cccc");
    await run("ip", "-n", "c", "addr", "flush", "dev", "eth0");
    const pending = run(
      "timeout",
      "20",
      "ip",
      "netns",
      "exec",
      "a",
      "busybox",
      "wget",
      "-qO-",
      ADDRESS,
    );
    await until("the connection is tracked", async () =>
      (await run("ip", "netns", "exec", "kvorum", "conntrack", "-L")).includes(
        "[UNREPLIED] src=10.0.0.4",
      ),
    );
    await first.addresses.update(web("10.0.0.3"), "here");
    assert.equal(await pending, "b");

    await first.addresses[Symbol.asyncDispose]();
    const second = await startAgent();
    assert.equal(
      await collectResponses("a"),
      "bbbb",
      "rules remain before the first update from the cluster",
    );
    const readCounters = (): Promise<string> =>
      run("ip", "netns", "exec", "kvorum", "iptables", "-t", "nat", "-vnL", `KVORUM-${ADDRESS}`);
    const before = await readCounters();
    await second.addresses.update(web("10.0.0.3"), "here");
    assert.equal(await readCounters(), before, "the rule was not rewritten");
    await second.addresses.update({ whole: true, services: [], removed: [] }, "here");
    assert.doesNotMatch(await run("ip", "netns", "exec", "kvorum", "iptables-save"), /10\.0\.0/);
    assert.doesNotMatch(await run("ip", "-n", "kvorum", "addr"), /10\.0\.0\.9/);
  });
});
