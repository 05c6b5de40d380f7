import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import type { RunningClient } from "../../../../src/daemon/roles/index.ts";
import { TaskServiceRegistrar } from "../../../../src/workloads/daemon/node/registrations.ts";
import { startAgent } from "../../agent/discovery/support.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";

it("keeps the check of a healthy task passing after its agent restarts", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "kvorum-registrations-"));
  t.after(() => rm(directory, { recursive: true, maxRetries: 3 }));
  const task = { id: "t1", service: "web", tags: [], meta: {}, address: "", port: 0 };
  for (const run of ["first run", "second run"]) {
    const { agent, clock } = await startAgent({ directory });
    await using local = agent;
    const { logger } = new TestLog();
    const registrar = new TaskServiceRegistrar({ local } as RunningClient, { clock, logger });
    const registerService = t.mock.method(local, "registerService");
    registrar.register({ ...task, hasHealthCheck: true });
    await registerService.mock.calls[0]?.result;
    assert.equal(local.checks()[0]?.status, "passing", run);
  }
});
