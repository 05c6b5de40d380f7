import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { LinuxCgroupManager } from "../../../../src/lib/platform/process/cgroups.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

describe("control groups", () => {
  const limits = { memoryBytes: 64 * 2 ** 20, processors: 0.5, processes: 20 };

  it("apply all limits in one cgroup v2 group and enable the controllers in its parent groups", async () => {
    const root = createTempDirectory("groups");
    writeFileSync(join(root, "cgroup.controllers"), "cpu memory pids");
    const groups = new LinuxCgroupManager({ root });
    await groups.put("task1", 4321, limits);
    const read = (...path: readonly string[]): string => readFileSync(join(root, ...path), "utf8");
    assert.deepEqual(
      [read("cgroup.subtree_control"), read("kvorum", "cgroup.subtree_control")],
      Array(2).fill("+memory +cpu +pids"),
    );
    const files = ["memory.max", "cpu.max", "pids.max", "cgroup.procs"].map((file) =>
      read("kvorum", "task1", file),
    );
    assert.deepEqual(files, ["67108864", "50000 100000", "20", "4321"]);
    assert.equal(await groups.ranOutOfMemory("task1"), false);
    writeFileSync(join(root, "kvorum", "task1", "memory.events"), "low 0\noom 1\noom_kill 1\n");
    assert.equal(await groups.ranOutOfMemory("task1"), true);
    removeDirectory(root);
  });

  it("are created under the delegated cgroup and apply the memory limit to swap too", async () => {
    const root = createTempDirectory("groups");
    const task = join(root, "tasks.service", "task1");
    mkdirSync(task, { recursive: true });
    writeFileSync(join(root, "cgroup.controllers"), "cpu memory pids");
    writeFileSync(join(task, "memory.swap.max"), "max");
    const groups = new LinuxCgroupManager({ root, delegated: "/tasks.service" });
    await groups.put("task1", 4321, limits);
    assert.equal(readFileSync(join(task, "memory.swap.max"), "utf8"), "67108864");
    await groups.put("unlimited", 4322, {
      memoryBytes: undefined,
      processors: undefined,
      processes: undefined,
    });
    assert.equal(readFileSync(join(root, "tasks.service/unlimited/cgroup.procs"), "utf8"), "4322");
    assert.deepEqual(readdirSync(root).sort(), ["cgroup.controllers", "tasks.service"]);
    removeDirectory(root);
  });

  it("report which controllers are unavailable", async () => {
    const root = createTempDirectory("groups");
    mkdirSync(join(root, "pids/kvorum"), { recursive: true });
    writeFileSync(join(root, "pids/kvorum/cgroup.procs"), "");
    assert.deepEqual(await new LinuxCgroupManager({ root }).checkLimits(), {
      cause: "ENOENT",
      working: ["pids"],
    });
    removeDirectory(root);
  });

  it("reject with unavailable when the hierarchy is not writable", async () => {
    const root = createTempDirectory("groups");
    writeFileSync(join(root, "cgroup.controllers"), "cpu memory pids");
    // Writing to a directory fails, which simulates a permission error.
    mkdirSync(join(root, "cgroup.subtree_control"));
    await assert.rejects(new LinuxCgroupManager({ root }).put("task1", 4321, limits), {
      code: "unavailable",
      message: /^Control groups cannot be used: /,
    });
    removeDirectory(root);
  });
});
