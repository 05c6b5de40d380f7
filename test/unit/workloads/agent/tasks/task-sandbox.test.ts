import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Mount, TaskRow, TaskSpec } from "../../../../../src/model/workload/index.ts";
import { needsSandboxContainer } from "../../../../../src/workloads/agent/tasks/docker/task-sandbox.ts";
import { supervisedTask } from "./supervised.ts";

const NETWORK = { networkId: "n", aliases: [], addresses: ["10.0.0.5/24"] };
const MOUNT: Mount = { Type: "task", Source: "data", Target: "/data" };

function createTask(spec: Partial<TaskSpec>, row: Partial<TaskRow> = {}): TaskRow {
  return { ...supervisedTask({ ContainerSpec: {}, ...spec }), networks: [NETWORK], ...row };
}

describe("a sandbox container", () => {
  it("is not needed for one container with an assigned address", () => {
    assert.equal(needsSandboxContainer(createTask({})), false);
  });

  it("is not needed for a volume of files, even with a subpath", () => {
    const Mounts = [{ ...MOUNT, VolumeOptions: { Subpath: "a" } }];
    const task = createTask({ Volumes: [{ Name: "data", Files: [] }], ContainerSpec: { Mounts } });
    assert.equal(needsSandboxContainer(task), false);
  });

  const cases = {
    "a sidecar": createTask({ Sidecars: [{ Name: "side" }] }),
    "an init container": createTask({ InitContainers: [{ Name: "init" }] }),
    "no cluster network": createTask({}, { networks: [] }),
    "two networks": createTask({}, { networks: [NETWORK, { ...NETWORK, networkId: "m" }] }),
    "no assigned address": createTask({}, { networks: [{ ...NETWORK, addresses: [] }] }),
    "a published port": createTask(
      {},
      { ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 0, PublishMode: "host" }] },
    ),
    "a shared PID namespace": createTask({ PidMode: "task" }),
    "a scratch volume": createTask({
      Volumes: [{ Name: "data", Scratch: { InMemory: true } }],
      ContainerSpec: { Mounts: [MOUNT] },
    }),
    "a subpath of an engine volume": createTask({
      ContainerSpec: { Mounts: [{ ...MOUNT, Type: "volume", VolumeOptions: { Subpath: "a" } }] },
    }),
  };
  for (const [name, task] of Object.entries(cases)) {
    it(`is needed for a task with ${name}`, () => {
      assert.equal(needsSandboxContainer(task), true);
    });
  }
});
