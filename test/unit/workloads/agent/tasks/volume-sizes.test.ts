import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { VOLUME_SIZE_DELAY_MS } from "../../../../../src/workloads/agent/tasks/limits.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers } from "./servers.ts";

describe("the size of a volume", { timeout: 60_000 }, () => {
  it("is measured again when a container unmounts the volume", async (test) => {
    const directory = createTempDirectory("sizes");
    test.after(() => removeDirectory(directory));
    await using engine = await MockEngine.start(directory);
    const usage = { Size: 0 };
    engine.volumes = [{ Name: "data", Driver: "local", UsageData: usage }];
    const servers = new FakeServers();
    const report = servers.report.bind(servers);
    servers.report = async (...args) => ({ ...(await report(...args)), hasInventory: true });
    // Time stands still except when the test advances it, so the periodic measurement is never due.
    let nowMs = 0;
    const clock = new SkippingClock();
    test.mock.method(clock, "now", () => nowMs);
    await using _node = new TestNode(servers, { engine: engine.url, directory, clock });
    const getSize = () =>
      servers.reports.flatMap(({ volumeSizes = [] }) => volumeSizes).at(-1)?.bytes;
    await until("the volume is reported", () => servers.reports.some(({ inventory }) => inventory));
    nowMs += VOLUME_SIZE_DELAY_MS;
    await clock.skipUntil("the volume is measured", () => getSize() === 0);

    usage.Size = 500;
    await new Promise<void>((resolve) => {
      clock.onTimer = (ms) => ms === VOLUME_SIZE_DELAY_MS && resolve();
      engine.emit({
        Type: "volume",
        Action: "unmount",
        Actor: { ID: "data", Attributes: {} },
        timeNano: 1,
      });
    });
    nowMs += VOLUME_SIZE_DELAY_MS;
    await clock.skipUntil("the volume is measured again", () => getSize() !== 0);
    assert.equal(getSize(), 500);
  });
});
