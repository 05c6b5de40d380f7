import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { busyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine();
const IDLE = ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"];

/** Three hosts with an engine and an agent each, driven by the docker command line: what operators do to them, and what befalls them. */
describe("a swarm of real hosts", { timeout: 300_000 }, () => {
  const folder = scratchFolder("h");
  let network: Network | undefined;
  let hosts: readonly Host[] = [];

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(3);
    hosts = network.hosts.map((host, at) => new Host({ ...host, name: `h${at + 1}`, folder: join(folder, String(at + 1)) }));
    const image = join(folder, "busybox.tar");
    await busyboxArchive(image);
    await Promise.all(
      hosts.map(async (host) => {
        await host.start();
        for (const tag of ["1", "2"]) await host.engine("import", "-c", 'CMD ["sh"]', image, `busybox:${tag}`);
      }),
    );
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    removeFolder(folder);
  });

  const on = (number: 1 | 2 | 3): Host => {
    const host = hosts[number - 1];
    assert(host !== undefined);
    return host;
  };

  const real = (name: string, run: () => Promise<void>): void => {
    it(name, async (t: TestContext) => (missing === undefined ? run() : cannotRun(t, `${missing} (a swarm of real hosts)`)));
  };

  /** `slot@host image` of the containers of a service that run on these hosts, whatever the cluster says. */
  const containers = async (service: string, numbers: readonly (1 | 2 | 3)[]): Promise<readonly string[]> => {
    const lists = numbers.map(async (number) => {
      const lines = await on(number).engine("ps", "--filter", `label=com.docker.swarm.service.name=${service}`, "--format", "{{.Names}} {{.Image}}");
      return lines.split("\n").flatMap((line) => {
        const [, slot, image] = /^[^.]+\.([^.]+)\.\S+ (\S+)$/.exec(line) ?? [];
        return slot === undefined ? [] : [`${service === "all" ? "" : slot}@h${number} ${image}`];
      });
    });
    return (await Promise.all(lists)).flat().sort();
  };
  const slots = (lines: readonly string[]): string => lines.map((line) => line.split("@")[0]).join();
  const images = (lines: readonly string[]): readonly string[] => [...new Set(lines.map((line) => line.split(" ")[1] ?? ""))];

  const joins = async (number: 2 | 3): Promise<void> => {
    const token = await on(1).docker("swarm", "join-token", "-q", "manager");
    await on(number).docker("swarm", "join", "--listen-addr", on(number).address, "--token", token, `${on(1).address}:2377`);
  };

  real("runs the task of a global service on a host as soon as it joins", async () => {
    await on(1).docker("swarm", "init", "--listen-addr", on(1).address);
    await joins(2);
    await on(1).docker("service", "create", "-d", "--no-resolve-image", "--name", "all", "--mode", "global", "busybox:1", ...IDLE);
    await on(2).docker("service", "create", "-d", "--no-resolve-image", "--name", "web", "--replicas", "4", "busybox:1", ...IDLE);
    await until("both run", async () => slots(await containers("web", [1, 2])) === "1,2,3,4" && (await containers("all", [1, 2])).length === 2);
    await joins(3);
    await until("it runs on the third", async () => (await containers("all", [3])).length === 1);
  });

  real("empties a host that is drained", async () => {
    await on(3).docker("node", "update", "--availability", "drain", "h2");
    await until("all is elsewhere", async () => slots(await containers("web", [1, 3])) === "1,2,3,4" && (await containers("web", [2])).length === 0);
    assert.deepEqual(await containers("all", [2]), []);
    await on(3).docker("node", "update", "--availability", "active", "h2");
    await until("the global service is back", async () => (await containers("all", [2])).length === 1);
  });

  real("updates a service, and returns to what worked when an image is broken", async () => {
    const update = (image: string): Promise<string> =>
      on(1).docker(
        ...["service", "update", "-d", "--no-resolve-image", "--image", image, "--update-parallelism", "2", "--update-monitor", "1s"],
        ...["--update-failure-action", "rollback", "--rollback-monitor", "1s", "web"],
      );
    const state = (): Promise<string> => on(1).docker("service", "inspect", "--format", "{{.UpdateStatus.State}}", "web");
    await update("busybox:2");
    await until("the update is complete", async () => (await state()) === "completed");
    const before = await containers("web", [1, 2, 3]);
    assert.deepEqual([slots(before), images(before)], ["1,2,3,4", ["busybox:2"]]);
    await update("127.0.0.1:1/none:3");
    await until("it is rolled back", async () => (await state()) === "rollback_completed");
    const afterwards = await containers("web", [1, 2, 3]);
    assert.deepEqual([slots(afterwards), images(afterwards)], ["1,2,3,4", ["busybox:2"]]);
  });

  real("keeps its containers while an engine and an agent are started anew", async () => {
    const ids = (...more: readonly string[]): Promise<string> => on(2).engine("ps", "-q", "--no-trunc", ...more);
    const before = await ids();
    await on(2).stopEngine();
    await on(2).startEngine();
    await on(2).stopAgent();
    assert.equal(await ids(), before);
    // On a slow machine its other tasks may have been replaced by the time it is back. This one has no other place.
    const global = ["--filter", "label=com.docker.swarm.service.name=all"];
    const one = await ids(...global);
    await on(2).startAgent();
    await on(1).docker("service", "scale", "-d", "web=5");
    await until("the new task runs", async () => slots(await containers("web", [1, 2, 3])) === "1,2,3,4,5");
    await until("it is ready again", async () => (await on(1).docker("node", "ls", "--format", "{{.Hostname}} {{.Status}}")).includes("h2 Ready"));
    assert.equal(await ids(...global), one);
  });

  real("replaces the tasks of a host that is cut off, and has none twice when it is back", async () => {
    for (const other of [0, 1]) network?.cut(2, other);
    await until("all is elsewhere", async () => slots(await containers("web", [1, 2])) === "1,2,3,4,5");
    assert.equal((await containers("all", [3])).length, 1, "what is cut off runs on");
    network?.heal();
    await until("each runs once", async () => slots(await containers("web", [1, 2, 3])) === "1,2,3,4,5");
    assert.equal((await containers("all", [3])).length, 1);
  });

  real("goes on when the host of its leader dies", async () => {
    await until("all are ready", async () => (await on(2).docker("node", "ls", "--format", "{{.Status}}")) === "Ready\nReady\nReady");
    const leader = (await on(2).docker("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}")).match(/h(\d) Leader/)?.[1];
    const dead = Number(leader) as 1 | 2 | 3;
    const left = ([1, 2, 3] as const).filter((number) => number !== dead);
    await on(dead).kill();
    await until("all is elsewhere", async () => slots(await containers("web", left)) === "1,2,3,4,5");
  });
});
