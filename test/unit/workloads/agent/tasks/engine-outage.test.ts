import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import {
  buildTaskName,
  type NodeDescription,
  type TaskRow,
} from "../../../../../src/model/workload/index.ts";
import { ENGINE_OUTAGE_THRESHOLD_MS } from "../../../../../src/workloads/agent/tasks/limits.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";
import { supervisedTask, untilContainer } from "./supervised.ts";

describe("a node with an unusable engine", { timeout: 120_000 }, () => {
  let directory = "";
  let servers: FakeServers;
  let clock: SkippingClock;
  beforeEach(() => {
    directory = createTempDirectory("outage");
    servers = new FakeServers();
    clock = new SkippingClock();
  });
  afterEach(() => removeDirectory(directory));

  const descriptions = (): readonly NodeDescription[] =>
    servers.reports.flatMap(({ description }) => description ?? []);
  const reason = (): string | undefined =>
    descriptions().at(-1)?.MissingCapabilities?.containers?.reason;
  const getStatus = ({ id }: TaskRow): TaskRow["status"] | undefined =>
    servers.tasks.get(id)?.status;

  async function runContainer(): Promise<TaskRow> {
    const container = task({ Image: "a" });
    servers.assign(container);
    await clock.skipUntil("the container runs", () => getStatus(container)?.state === "running");
    return container;
  }

  const failures: readonly (readonly [
    string,
    (engine: MockEngine) => string | undefined,
    RegExp,
  ])[] = [
    ["is disabled", () => undefined, /configured without a container engine/],
    [
      "is missing",
      () => `unix://${directory}/absent.sock`,
      /no Docker Engine at .*absent\.sock \(ENOENT\)/,
    ],
    [
      "has left a stale socket",
      () => `unix://${createFile("stale.sock")}`,
      /Cannot connect to .*stale\.sock/,
    ],
    ["has an unsupported scheme", () => "ssh://user@host.invalid", /Invalid Docker host "ssh:/],
    ["has a malformed address", () => "tcp://[", /Invalid Docker host "tcp:/],
    [
      "forbids requests",
      (engine) => Object.assign(engine, { isForbidden: true }).url,
      /Cannot use .*engine\.sock: access denied/,
    ],
    [
      "hangs",
      (engine) => Object.assign(engine, { isHung: true }).url,
      /engine\.sock is not responding/,
    ],
  ];
  function createFile(name: string): string {
    writeFileSync(join(directory, name), "");
    return join(directory, name);
  }
  for (const [title, breakEngine, expected] of failures) {
    it(`reports the error, still runs process tasks and shuts down cleanly if the engine ${title} [slow]`, async () => {
      await using engine = await MockEngine.start(directory);
      await using node = new TestNode(servers, {
        engine: breakEngine(engine),
        directory,
        clock,
        processes: true,
      });
      await clock.skipUntil("the reason is reported", () => expected.test(reason() ?? ""));
      // Run two tasks to show that the node keeps processing new assignments.
      for (let count = 0; count < 2; count++) {
        const process = task({ Image: "process", Args: ["true"] });
        servers.assign(process);
        await servers.reached(process.id, "complete");
      }
      await node.runner.removeAll();
      assert.deepEqual(node.faults, []);
    });
  }

  it("runs containers once the engine appears", async () => {
    await using _node = new TestNode(servers, {
      engine: `unix://${directory}/engine.sock`,
      directory,
      clock,
    });
    await clock.skipUntil("the outage is reported", () => reason() !== undefined);
    await using _engine = await MockEngine.start(directory);
    await clock.skipUntil("the recovery is reported", () => reason() === undefined);
    await runContainer();
  });

  it("keeps containers registered through a short outage", async () => {
    await using engine = await MockEngine.start(directory);
    await using node = new TestNode(servers, { engine: engine.url, directory, clock });
    const container = await runContainer();
    node.onDeregister = () => assert.fail("the task was deregistered");
    await engine.close();
    await clock.skipUntil("the outage is reported", () => reason() !== undefined);
    await engine.listen();
    await clock.skipUntil("the recovery is reported", () => reason() === undefined);
    await clock.skip(ENGINE_OUTAGE_THRESHOLD_MS);
    assert.ok(descriptions().every(({ EngineOutage }) => EngineOutage !== "lost"));
    assert.deepEqual(
      [getStatus(container)?.state, getStatus(container)?.error, node.registered.size],
      ["running", "", 1],
    );
  });

  it("deregisters containers while the engine hangs and re-registers only those that are still running", async () => {
    await using engine = await MockEngine.start(directory);
    await using node = new TestNode(servers, { engine: engine.url, directory, clock });
    const [survivor, victim] = [await runContainer(), await runContainer()];
    engine.isHung = true;
    engine.exit(buildTaskName(victim), 9);
    await clock.skipUntil(
      "the engine is lost",
      () => descriptions().at(-1)?.EngineOutage === "lost" && getStatus(victim)?.error !== "",
    );
    assert.equal(node.registered.size, 0);
    assert.match(getStatus(victim)?.error ?? "", /^state unknown: .* is not responding/);

    engine.isHung = false;
    await clock.skipUntil(
      "both are inspected",
      () => getStatus(victim)?.state === "failed" && getStatus(survivor)?.error === "",
    );
    assert.deepEqual(
      [[...node.registered.keys()], getStatus(survivor)?.state],
      [[survivor.id], "running"],
    );
  });

  it("reports a task as stopped during an engine outage only if the task never started", async () => {
    await using engine = await MockEngine.start(directory);
    await using _node = new TestNode(servers, { engine: engine.url, directory, clock });
    const started = await runContainer();
    engine.isHung = true;
    const unstarted = task({ Image: "a" });
    servers.assign(unstarted);
    await servers.reached(unstarted.id, "preparing");
    for (const { id } of [started, unstarted]) servers.setDesiredState(id, "shutdown");
    await clock.skipUntil(
      "the unstarted task has stopped",
      () => getStatus(unstarted)?.state === "shutdown",
    );
    assert.equal(getStatus(started)?.state, "running");
    engine.isHung = false;
    await clock.skipUntil(
      "the started task has stopped",
      () => getStatus(started)?.state === "shutdown",
    );
  });

  it("delays the restart of a container that crashed, but not of one that the engine stopped [slow]", async () => {
    await using engine = await MockEngine.start(directory);
    engine.networks = [{ Name: "bridge", Created: "2026-01-03T00:00:00Z" }];
    await using _node = new TestNode(servers, { engine: engine.url, directory, clock });
    const pod = supervisedTask({ ContainerSpec: { Image: "a" } });
    servers.assign(pod);
    const lastRun = 3;
    for (let run = 0; run <= lastRun; run++) {
      const status = await untilContainer(
        servers,
        pod,
        ({ state, restarts, reason }) =>
          reason === "backoff" || (state === "running" && restarts === run),
      );
      assert.equal(status?.state, "running");
      if (run > 0) assert.equal(status.lastExit?.message, "the Docker Engine stopped");
      if (run === lastRun) engine.networks = [{ Name: "bridge", Created: "2026-01-01T00:00:00Z" }];
      for (const name of engine.containers.keys()) engine.exit(name, 143);
    }
    await untilContainer(servers, pod, ({ reason }) => reason === "backoff");
  });

  it("fails a running supervised task after a restart without an engine", async () => {
    const pod = task({ Image: "a" });
    const spec = { ...pod.spec, ContainerRestart: "always" } as const;
    servers.assign({ ...pod, spec, status: { ...pod.status, state: "running" } });
    await using _node = new TestNode(servers, { engine: undefined, directory, clock });
    await servers.reached(pod.id, "failed");
    assert.match(getStatus(pod)?.error ?? "", /configured without a container engine/);
  });

  it("leaves the cluster while the engine is down, and removes the containers when the engine recovers", async () => {
    await using engine = await MockEngine.start(directory);
    await using node = new TestNode(servers, { engine: engine.url, directory, clock });
    await runContainer();
    engine.isHung = true;
    let hasLeft = false;
    void node.runner.removeAll().then(() => (hasLeft = true));
    await clock.skipUntil("the node has left", () => hasLeft);
    engine.isHung = false;
    await clock.skipUntil("the container is removed", () => engine.containers.size === 0);
  });
});
