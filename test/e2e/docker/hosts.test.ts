import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine();
const IDLE = ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"];

/**
 * Tests operations and failures on three hosts, each with an engine and an agent, through the
 * docker CLI.
 */
describe("a swarm of real hosts", { timeout: 900_000 }, () => {
  const directory = createTempDirectory("h");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    hosts = network.hosts.map(
      (host, at) =>
        new Host({ ...host, name: `h${at + 1}`, directory: join(directory, String(at + 1)) }),
    );
    const image = join(directory, "busybox.tar");
    await buildBusyboxArchive(image);
    await Promise.all(
      hosts.map(async (host) => {
        await host.start();
        for (const tag of ["1", "2"])
          await host.engine("import", "-c", 'CMD ["sh"]', image, `busybox:${tag}`);
      }),
    );
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  const getHost = (number: 1 | 2 | 3): Host => {
    const host = hosts[number - 1];
    assert(host !== undefined);
    return host;
  };

  const hostTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t: TestContext) =>
      missing === undefined ? run() : cannotRun(t, `${missing} (a swarm of real hosts)`),
    );
  };

  /**
   * Lists a service's running containers as `slot@host image`, by querying the engines directly.
   */
  const containers = async (
    service: string,
    numbers: readonly (1 | 2 | 3)[],
  ): Promise<readonly string[]> => {
    const lists = numbers.map(async (number) => {
      const lines = await getHost(number).engine(
        "ps",
        "--filter",
        `label=com.docker.swarm.service.name=${service}`,
        "--format",
        "{{.Names}} {{.Image}}",
      );
      return lines.split("\n").flatMap((line) => {
        const [, slot, image] = /^[^.]+\.([^.]+)\.\S+ (\S+)$/.exec(line) ?? [];
        return slot === undefined ? [] : [`${service === "all" ? "" : slot}@h${number} ${image}`];
      });
    });
    return (await Promise.all(lists)).flat().sort();
  };
  const slots = (lines: readonly string[]): string =>
    lines.map((line) => line.split("@")[0]).join();
  const images = (lines: readonly string[]): readonly string[] => [
    ...new Set(lines.map((line) => line.split(" ")[1] ?? "")),
  ];

  const joinAsManager = async (number: 2 | 3): Promise<void> => {
    const token = await getHost(1).docker("swarm", "join-token", "-q", "manager");
    await getHost(number).docker(
      "swarm",
      "join",
      "--listen-addr",
      getHost(number).address,
      "--token",
      token,
      `${getHost(1).address}:2377`,
    );
  };

  hostTest("runs the task of a global service on a host as soon as it joins", async () => {
    await getHost(1).docker("swarm", "init", "--listen-addr", getHost(1).address);
    await joinAsManager(2);
    await getHost(1).docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--name",
      "all",
      "--mode",
      "global",
      "busybox:1",
      ...IDLE,
    );
    await getHost(2).docker(
      "service",
      "create",
      "-d",
      "--no-resolve-image",
      "--name",
      "web",
      "--replicas",
      "4",
      "busybox:1",
      ...IDLE,
    );
    await until(
      "both services are running",
      async () =>
        slots(await containers("web", [1, 2])) === "1,2,3,4" &&
        (await containers("all", [1, 2])).length === 2,
    );
    await joinAsManager(3);
    await until(
      "the global task runs on the third host",
      async () => (await containers("all", [3])).length === 1,
    );
  });

  hostTest("moves all tasks off a drained host", async () => {
    await getHost(3).docker("node", "update", "--availability", "drain", "h2");
    await until(
      "all tasks run on other hosts",
      async () =>
        slots(await containers("web", [1, 3])) === "1,2,3,4" &&
        (await containers("web", [2])).length === 0,
    );
    assert.deepEqual(await containers("all", [2]), []);
    await getHost(3).docker("node", "update", "--availability", "active", "h2");
    await until(
      "the global service is back",
      async () => (await containers("all", [2])).length === 1,
    );
  });

  hostTest("updates a service and rolls back when the image is broken", async () => {
    const update = (image: string): Promise<string> =>
      getHost(1).docker(
        ...[
          "service",
          "update",
          "-d",
          "--no-resolve-image",
          "--image",
          image,
          "--update-parallelism",
          "2",
          "--update-monitor",
          "1s",
        ],
        ...["--update-failure-action", "rollback", "--rollback-monitor", "1s", "web"],
      );
    const state = (): Promise<string> =>
      getHost(1).docker("service", "inspect", "--format", "{{.UpdateStatus.State}}", "web");
    await update("busybox:2");
    await until("the update is complete", async () => (await state()) === "completed");
    const before = await containers("web", [1, 2, 3]);
    assert.deepEqual([slots(before), images(before)], ["1,2,3,4", ["busybox:2"]]);
    await update("127.0.0.1:1/none:3");
    await until("the update is rolled back", async () => (await state()) === "rollback_completed");
    const afterwards = await containers("web", [1, 2, 3]);
    assert.deepEqual([slots(afterwards), images(afterwards)], ["1,2,3,4", ["busybox:2"]]);
  });

  hostTest("keeps containers running while an engine and an agent restart", async () => {
    const ids = (...more: readonly string[]): Promise<string> =>
      getHost(2).engine("ps", "-q", "--no-trunc", ...more);
    const before = await ids();
    await getHost(2).stopEngine();
    await getHost(2).startEngine();
    await getHost(2).stopAgent();
    assert.equal(await ids(), before);
    // Compare only the global task, which cannot move. On a slow machine, the other tasks may be
    // rescheduled before the agent is back.
    const global = ["--filter", "label=com.docker.swarm.service.name=all"];
    const one = await ids(...global);
    await getHost(2).startAgent();
    await getHost(1).docker("service", "scale", "-d", "web=5");
    await until(
      "the new task runs",
      async () => slots(await containers("web", [1, 2, 3])) === "1,2,3,4,5",
    );
    await until("the host is ready again", async () =>
      (await getHost(1).docker("node", "ls", "--format", "{{.Hostname}} {{.Status}}")).includes(
        "h2 Ready",
      ),
    );
    assert.equal(await ids(...global), one);
  });

  hostTest(
    "replaces the tasks of a partitioned host and removes duplicates when it returns",
    async () => {
      for (const other of [0, 1]) network?.cut(2, other);
      await until(
        "all tasks run on other hosts",
        async () => slots(await containers("web", [1, 2])) === "1,2,3,4,5",
      );
      assert.equal(
        (await containers("all", [3])).length,
        1,
        "the partitioned host keeps its containers running",
      );
      network?.heal();
      await until(
        "each slot has exactly one container",
        async () => slots(await containers("web", [1, 2, 3])) === "1,2,3,4,5",
      );
      assert.equal((await containers("all", [3])).length, 1);
    },
  );

  hostTest("reschedules tasks when the leader's host dies", async () => {
    await until(
      "all nodes are ready",
      async () =>
        (await getHost(2).docker("node", "ls", "--format", "{{.Status}}")) ===
        "Ready\nReady\nReady",
    );
    const leader = (
      await getHost(2).docker("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}")
    ).match(/h(\d) Leader/)?.[1];
    const dead = Number(leader) as 1 | 2 | 3;
    const left = ([1, 2, 3] as const).filter((number) => number !== dead);
    await getHost(dead).kill();
    await until(
      "all tasks run on other hosts",
      async () => slots(await containers("web", left)) === "1,2,3,4,5",
    );
  });
});
