import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { afterEach, beforeEach, describe, it, mock } from "node:test";
import {
  buildTaskName,
  hasTaskContainerExited,
  isTaskAwaitingHealth,
  isTaskReady,
  STACK_SERVICE_LABEL,
  type TaskRow,
} from "../../../../../src/model/workload/index.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";

describe("a task of a Compose project [slow]", { timeout: 120_000 }, () => {
  let directory = "";
  let servers: FakeServers;
  beforeEach(() => {
    directory = createTempDirectory("lifecycle");
    servers = new FakeServers();
  });
  afterEach(() => removeDirectory(directory));

  function assign(container: TaskRow["spec"]["ContainerSpec"]): TaskRow {
    const row = task(container, { serviceLabels: { [STACK_SERVICE_LABEL]: "web" } });
    servers.assign({ ...row, spec: { ...row.spec, RestartPolicy: { Condition: "on-failure" } } });
    return row;
  }
  async function waitUntilUnhealthy({ id }: TaskRow): Promise<TaskRow["status"]> {
    await until("the check fails", () => servers.tasks.get(id)?.status.cause === "unhealthy");
    const row = servers.tasks.get(id) ?? assert.fail();
    assert.ok(isTaskAwaitingHealth(row));
    return row.status;
  }

  for (const [engineStart, state, when] of [
    ["2026-01-01T00:00:00Z", "complete", "has kept running"],
    ["2026-01-03T00:00:00Z", "failed", "has restarted"],
  ] as const)
    it(`is ${state} after an exit with status 0 if the engine ${when}`, async () => {
      await using engine = await MockEngine.start(directory);
      engine.networks = [{ Name: "bridge", Created: engineStart }];
      await using _node = new TestNode(servers, { engine: engine.url, directory });
      const row = assign({ Image: "a" });
      await servers.reached(row.id, "running");
      engine.exit(buildTaskName(row), 0);
      assert.equal((await servers.ended(row.id)).state, state);
    });

  it("names the engine as the cause if it was killed by the engine's restart", async () => {
    await using engine = await MockEngine.start(directory);
    engine.networks = [{ Name: "bridge", Created: "2026-01-03T00:00:00Z" }];
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const row = assign({ Image: "a" });
    await servers.reached(row.id, "running");
    engine.exit(buildTaskName(row), 137);
    assert.match((await servers.ended(row.id)).error, /\(137\): the Docker Engine stopped$/);
  });

  it("waits as a sidecar until its owner has a container", async () => {
    await using engine = await MockEngine.start(directory);
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const owner = task({ Image: "a" });
    const row = task({ Image: "a" }, { slot: 2, networkTaskId: owner.id });
    const NetworkOwner = { Service: "web", Aliases: [] };
    servers.assign({ ...row, spec: { ...row.spec, NetworkOwner } });
    const getError = (): string => servers.tasks.get(row.id)?.status.error ?? "";
    await until("the sidecar misses its owner", () => getError() !== "");
    assert.equal(servers.tasks.get(row.id)?.status.state, "preparing");
    servers.assign(owner);
    await until("the sidecar is prepared", () => engine.containers.has(buildTaskName(row)));
  });

  it("survives failing health checks only until it has been healthy", async () => {
    await using engine = await MockEngine.start(directory);
    const Log = [{ ExitCode: 1, Output: "no such\nfile\n" }];
    engine.health = { Status: "unhealthy", Log };
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const row = assign({ Image: "a" });
    assert.match((await waitUntilUnhealthy(row)).error, /\(no such file\).*start_period/);
    const setHealth = (Status: string): void => {
      engine.health = { Status, Log };
      const Attributes = engine.containers.get(buildTaskName(row))?.labels ?? {};
      const Action = `health_status: ${Status}`;
      engine.emit({ Type: "container", Action, Actor: { ID: "c", Attributes } });
    };
    setHealth("healthy");
    await servers.reached(row.id, "running");
    setHealth("unhealthy");
    assert.match((await servers.ended(row.id)).error, /unhealthy container: no such file$/);
  });

  it("is never ready if its supervised container exits before it is healthy", async () => {
    await using engine = await MockEngine.start(directory);
    engine.health = { Status: "starting" };
    await using node = new TestNode(servers, { engine: engine.url, directory });
    const registered = mock.method(node.registered, "set");
    const row = task({ Image: "a", Hooks: {} });
    servers.assign(row);
    await until("the container runs", () => isTaskAwaitingHealth(servers.tasks.get(row.id) ?? row));
    engine.exit(servers.tasks.get(row.id)?.status.containerId ?? "", 1);
    assert.equal((await servers.ended(row.id)).exitCode, 1);
    assert.ok(!registered.mock.calls.some(({ arguments: [, instance] }) => instance?.isReady));
    assert.ok(
      !servers.reports.flatMap(({ statuses }) => statuses).some(({ status }) => status.ready),
    );
  });

  it("keeps running without being ready while the leader spares it", async () => {
    await using engine = await MockEngine.start(directory);
    const report = servers.report.bind(servers);
    let verdict = "spare";
    servers.report = async (request) => ({ ...(await report(request)), verdict });
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const row = assign({ Image: "a" });
    await servers.reached(row.id, "running");
    const container = engine.containers.get(buildTaskName(row)) ?? assert.fail();
    const countReviews = () => servers.reports.filter(({ unhealthyTask }) => unhealthyTask).length;
    const setFailures = async (FailingStreak: number): Promise<void> => {
      const reviews = countReviews() + Math.sign(FailingStreak);
      engine.health = { Status: FailingStreak > 0 ? "unhealthy" : "healthy", FailingStreak };
      const Actor = { ID: "c", Attributes: container.labels };
      engine.emit({
        Type: "container",
        Action: "health_status",
        Actor,
        timeNano: engine.calls.length,
      });
      await until("the leader is asked", () => countReviews() >= reviews);
    };
    const isReady = () => isTaskReady(servers.tasks.get(row.id) ?? row);
    for (const failures of [3, 9]) await setFailures(failures);
    await until("the task is not ready", () => !isReady());
    verdict = "confirm";
    for (const failures of [10, 11, 0]) await setFailures(failures);
    await until("the task is ready again", isReady);
    assert.equal(container.state, "running");
    for (const failures of [3, 5]) await setFailures(failures);
    assert.equal((await servers.ended(row.id)).cause, "unhealthy");
  });

  it("is out of service once it has exited, although its engine no longer answers", async () => {
    await using engine = await MockEngine.start(directory);
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const row = assign({ Image: "a" });
    await servers.reached(row.id, "running");
    engine.exit(buildTaskName(row), 0);
    engine.isHung = true;
    const getRow = (): TaskRow => servers.tasks.get(row.id) ?? row;
    await until("the exit is reported", () => hasTaskContainerExited(getRow()));
    assert.equal(isTaskReady(getRow()), false);
  });

  it("reports a paused container until it is unpaused", async () => {
    await using engine = await MockEngine.start(directory);
    await using node = new TestNode(servers, { engine: engine.url, directory });
    const row = assign({ Image: "a" });
    await servers.reached(row.id, "running");
    const Attributes = engine.containers.get(buildTaskName(row))?.labels ?? {};
    for (const Action of ["pause", "unpause"]) {
      engine.isPaused = Action === "pause";
      engine.emit({ Type: "container", Action, Actor: { ID: "c", Attributes } });
      await until(
        `the ${Action} is reported`,
        () => servers.tasks.get(row.id)?.status.error.includes("paused") === engine.isPaused,
      );
      await until("the catalog follows", () => node.registered.has(row.id) !== engine.isPaused);
      assert.equal(servers.tasks.get(row.id)?.status.state, "running");
    }
  });

  it("survives a slow start as a plain process", async () => {
    await using node = new TestNode(servers, { engine: undefined, directory, processes: true });
    const Healthcheck = { Test: ["CMD", "ls", `${directory}/ok`], Interval: 2e7, Retries: 1 };
    const row = assign({ Image: "process", Args: ["sleep", "1000"], Healthcheck });
    await waitUntilUnhealthy(row);
    writeFileSync(`${directory}/ok`, "");
    await servers.reached(row.id, "running");
    await node.runner.removeAll();
  });
});
