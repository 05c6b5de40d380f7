import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { LocalFileSystem } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { check, service, startAgent } from "./support.ts";

async function startWithDisk(t: TestContext) {
  const directory = createTempDirectory("unsaved");
  const { agent, catalog, clock } = await startAgent({ directory });
  t.after(async () => {
    await agent[Symbol.asyncDispose]();
    await removeDirectory(directory);
  });
  const fail = () => Promise.reject(new KvorumError("disk", "No space left"));
  return {
    agent,
    breakDisk: () => t.mock.method(LocalFileSystem.prototype, "replace", fail).mock,
    register(port: number, isTask = false): Promise<void> {
      const checks = [check({ id: `check-${port}`, ttlMs: 60_000, status: "passing" })];
      const options = { replaceExistingChecks: true, isTask };
      return agent.registerService(service("web", { port, checks }), options);
    },
    async readCatalog(): Promise<readonly unknown[]> {
      await clock.pass(0);
      const checks = [...catalog.checks].map(([id, { status }]) => `${id} ${status}`);
      return [catalog.services.get("web")?.port, ...checks];
    },
  };
}

describe("a registration that cannot be saved", () => {
  it("leaves no service or check in the catalog", async (t) => {
    const { agent, breakDisk, register, readCatalog } = await startWithDisk(t);
    breakDisk();
    await assert.rejects(register(1), /No space/);
    await assert.rejects(agent.registerCheck(check({ name: "node", ttlMs: 1_000 })), /No space/);
    assert.deepEqual(await readCatalog(), [undefined]);
  });

  it("leaves the saved definition in place, also if several fail together", async (t) => {
    const { breakDisk, register, readCatalog } = await startWithDisk(t);
    await register(1);
    breakDisk();
    await Promise.all([2, 3].map((port) => assert.rejects(register(port), /No space/)));
    assert.deepEqual(await readCatalog(), [1, "check-1 passing"]);
  });

  it("does not take back a later one that was saved", async (t) => {
    const { breakDisk, register, readCatalog } = await startWithDisk(t);
    let later: Promise<void> | undefined;
    const disk = breakDisk();
    disk.mockImplementation(async () => {
      disk.restore();
      later = register(2);
      throw new KvorumError("disk", "No space left");
    });
    await assert.rejects(register(1), /No space/);
    await later;
    assert.deepEqual(await readCatalog(), [2, "check-2 passing"]);
  });

  it("stays if it is that of a running task", async (t) => {
    const { breakDisk, register, readCatalog } = await startWithDisk(t);
    breakDisk();
    await assert.rejects(register(1, true), /No space/);
    assert.deepEqual(await readCatalog(), [1, "check-1 passing"]);
  });
});
