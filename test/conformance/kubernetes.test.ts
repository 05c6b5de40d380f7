import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "../e2e/docker/daemon.ts";
import { Host } from "../e2e/docker/host.ts";
import { cannotRun } from "../support/missing.ts";
import { Network } from "../support/network.ts";
import { createTempDirectory, removeDirectory } from "../support/processes.ts";
import { findCurrentProgram } from "../support/programs.ts";
import { until } from "../support/until.ts";
import { KubeClient } from "./kubernetes/differential/client.ts";
import { readRecording, replayCase } from "./kubernetes/differential/execute.ts";
import { findMissingTool, type RunOptions, runScenario } from "./kubernetes/runner.ts";
import {
  listScenarioNames,
  readScenario,
  type Scenario,
  SUITE_DIRECTORY,
} from "./kubernetes/scenario.ts";

const missing = missingForEngine() ?? findMissingTool();
const scenarios = (["kvorum", "scenarios"] as const).flatMap((group) =>
  listScenarioNames(group).map((name) => readScenario(name, group)),
);
/** The recorded cases that run here. `differential/run.ts` replays all of them. */
const RECORDED_CASES =
  `defaults-1 defaults-2 defaults-3 fault-0 fault-1 job-0 job-1 pod-1 pod-4 pod-7
  service-4 signals-1 signals-2 workload-0 workload-1`.split(/\s+/);

/**
 * These tests run against a cluster of one manager and one worker, each with its own Docker Engine.
 */
describe("kubectl and Helm", { timeout: 1_200_000 }, () => {
  const directory = createTempDirectory("k");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];
  let options: RunOptions = { kubeconfig: "" };

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(2);
    // The engine runs with iptables disabled, so host ports need Docker's userland proxy.
    const proxy = `--userland-proxy-path=${join(dirname(engineProgram()), "docker-proxy")}`;
    const engineCommand = [engineProgram(), "--iptables=false", "--ip6tables=false", proxy];
    hosts = network.hosts.map(
      (host, at) =>
        new Host({
          ...host,
          engineCommand,
          name: `h${at + 1}`,
          directory: join(directory, `${at + 1}`),
        }),
    );
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    await Promise.all(hosts.map((host) => startHost(host, image)));
    const namespace = network.hosts[0]?.namespace ?? "";
    const agentAddress = `${network.hosts[0]?.address}:8500`;
    options = { kubeconfig: await formCluster(hosts), namespace, agentAddress };
  });

  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  const defineTest = (scenario: Scenario): void => {
    it(scenario.name, async (t) => {
      if (missing !== undefined) return cannotRun(t, `${missing} (Kubernetes scenarios)`);
      const failures = await runScenario(scenario, options);
      assert.equal(failures.length, 0, failures.join("\n"));
    });
  };
  describe("concurrent scenarios", { concurrency: 3 }, () => {
    for (const scenario of scenarios) if (!scenario.isExclusive) defineTest(scenario);
    const recording = readRecording(join(SUITE_DIRECTORY, "differential", "recorded.json.gz"));
    for (const name of RECORDED_CASES)
      it(`behaves as Kubernetes did in the recorded case ${name}`, async (t) => {
        if (missing !== undefined) return cannotRun(t, `${missing} (Kubernetes scenarios)`);
        assert.deepEqual(
          await replayCase(new KubeClient(options.kubeconfig), name, recording[name] ?? []),
          [],
        );
      });
  });
  for (const scenario of scenarios) if (scenario.isExclusive) defineTest(scenario);

  it("exposes a StatefulSet through the non-Kubernetes APIs, and keeps its data across a reboot", async (t) => {
    const [manager, worker] = hosts;
    if (manager === undefined || worker === undefined)
      return cannotRun(t, `${missing} (Kubernetes scenarios)`);
    const kubeconfig = join(directory, "kubeconfig");
    writeFileSync(kubeconfig, options.kubeconfig, { mode: 0o600 });
    const flags = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${directory}/cache`];
    const kubectl = (...args: string[]) =>
      manager.command(findCurrentProgram("kubectl") ?? "", ...flags, ...args);
    const kvorum = (...args: string[]) =>
      manager.command("env", `KVORUM_HTTP_ADDR=${manager.address}:8500`, manager.program, ...args);
    const countStarts = async () =>
      (await kubectl("exec", "db-0", "--", "cat", "/data/starts")).trim().split("\n").length;

    await kubectl("apply", "-f", join(SUITE_DIRECTORY, "files", "pinned-db.yaml"));
    await until("the pod has started once", async () => (await countStarts()) === 1, 120_000);
    await until("the catalog lists the set", async () =>
      /^db$/m.test(await kvorum("catalog", "services")),
    );
    assert.match(await kvorum("why", "db"), /h2/);
    await assert.rejects(manager.docker("service", "rm", "db"), /StatefulSet.*db/);

    await worker.kill();
    await worker.start();
    await until("the pod has started again", async () => (await countStarts()) >= 2, 180_000);
  });
});

async function startHost(host: Host, image: string): Promise<void> {
  await host.start();
  await host.engine("import", "-c", 'CMD ["sh"]', "-c", "ENV PATH=/bin", image, "busybox:latest");
  // Add the masquerade rule that lets containers reach other nodes. Docker Engine normally adds
  // this rule itself.
  await host.command(
    "iptables",
    ..."-w -t nat -A POSTROUTING -s 172.16.0.0/12 -o eth0 -j MASQUERADE".split(" "),
  );
  // Keep DNS queries for unknown names from leaving the host.
  await host.command(
    "iptables",
    "-w",
    "-A",
    "FORWARD",
    "-p",
    "udp",
    "--dport",
    "53",
    "-j",
    "REJECT",
  );
}

/** Makes the first host a manager and the others workers. Returns a kubeconfig. */
async function formCluster([manager, ...workers]: readonly Host[]): Promise<string> {
  assert(manager !== undefined);
  await manager.docker("swarm", "init", "--listen-addr", manager.address);
  const token = await manager.docker("swarm", "join-token", "-q", "worker");
  for (const worker of workers)
    await worker.docker("swarm", "join", "--token", token, `${manager.address}:2377`);
  return manager.command(manager.program, "kubeconfig", `-http-addr=${manager.address}:8500`);
}
