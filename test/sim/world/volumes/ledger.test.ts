import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimContainer } from "../../docker/container.ts";
import { SimEngine } from "../../docker/engine.ts";
import { buildImage, SimRegistry } from "../../docker/images.ts";
import { SimRandom } from "../../engine/random.ts";
import { Scheduler } from "../../engine/scheduler.ts";
import { DataLedger } from "./ledger.ts";
import { DATA_PATH } from "./workloads.ts";

/** Creates two engines. A program has run on the first, and its container is gone. */
function createSite({ mustWait = true } = {}) {
  const scheduler = new Scheduler();
  const common = { scheduler, random: new SimRandom(1), registry: new SimRegistry() };
  const first = new SimEngine({ ...common, name: "h1" });
  const second = new SimEngine({ ...common, name: "h2" });
  const ledger = new DataLedger(
    scheduler,
    [first, second],
    [{ name: "db", scope: "workload" }],
    () => mustWait,
  );
  first.removeContainer(start(first), { withVolumes: true });
  return { first, second, ledger, getFailure: () => scheduler.failure?.message ?? "" };
}

function start(engine: SimEngine, revision = 1): SimContainer {
  engine.images.set("db:1", buildImage("db:1", {}));
  const container = engine.createContainer("", {
    Image: "db:1",
    Env: ["WORKLOAD=db", `REVISION=${revision}`],
    Labels: { "com.docker.swarm.task.id": engine.generateId() },
    HostConfig: { Mounts: [{ Type: "volume", Source: "data", Target: DATA_PATH }] },
  });
  container.start();
  return container;
}

describe("the ledger of volume data", () => {
  it("rejects a start on an empty volume while another node has the data", () => {
    const { second, getFailure } = createSite();
    start(second);
    assert.match(getFailure(), /^current data: .* empty volume data on h2, .* is on h1/);
  });

  it("accepts a move, and rejects a return to its source", () => {
    const { first, second, getFailure } = createSite();
    second.ensureVolume("data").contents.push(...first.getVolume("data").contents);
    start(second).exit(0);
    assert.equal(getFailure(), "");
    start(first);
    assert.match(getFailure(), /^current data: .* stale volume data on h1/);
  });

  it("rejects a second writer, but not the successor of one that lost power", () => {
    const { first, getFailure } = createSite();
    start(first);
    first.powerOff();
    first.powerOn();
    start(first);
    assert.equal(getFailure(), "");
    start(first);
    assert.match(getFailure(), /^one writer/);
  });

  it("accepts a requested deletion, and protects the next deployment's data", () => {
    const { first, ledger, getFailure } = createSite();
    ledger.allowDeletion("db", 1);
    first.removeVolume(first.getVolume("data"));
    first.removeContainer(start(first, 2), { withVolumes: true });
    assert.equal(getFailure(), "");
    first.removeVolume(first.getVolume("data"));
    assert.match(getFailure(), /^no data loss/);
  });

  it("rejects an empty start after a prune only if the task must wait", () => {
    for (const mustWait of [true, false]) {
      const { first, ledger, getFailure } = createSite({ mustWait });
      ledger.prune(first);
      start(first);
      assert.match(getFailure(), mustWait ? /is missing/ : /^$/);
    }
  });

  it("rejects a stale copy after a prune, even if the task may start empty", () => {
    const { first, second, ledger, getFailure } = createSite({ mustWait: false });
    second.ensureVolume("data").contents.push(...first.getVolume("data").contents);
    start(second).exit(0);
    ledger.prune(second);
    start(first);
    assert.match(getFailure(), /^current data: .* stale volume data on h1/);
  });
});
