import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type FileSystem, realClock } from "../../../../../src/lib/platform/index.ts";
import { type Explanation, explain } from "../../../../../src/model/index.ts";
import { HostShutdownTracker } from "../../../../../src/workloads/agent/tasks/host-shutdown.ts";
import type { TaskExit } from "../../../../../src/workloads/agent/tasks/interfaces.ts";

/** Returns the error that an agent reports, if its previous run had the boot ID `first`. */
async function explainCleanExit(bootId: string, error?: Explanation): Promise<string | undefined> {
  const files = { read: async () => Buffer.from("first"), replace: async () => undefined };
  const tracker = new HostShutdownTracker({
    probe: { getBootId: async () => bootId, isShuttingDown: async () => false },
    files: files as unknown as FileSystem,
    path: "boot-id",
    clock: realClock,
  });
  await tracker.load();
  return (await tracker.explain({ info: { exitCode: 0 }, error } as TaskExit, true)).error?.Text;
}

describe("an exit with status 0 while the agent is down", () => {
  it("is attributed to a reboot if the engine stopped the container", async () => {
    assert.equal(await explainCleanExit("second", explain("engine-stopped")), "the node shut down");
  });

  it("remains a failure if only the engine restarted", async () => {
    assert.equal(
      await explainCleanExit("first", explain("engine-stopped")),
      "the Docker Engine stopped",
    );
  });

  it("remains a completion if the driver reports no error", async () => {
    assert.equal(await explainCleanExit("second"), undefined);
  });
});
