import { describe, it } from "node:test";
import { RemovalFixture } from "./removal-fixture.ts";
import { check, KEEP_EXISTING_CHECKS, service } from "./support.ts";

const beat = check({ id: "beat", name: "beat", ttlMs: 600_000 });
const WEB = service("web", { port: 80, checks: [beat] });
const DISK = check({ id: "disk", name: "disk", ttlMs: 600_000 });

async function startWithWebService(clockOffsetMs = 0): Promise<RemovalFixture> {
  const fixture = await RemovalFixture.create();
  fixture.clockOffsetMs = clockOffsetMs;
  await fixture.start();
  await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
  await fixture.agent.registerCheck(DISK);
  await fixture.clock.pass(0);
  await fixture.waitForState("here beat,disk,web; there beat,disk,web; files 2");
  return fixture;
}

const ALL = "here beat,disk,web; there beat,disk,web; files 2";
const NO_WEB = "here disk; there disk; files 1";
const NO_DISK = "here beat,web; there beat,web; files 1";

describe("removal from the catalog", () => {
  it("does not restore a removed service even if the agent never received the response to its registration", async () => {
    const fixture = await RemovalFixture.create();
    await fixture.start();
    await fixture.agent.registerCheck(DISK);
    await fixture.clock.pass(0);
    fixture.mute = true;
    await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
    await fixture.remove({ serviceId: "web" });
    fixture.mute = false;
    await fixture.fullSync();
    await fixture.waitForState(NO_WEB);
  });

  it("drops the service at the next full sync if the agent was not notified", async () => {
    const fixture = await startWithWebService();
    await fixture.remove({ serviceId: "web" });
    await fixture.fullSync();
    await fixture.waitForState(NO_WEB);
  });

  it("immediately drops the removed service and keeps other registrations when the agent is notified", async () => {
    const fixture = await startWithWebService();
    await fixture.remove({ serviceId: "web" });
    fixture.agent.verifyRemoval({ serviceId: "web", checkId: "" });
    fixture.agent.verifyRemoval({ serviceId: "nobody", checkId: "" });
    fixture.agent.verifyRemoval({ serviceId: "", checkId: "disk" });
    await fixture.clock.pass(0);
    await fixture.waitForState(NO_WEB);
  });

  for (const restarts of [false, true]) {
    it(`keeps a re-registered service when an earlier snapshot is restored${restarts ? ", even if the agent has restarted" : ""}`, async () => {
      const fixture = await startWithWebService();
      for (const what of [{ serviceId: "web" }, { checkId: "disk" }]) await fixture.remove(what);
      await fixture.fullSync();
      const restore = fixture.takeSnapshot();
      await fixture.clock.pass(1_000);
      await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
      await fixture.agent.registerCheck(DISK);
      await fixture.waitForState(ALL);
      if (restarts) await fixture.restart();
      restore();
      await fixture.fullSync();
      await fixture.waitForState(ALL);
      await fixture.remove({ serviceId: "web" });
      await fixture.fullSync();
      await fixture.waitForState(NO_WEB);
    });
  }

  it("drops the service when a later snapshot is restored while the agent is down", async () => {
    const fixture = await startWithWebService();
    await fixture.stop();
    await fixture.remove({ serviceId: "web" });
    fixture.takeSnapshot()();
    await fixture.start();
    await fixture.waitForState(NO_WEB);
  });

  it("keeps the service if the agent is notified of a removal that did not happen", async () => {
    const fixture = await startWithWebService();
    fixture.agent.verifyRemoval({ serviceId: "web", checkId: "" });
    await fixture.fullSync();
    await fixture.waitForState(ALL);
  });

  it("does not restore a service that was removed while the agent was down", async () => {
    const fixture = await startWithWebService();
    await fixture.stop();
    await fixture.remove({ serviceId: "web" });
    await fixture.start();
    await fixture.fullSync();
    await fixture.waitForState(NO_WEB);
    await fixture.restart();
    await fixture.fullSync();
    await fixture.waitForState(NO_WEB);
  });

  it("does not let a check update restore a service that was removed during a partition", async () => {
    const fixture = await startWithWebService();
    fixture.cut = true;
    await fixture.remove({ serviceId: "web" });
    fixture.cut = false;
    await fixture.agent.report("beat", "passing", "fine");
    await fixture.clock.pass(0);
    await fixture.waitForState(NO_WEB);
  });

  it("drops an individually removed node check or service check", async () => {
    const fixture = await startWithWebService();
    await fixture.stop();
    await fixture.remove({ checkId: "disk" });
    await fixture.start();
    await fixture.fullSync();
    await fixture.waitForState(NO_DISK);
    fixture.removeNow({ checkId: "beat" });
    await fixture.agent.report("beat", "passing", "fine");
    await fixture.clock.pass(0);
    await fixture.waitForState("here web; there web; files 1");
    await fixture.restart();
    await fixture.fullSync();
    await fixture.waitForState("here web; there web; files 1");
  });

  it("restores all registrations when the whole node was removed", async () => {
    const fixture = await startWithWebService();
    await fixture.stop();
    fixture.removeNode();
    await fixture.start();
    await fixture.fullSync();
    await fixture.waitForState(ALL);
  });

  it("does not restore a removed service when its node is removed afterwards", async () => {
    const fixture = await startWithWebService();
    await fixture.stop();
    await fixture.remove({ serviceId: "web" });
    fixture.removeNode();
    await fixture.start();
    await fixture.fullSync();
    await fixture.waitForState(NO_WEB);
  });

  it("drops the sidecar along with its service", async () => {
    const fixture = await RemovalFixture.create();
    await fixture.start();
    await fixture.agent.registerService(
      service("web", { connect: { native: false, sidecar: service("") } }),
      KEEP_EXISTING_CHECKS,
    );
    await fixture.clock.pass(0);
    await fixture.stop();
    await fixture.remove({ serviceId: "web" });
    await fixture.start();
    await fixture.fullSync();
    await fixture.waitForState("here -; there -; files 0");
  });
});

