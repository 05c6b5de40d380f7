import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { TaskRow, TaskStatus } from "../../../../../src/model/workload/index.ts";
import { REGISTRY_TIMEOUT_MS } from "../../../../../src/workloads/agent/tasks/limits.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";

const DIGEST = `sha256:${"a".repeat(64)}`;

describe("pulling images", { timeout: 120_000 }, () => {
  let directory = "";
  let servers: FakeServers;
  let clock: SkippingClock;
  let engine: MockEngine;
  let node: TestNode;
  beforeEach(async () => {
    directory = createTempDirectory("images");
    servers = new FakeServers();
    clock = new SkippingClock();
    engine = await MockEngine.start(directory);
    node = new TestNode(servers, { engine: engine.url, directory, clock });
  });
  afterEach(async () => {
    await node[Symbol.asyncDispose]();
    await engine[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  function assign(Image: string, more: Partial<TaskRow> = {}): string {
    const container = task({ Image }, more);
    servers.assign(container);
    return container.id;
  }
  const getStatus = (id: string): TaskStatus | undefined => servers.tasks.get(id)?.status;

  const cases: readonly (readonly [image: string, isLocal: boolean, pulls: number])[] = [
    ["app", true, 2],
    ["registry.invalid:5000/team/app:1", true, 2],
    ["app:1", false, 2],
    [`app:1@${DIGEST}`, true, 0],
    [`app@${DIGEST}`, false, 1],
    [DIGEST, true, 0],
  ];
  for (const [image, isLocal, pulls] of cases) {
    it(`pulls ${image.slice(0, 32)} ${pulls} times for two tasks when the image is ${isLocal ? "present" : "missing"} locally`, async () => {
      engine.hasImage = isLocal;
      for (let count = 0; count < 2; count++) await servers.reached(assign(image), "running");
      assert.equal(engine.pulls, pulls);
    });
  }

  for (const status of [404, 500, 503]) {
    it(`uses the local image if the pull fails with status ${status}`, async () => {
      engine.onPull = (response) => response.writeHead(status).end('{"message":"no luck"}');
      await servers.reached(assign("app"), "running");
    });
  }

  it("rejects the task with the registry's error if there is no local image", async () => {
    engine.hasImage = false;
    engine.onPull = (response) => response.end('{"error":"access denied"}\n');
    assert.equal(
      (await servers.reached(assign("app"), "rejected")).error,
      "No such image: app; it cannot be pulled: access denied",
    );
  });

  it("does not wait for an unresponsive registry again after the first timeout", async () => {
    engine.onPull = () => undefined;
    const first = assign("app");
    await clock.skipUntil("the first task runs", () => getStatus(first)?.state === "running");
    const waitedMs: number[] = [];
    clock.onTimer = (ms) => waitedMs.push(ms);
    await servers.reached(assign("app", { specIndex: 2 }), "running");
    assert.ok(!waitedMs.includes(REGISTRY_TIMEOUT_MS));
  });

  it("waits for a slow download instead of starting the outdated local image", async () => {
    let finish: (() => void) | undefined;
    engine.onPull = (response) => {
      response.write('{"status":"Pulling from app"}\n');
      finish = () => response.end();
    };
    const id = assign("app");
    await until("the download has begun", () => finish !== undefined);
    await clock.skip(3 * REGISTRY_TIMEOUT_MS);
    assert.equal(engine.containers.size, 0);
    finish?.();
    await servers.reached(id, "running");
  });

  it("stops a task while its image is still being pulled", async () => {
    engine.hasImage = false;
    engine.onPull = () => undefined;
    const id = assign("app");
    await until("the pull has begun", () => engine.pulls > 0);
    servers.setDesiredState(id, "shutdown");
    await servers.reached(id, "shutdown");
  });
});
