import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { CgroupManager } from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import type { TaskAssignment } from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { applyCgroupLimits } from "../../../../../src/workloads/agent/tasks/process/setup.ts";
import { createWarningLog } from "../../../../support/warning-log.ts";

describe("a process task whose cgroup cannot be created", () => {
  function applyLimits(Limits: object, warnings: string[] = []): Promise<void> {
    const spec = { ContainerSpec: { Image: "process" }, Resources: { Limits } };
    const work = { task: { id: "t1", spec } } as TaskAssignment;
    const groups: Pick<CgroupManager, "put"> = {
      put: () => Promise.reject(new KvorumError("unavailable", "read-only")),
    };
    const logger = createWarningLog(warnings);
    return applyCgroupLimits(work, 1, { limitedGroups: groups as CgroupManager, logger });
  }

  it("fails if it has a limit", async () => {
    for (const limits of [{ MemoryBytes: 2 ** 25 }, { NanoCPUs: 1e9 }, { Pids: 20 }])
      await assert.rejects(applyLimits(limits), /resource limits: read-only/);
  });

  it("runs with a warning if it has no limit", async () => {
    const warnings: string[] = [];
    await applyLimits({}, warnings);
    assert.match(warnings.join(), /in the agent's cgroup/);
  });
});
