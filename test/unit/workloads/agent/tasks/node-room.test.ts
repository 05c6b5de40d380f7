import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { describe, it, type TestContext } from "node:test";
import { LocalPrivateFileWriter } from "../../../../../src/lib/platform/fs/private-files.ts";
import { realClock } from "../../../../../src/lib/platform/time/clock.ts";
import type { TaskRow } from "../../../../../src/model/workload/index.ts";
import { FILE_UPDATE_RETRY_MS } from "../../../../../src/workloads/agent/tasks/limits.ts";
import { FileDemand, NodeRoomGuard } from "../../../../../src/workloads/agent/tasks/node-room.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";
import { dataRow, supervisedTask, untilStatus } from "./supervised.ts";

const MIB = 1024 * 1024;

function createConfig(name: string, text: string) {
  const row = dataRow(name, { key: text });
  return { ...row, spec: { ...row.spec, Data: btoa(text) } };
}

function mountConfig(name: string) {
  const File = { Name: "c", UID: "0", GID: "0", Mode: 0o444 };
  return { Image: "a", Configs: [{ ConfigID: `id-${name}`, ConfigName: name, File }] };
}

function createVolumeTask(Name: string): TaskRow {
  return supervisedTask({
    ContainerSpec: { Image: "a", Mounts: [{ Type: "task", Source: "v", Target: "/v" }] },
    Volumes: [{ Name: "v", Files: [{ Path: "", Mode: 0o644, Data: { Kind: "config", Name } }] }],
  });
}

const CONSUMERS: Readonly<Record<string, (config: string) => TaskRow>> = {
  "a Swarm config": (name) => task(mountConfig(name)),
  "a supervised container's config": (name) => supervisedTask({ ContainerSpec: mountConfig(name) }),
  "a process's config": (name) =>
    task({ ...mountConfig(name), Image: "process", Command: ["sleep", "100"] }),
  "a file volume": createVolumeTask,
  variables: (Name) =>
    supervisedTask({
      ContainerSpec: { Image: "a", EnvSources: [{ Name: "", Data: { Kind: "config", Name } }] },
    }),
};

/** Starts a node whose free space the test controls. */
async function startNode(t: TestContext) {
  const room = { resource: "space", path: "/run", capacity: 100 * MIB, free: 5 * MIB };
  t.mock.method(LocalPrivateFileWriter.prototype, "measureRoom", async () => [room]);
  t.mock.method(LocalPrivateFileWriter.prototype, "createMemoryDirectory", async () => undefined);
  const directory = createTempDirectory("room");
  const servers = new FakeServers();
  const configs = [createConfig("large", "x".repeat(MIB)), createConfig("small", "x")];
  servers.assigned = { ...servers.assigned, configs };
  const engine = await MockEngine.start(directory);
  const timers = t.mock.fn(realClock.after);
  const clock = { ...realClock, after: timers };
  const node = new TestNode(servers, { directory, engine: engine.url, processes: true, clock });
  t.after(async () => {
    await node.runner.removeAll();
    await node[Symbol.asyncDispose]();
    await engine.close();
    removeDirectory(directory);
  });
  /** Runs the callback of the latest timer with this delay. */
  const expire = (ms: number): void =>
    timers.mock.calls.findLast((call) => call.arguments[0] === ms)?.arguments[1]();
  return { room, servers, node, directory, expire };
}

describe("a node that is nearly full [slow]", () => {
  for (const [kind, createTask] of Object.entries(CONSUMERS))
    it(`starts a small task with ${kind}, and a large one only once it fits`, async (t) => {
      const { room, servers } = await startNode(t);
      const [large, small] = [createTask("large"), createTask("small")];
      servers.assign(large);
      await untilStatus(servers, large, (status) =>
        JSON.stringify(status).includes("cannot spare 1.0 MiB of space in /run"),
      );
      servers.assign(small);
      await untilStatus(servers, small, ({ state }) => state === "running");
      room.free = 12 * MIB;
      const status = await untilStatus(servers, large, ({ state }) => state === "running");
      assert.equal(status.error, "");
      assert.equal(status.containers?.[0]?.restarts ?? 0, 0);
    });

  it("keeps the old files of a running task until the new ones fit", async (t) => {
    const { room, servers, node, directory, expire } = await startNode(t);
    const row = createVolumeTask("small");
    servers.assign(row);
    const status = await untilStatus(servers, row, ({ state }) => state === "running");
    const getSize = (): number => statSync(`${directory}/files/${row.id}/volume-v/key`).size;
    servers.assigned = { ...servers.assigned, configs: [createConfig("small", "x".repeat(MIB))] };
    servers.assign({ ...row, status });
    await until("a warning", () => node.log.some((line) => line.includes("cannot spare")));
    assert.equal(getSize(), 1);
    room.free = 12 * MIB;
    await until("the update", () => {
      expire(FILE_UPDATE_RETRY_MS);
      return getSize() === MIB;
    });
  });
});

it("writes the files of smaller tasks first", async () => {
  const guard = new NodeRoomGuard(async () => []);
  const order: number[] = [];
  const writes = [60, 50, 2].map((mebibytes) => {
    const demand = new FileDemand();
    demand.add(mebibytes * MIB, 1);
    return guard.enqueueWrite(demand, async () => order.push(mebibytes));
  });
  await Promise.all(writes);
  assert.deepEqual(order, [2, 50, 60]);
});