describe("registration after a removal", () => {
  it("overrides the removal even if the agent is partitioned, restarts and registers the same definition", async () => {
    for (const again of [WEB, { ...WEB, port: 81 }]) {
      const fixture = await startWithWebService();
      fixture.cut = true;
      await fixture.remove({ serviceId: "web" });
      await fixture.agent.registerService(again, KEEP_EXISTING_CHECKS);
      await fixture.restart();
      fixture.cut = false;
      await fixture.fullSync();
      await fixture.waitForState(ALL);
    }
  });

  it("overrides a removal that the agent has not yet learned of", async () => {
    const fixture = await startWithWebService();
    await fixture.remove({ serviceId: "web" });
    await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
    fixture.agent.verifyRemoval({ serviceId: "web", checkId: "" });
    await fixture.fullSync();
    await fixture.waitForState(ALL);
  });

  it("allows the re-registered service to be removed again", async () => {
    const fixture = await startWithWebService();
    for (let round = 0; round < 3; round++) {
      await fixture.remove({ serviceId: "web" });
      await fixture.fullSync();
      await fixture.waitForState(NO_WEB);
      await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
      await fixture.clock.pass(0);
      await fixture.waitForState(ALL);
    }
  });

  it("overrides the removal of an individual check", async () => {
    const fixture = await startWithWebService();
    fixture.cut = true;
    await fixture.remove({ checkId: "beat" });
    await fixture.agent.registerCheck({ ...beat, serviceId: "web" });
    await fixture.restart();
    fixture.cut = false;
    await fixture.fullSync();
    await fixture.waitForState(ALL);
  });

  it("restores a configured service on reload and on restart", async () => {
    const fixture = await RemovalFixture.create();
    const definitions = [{ name: "web" }];
    await fixture.start(definitions);
    await fixture.remove({ serviceId: "web" });
    await fixture.fullSync();
    await fixture.waitForState("here -; there -; files 0");
    await fixture.agent.configure({ services: definitions, checks: [] });
    await fixture.clock.pass(0);
    await fixture.waitForState("here web; there web; files 0");
    await fixture.stop();
    await fixture.remove({ serviceId: "web" });
    await fixture.start(definitions);
    await fixture.waitForState("here web; there web; files 0");
  });
});

it("removes a service after its agent has restarted with an earlier clock", async () => {
  const fixture = await startWithWebService();
  await fixture.stop();
  fixture.clock.wallShiftMs = -3_600_000;
  fixture.cut = true;
  await fixture.start();
  await fixture.remove({ serviceId: "web" });
  fixture.cut = false;
  await fixture.fullSync();
  await fixture.waitForState(NO_WEB);
});

for (const offsetMs of [-3_600_000, 3_600_000]) {
  describe(`with the leader's clock ${offsetMs} ms ahead of the agent's`, () => {
    for (const restarts of [false, true]) {
      const suffix = restarts ? ", across a restart" : "";

      it(`keeps a service and a check that are registered again after their removal${suffix}`, async () => {
        const fixture = await startWithWebService(offsetMs);
        fixture.cut = restarts;
        for (const what of [{ serviceId: "web" }, { checkId: "disk" }]) await fixture.remove(what);
        await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
        await fixture.agent.registerCheck(DISK);
        if (restarts) await fixture.restart();
        fixture.cut = false;
        await fixture.fullSync();
        await fixture.waitForState(ALL);
      });

      it(`drops a service that is removed after it was registered again${suffix}`, async () => {
        const fixture = await startWithWebService(offsetMs);
        await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
        await fixture.remove({ serviceId: "web" });
        if (restarts) await fixture.restart();
        await fixture.fullSync();
        await fixture.waitForState(NO_WEB);
      });
    }

    it("keeps a re-registered service when a snapshot that contains its earlier removal is restored", async () => {
      const fixture = await startWithWebService(offsetMs);
      await fixture.remove({ serviceId: "web" });
      const restore = fixture.takeSnapshot();
      await fixture.agent.registerService(WEB, KEEP_EXISTING_CHECKS);
      await fixture.waitForState(ALL);
      restore();
      await fixture.fullSync();
      await fixture.waitForState(ALL);
    });
  });
}
