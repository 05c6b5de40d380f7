import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { SAFE_TO_REPEAT } from "../../../../../src/model/index.ts";
import {
  isTransferActive,
  type TaskSpec,
  type TransferRequest,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { runTransaction } from "../../../../../src/workloads/orchestrator/control/transaction.ts";
import { adoptVolumes } from "../../../../../src/workloads/orchestrator/control/volumes/adopt.ts";
import { rebindVolumes } from "../../../../../src/workloads/orchestrator/control/volumes/rebind.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { seeded } from "../support/fake-swarm.ts";
import { IMPORTED, TransferWorld } from "./world.ts";

const MOVE = { kind: "move", volume: "data", node: "n2" } as const;
const IMPORT = { kind: "import", volume: "data", keepsSetuid: false } as const;
const EXPORT = { kind: "export", volume: "data", stopsTasks: true } as const;
const SEEDS = 20;

/** Starts `db` with the volumes `data` and `wal` on n1, and then adds n2 and n3. */
async function startDatabase(
  seed = 1,
  addMore?: (world: TransferWorld) => void,
): Promise<TransferWorld> {
  const world = new TransferWorld(seed);
  await world.addNode("n1");
  world.addService("db", ["data", "wal"]);
  addMore?.(world);
  await world.run(700);
  for (const name of ["n2", "n3"]) await world.addNode(name);
  await world.run(100);
  return world;
}

/** Waits until nothing is in progress, `db` runs, and only tracked copies exist. Returns its node. */
async function settle(world: TransferWorld): Promise<string> {
  const isSettled = (): boolean =>
    ![...world.swarm.view.volumes.entries()].some(([, row]) => isTransferActive(row)) &&
    world.swarm.running("db").length === 1 &&
    ["data", "wal"].every((name) => {
      const { binding, staleCopies = [], hold } = world.row(name);
      const tracked = [binding, ...staleCopies].map((place) => place?.nodeId);
      const isClean = [...world.machines].every(([nodeId, { volumes }]) => {
        const volume = volumes.get(name);
        return volume === undefined || (tracked.includes(nodeId) && volume.staged === undefined);
      });
      return isClean && hold === undefined;
    });
  await world.runUntil("the transfers have ended and db runs", isSettled);
  await world.run(100);
  const nodeId = world.row("data").binding?.nodeId ?? "";
  assert.deepEqual(world.swarm.running("db"), [`1@${nodeId}`]);
  return nodeId;
}

const reachPhase = (world: TransferWorld, phase: string): Promise<void> =>
  world.runUntil(`the phase is ${phase}`, () => world.row("data").transfer?.phase === phase);
const takeSnapshot = ({ swarm }: TransferWorld): Buffer =>
  Buffer.concat([...swarm.store.snapshot().chunks()]);

async function skipTwoMinutes(world: TransferWorld): Promise<void> {
  world.swarm.clock.wallOffsetMs += 120_000;
  await world.run(1_000);
}

describe("a move [slow]", () => {
  function changeWal(world: TransferWorld, fields: Partial<VolumeRow>): void {
    const put = { ...omitStoreMetadata(world.row("wal")), ...fields };
    world.swarm.write([{ table: "volumes", seen: undefined, put }]);
  }

  it("does not call the data missing before the target has listed it", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    world.reportsInventory = false;
    await reachPhase(world, "starting");
    await world.run(500);
    const errors = world.swarm.tasks("db").map(({ status }) => status.error);
    assert.match(errors.join(), /waiting for n2 to report/);
    world.reportsInventory = true;
    assert.equal(await settle(world), "n2");
  });

  it("fails and reports missing data if the new copy is deleted before its first use", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    world.reportsInventory = false;
    await reachPhase(world, "starting");
    await world.run(500);
    world.machine("n2").volumes.delete("wal");
    world.reportsInventory = true;
    await world.run(65_000);
    assert.equal(world.row("wal").transfer?.phase, "failed");
    const errors = world.swarm.tasks("db").map(({ status }) => status.error);
    assert.match(errors.join(), /volume wal is missing on node n2/);
    assert(world.machine("n1").volumes.has("wal"));
  });

  for (const kind of ["backup", "restore"] as const)
    it(`waits for a queued ${kind} while the tasks keep running`, async () => {
      await using world = await startDatabase();
      const expiresAt = world.swarm.clock.wall() + 60_000;
      changeWal(world, { backup: { job: { id: "job", kind, nodeId: "n1", expiresAt } } });
      const { warnings } = await world.transfers.start(
        { kind: "drain", node: "n1" },
        SAFE_TO_REPEAT,
      );
      assert.match(String(warnings), /wal@n1 waits until its/);
      await world.run(3_000);
      assert.equal(world.row("wal").transfer?.phase, "preparing");
      assert.deepEqual(world.swarm.running("db"), ["1@n1"]);
      changeWal(world, { backup: {} });
      assert.notEqual(await settle(world), "n1");
    });

  for (const request of [IMPORT, EXPORT])
    it(`shares its wait for a queued backup with an ${request.kind}`, async () => {
      await using world = await startDatabase();
      const expiresAt = world.swarm.clock.wall() + 60_000;
      changeWal(world, { backup: { job: { id: "job", kind: "backup", nodeId: "n1", expiresAt } } });
      await world.transfers.start({ ...request, volume: "wal" }, SAFE_TO_REPEAT);
      await world.run(3_000);
      assert.equal(world.row("wal").hold, undefined);
      changeWal(world, { backup: {} });
      await world.runUntil("the volume is held", () => world.row("wal").hold !== undefined);
    });

  it("does not take over another operation's hold before that has lapsed", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    const until = world.swarm.clock.wall() + 10_000;
    changeWal(world, { hold: { id: "other", reason: "a restore", until } });
    await world.run(5_000);
    assert.equal(world.row("wal").hold?.id, "other");
    assert.equal(await settle(world), "n2");
  });

  it("ends if the restore that it waits for leaves mixed data", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    changeWal(world, { hold: { id: "job", reason: "a failed restore" } });
    await reachPhase(world, "failed");
    assert.equal(world.row("wal").hold?.id, "job");
  });

  it("takes all volumes of a replica along, keeps the source, and can return", async () => {
    await using world = await startDatabase();
    assert.equal((await world.transfers.start(MOVE, SAFE_TO_REPEAT)).transfers.length, 2);
    await assert.rejects(world.transfers.start(EXPORT, SAFE_TO_REPEAT), /has an unfinished move/);
    assert.equal(await settle(world), "n2");
    assert.deepEqual([...world.machine("n1").volumes.keys()], ["data", "wal"]);
    await world.transfers.start({ ...MOVE, node: "n1" }, SAFE_TO_REPEAT);
    assert.equal(await settle(world), "n1");
  });

  it("keeps the complete copy of a failed move if its source is gone, but not if it is in use", async () => {
    await using world = await startDatabase();
    const isKept = (volumeId: string, isComplete: boolean) => {
      const copies = [{ transferId: "failed", volumeId, generation: 1, isComplete }];
      return world.transfers.sync({ nodeId: "n2", reports: [], copies }).abandoned.length === 0;
    };
    const { id, binding } = world.row("wal");
    assert.deepEqual([isKept(id, true), isKept("forgotten", true)], [false, true]);
    changeWal(world, { binding: { ...(binding ?? assert.fail()), nodeId: "n3" } });
    assert.deepEqual([isKept(id, true), isKept(id, false)], [true, false]);
  });

  describe("that fails with a complete copy of an unused volume", () => {
    async function failMove(): Promise<TransferWorld> {
      const world = await startDatabase();
      world.swarm.setService("db", { Suspended: true });
      await world.transfers.start(MOVE, SAFE_TO_REPEAT);
      const target = world.machine("n2");
      await world.runUntil("the copy has begun", () => target.volumes.has("wal"));
      target.partition = new Promise((resolve) => world.swarm.clock.after(2_000, resolve));
      await world.run(1_000);
      await world.transfers.cancel({ volume: "wal", reason: "canceled" });
      await world.run(3_000);
      assert.ok(hasCopy(world), "the copy was deleted before the source could report a loss");
      return world;
    }

    const hasCopy = (world: TransferWorld): boolean => world.machine("n2").volumes.has("wal");

    const OUTAGES: Record<string, (world: TransferWorld, isDown: boolean) => void> = {
      node: ({ swarm }, isDown) => {
        (swarm.nodes.get("n1") ?? assert.fail()).connected = !isDown;
        swarm.setMemberStatus("n1", isDown ? "failed" : "alive");
      },
      engine: ({ swarm }, isDown) => {
        const node = swarm.view.nodes.get("n1") ?? assert.fail();
        const { EngineOutage: _, ...healthy } = node.description ?? assert.fail();
        const description = isDown ? { ...healthy, EngineOutage: "lost" as const } : healthy;
        const put = { ...omitStoreMetadata(node), description };
        swarm.write([{ table: "nodes", seen: undefined, put }]);
      },
    };

    for (const [part, setDown] of Object.entries(OUTAGES))
      it(`deletes the copy only after the source's ${part} has been up for a while`, async () => {
        await using world = await failMove();
        setDown(world, true);
        await world.run(3_000);
        await skipTwoMinutes(world);
        setDown(world, false);
        await world.run(3_000);
        assert.equal(hasCopy(world), true);
        await skipTwoMinutes(world);
        assert.equal(hasCopy(world), false);
      });

    const LOSSES: Record<string, (world: TransferWorld) => unknown> = {
      "is pruned": (world) => world.machine("n1").volumes.clear(),
      "loses its node": async (world) => {
        await world.killAgent("n1");
        OUTAGES["node"]?.(world, true);
        await world.run(3_000);
        world.swarm.write([{ table: "nodes", seen: undefined, delete: "n1" }]);
      },
    };

    for (const [loss, lose] of Object.entries(LOSSES))
      it(`lets an operator adopt the copy if the source then ${loss}`, async () => {
        await using world = await failMove();
        await lose(world);
        await world.run(500);
        await skipTwoMinutes(world);
        await runTransaction(world.swarm.context, SAFE_TO_REPEAT, undefined, (tx) =>
          adoptVolumes(tx, { targets: ["data", "wal"], node: "n2" }),
        );
        world.swarm.setService("db", { Suspended: false });
        await world.runUntil("db runs on n2", () => world.swarm.running("db").join() === "1@n2");
      });

    it("can be repeated at once", async () => {
      await using world = await failMove();
      await world.transfers.start(MOVE, SAFE_TO_REPEAT);
      await reachPhase(world, "done");
      world.swarm.setService("db", { Suspended: false });
      assert.equal(await settle(world), "n2");
    });
  });

  it("ignores a stale decision to delete a copy that has since completed", async () => {
    await using world = await startDatabase();
    const [source, target] = [world.machine("n1"), world.machine("n2")];
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await world.runUntil("the copy has begun", () => target.volumes.has("wal"));
    const writes = source.volumes.get("wal")?.writes ?? assert.fail();
    target.partition = new Promise((resolve) => world.swarm.clock.after(3_000, resolve));
    await world.run(1_000);
    source.volumes.delete("wal");
    await world.run(100);
    await world.transfers.cancel({ volume: "wal", reason: "canceled" });
    await world.run(3_000);
    await skipTwoMinutes(world);
    assert.equal(target.volumes.get("wal")?.writes, writes);
    assert.equal(target.agent?.runner.isPendingCopy("wal"), false);
    assert.equal(target.volumes.has("data"), false);
  });

  it("fails if an empty directory has replaced the data on the source", async () => {
    await using world = await startDatabase();
    world.machine("n1").dataError = new KvorumError("not-found", "the directory is empty");
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    assert.equal(await settle(world), "n1");
    assert.equal(world.transfers.get("data").error, "n1: the directory is empty");
    assert.equal(world.swarm.tasks("db").length, 1);
  });

  it("stops no task if the target cannot get the image", async () => {
    await using world = await startDatabase();
    world.machine("n2").missingImage = "db:1";
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    assert.equal(await settle(world), "n1");
    assert.equal(world.transfers.get("data").error, "n2: No such image: db:1");
    assert.equal(world.swarm.tasks("db").length, 1);
  });

  it("stops no task if the target cannot get the image of a sidecar", async () => {
    const sidecar = {
      ContainerSpec: { Image: "exporter:1" },
      NetworkOwner: { Service: "db", Aliases: [] },
    };
    await using world = await startDatabase(1, (one) => one.addService("exporter", [], sidecar));
    world.machine("n2").missingImage = "exporter:1";
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    assert.equal(await settle(world), "n1");
    assert.equal(world.transfers.get("data").error, "n2: No such image: exporter:1");
    assert.equal(world.swarm.tasks("db").length, 1);
  });

  it("is done only when the replica runs on the target", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await reachPhase(world, "done");
    assert.deepEqual(world.swarm.running("db"), ["1@n2"]);
  });

  it("waits for a replica that was scaled down and up again, and has no task yet", async () => {
    await using world = await startDatabase();
    const { swarm } = world;
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await reachPhase(world, "starting");
    swarm.limitPlans(({ seen }) => seen !== 0);
    swarm.write(
      swarm.tasks("db").map(({ id }) => ({ table: "tasks", seen: undefined, delete: id })),
    );
    await world.run(2_000);
    assert.equal(world.row("data").transfer?.phase, "starting");
    swarm.limitPlans(() => true);
    await reachPhase(world, "done");
    assert.deepEqual(swarm.running("db"), ["1@n2"]);
  });

  for (const Condition of ["any", "none"] as const)
    it(`returns with the new writes if a replica with restart condition ${Condition} fails on the target`, async () => {
      await using world = await startDatabase(1, (one) =>
        one.addService("log", ["data"], { RestartPolicy: { Condition } }),
      );
      world.machine("n2").breaksTasks = true;
      world.swarm.setNode("n3", { Availability: "pause" });
      await world.transfers.start({ kind: "drain", node: "n1" }, SAFE_TO_REPEAT);
      await reachPhase(world, "starting");
      world.electLeader();
      await reachPhase(world, "failed");
      assert.match(world.transfers.get("data").error ?? "", /did not start on n2: .*exit \(1\)$/);
      for (const name of ["db", "log"]) assert.deepEqual(world.swarm.running(name), ["1@n1"]);
      assert.equal(world.swarm.view.nodes.get("n1")?.spec.Availability, "active");
    });

  it("leaves a stale copy that can be exported while the service runs", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await settle(world);
    const running = world.swarm.nodes.get("n2")?.running.join();
    await world.transfers.start({ ...EXPORT, volume: "data@n1" }, SAFE_TO_REPEAT);
    const getStatus = () => world.transfers.get("data@n1");
    await world.runUntil("the sender listens", () => getStatus().endpoint !== undefined);
    assert.equal(getStatus().endpoint?.host, "n1");
    assert.equal(await settle(world), "n2");
    assert.equal(getStatus().phase, "done");
    assert.equal(world.swarm.nodes.get("n2")?.running.join(), running);
  });

  it("ignores a constraint that the service has lost since its task started", async () => {
    const Placement = { Constraints: ["node.id==n1"] };
    await using world = await startDatabase(1, (one) =>
      one.addService("log", ["log"], { Placement }),
    );
    const { spec, ...service } = omitStoreMetadata(world.swarm.service("log"));
    const TaskTemplate = { ...spec.TaskTemplate, Placement: {} };
    const put = { ...service, spec: { ...spec, TaskTemplate } };
    world.swarm.write([{ table: "services", seen: undefined, put }]);
    await world.transfers.start({ ...MOVE, volume: "log" }, SAFE_TO_REPEAT);
    await world.runUntil("log runs on n2", () => world.swarm.running("log").join() === "1@n2");
  });

  it("does not replace a stale copy that an adoption left behind", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await settle(world);
    const { context, view } = world.swarm;
    world.swarm.setNode("n2", { Availability: "drain" });
    await world.run(500);
    // The world fails the test if a task finds older data.
    for (const [name, { writes }] of world.machine("n2").volumes)
      Object.assign(world.machine("n1").volumes.get(name) ?? assert.fail(name), { writes });
    const n1 = view.nodes.get("n1") ?? assert.fail();
    await runTransaction(context, SAFE_TO_REPEAT, undefined, (tx) =>
      rebindVolumes(tx, [world.row("data"), world.row("wal")], n1),
    );
    world.swarm.setNode("n2", { Availability: "active" });
    await world.run(700);
    await assert.rejects(
      world.transfers.start(MOVE, SAFE_TO_REPEAT),
      /stale copy .* kvorum volume rm data@n2/,
    );
    await world.transfers.start({ kind: "move", volume: "data" }, SAFE_TO_REPEAT);
    assert.equal(world.row("data").transfer?.target?.nodeId, "n3");
  });

  it("is refused if the target cannot run the service or has a volume of that name", async () => {
    await using world = await startDatabase();
    world.machine("n2").volumes.set("wal", { labels: {}, writes: 7 });
    world.swarm.setNode("n3", { Availability: "pause" });
    await world.run(100);
    await assert.rejects(
      world.transfers.start({ kind: "move", volume: "data" }, SAFE_TO_REPEAT),
      /n3 has the availability pause; n2 already has another volume named wal/,
    );
    await assert.rejects(
      world.transfers.start({ ...MOVE, node: "n1" }, SAFE_TO_REPEAT),
      /already on n1/,
    );
    const node = world.swarm.view.nodes.get("n2");
    assert.ok(node?.description);
    const description = { ...node.description, ReportsVolumes: false };
    const put = { ...omitStoreMetadata(node), description };
    world.swarm.write([{ table: "nodes", seen: undefined, put }]);
    await assert.rejects(
      world.transfers.start(MOVE, SAFE_TO_REPEAT),
      /n2 has no working Docker Engine/,
    );
  });

  it("is refused for the volume of a global service that has no task on the node", async () => {
    await using world = new TransferWorld(1);
    await world.addNode("n1");
    world.addService("db", ["data"]);
    world.swarm.setService("db", { Mode: { Global: {} } });
    await world.run(700);
    world.swarm.setService("db", { Suspended: true });
    await world.addNode("n2");
    await world.run(700);
    await assert.rejects(
      world.transfers.start(MOVE, SAFE_TO_REPEAT),
      /the global service db mounts it/,
    );
  });

  it("takes a claim to a global service only if the service's constraints exclude its node", async () => {
    await using world = await startDatabase();
    const { service: _, ...claim } = omitStoreMetadata(world.row("data"));
    const put = { ...claim, id: "claim", spec: { Name: "claim", LocalName: "claim", Labels: {} } };
    world.machine("n1").volumes.set("claim", { labels: {}, writes: 7 });
    world.swarm.write([{ table: "volumes", seen: undefined, put }]);
    const constrain = (constraint: string) => ({
      Mode: { Global: {} },
      Suspended: true,
      TaskTemplate: {
        ForceUpdate: 0,
        ContainerSpec: { Image: "logs:1" },
        Volumes: [{ Name: "claim", Persistent: { Name: "claim" } }],
        Placement: { Constraints: [constraint] },
      },
    });
    const move = { ...MOVE, volume: "claim" };
    world.swarm.addService("logs", constrain("node.id!=n3"));
    await assert.rejects(
      world.transfers.start(move, SAFE_TO_REPEAT),
      /the global service logs mounts it/,
    );
    world.swarm.setService("logs", constrain("node.id==n2"));
    await world.transfers.start(move, SAFE_TO_REPEAT);
    await world.runUntil("the move ends", () => !isTransferActive(world.row("claim")));
    assert.equal(world.row("claim").binding?.nodeId, "n2");
    assert.equal(world.machine("n2").volumes.get("claim")?.writes, 7);
  });

  it("stops no task if the target's engine has an unreported volume of that name", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    world.machine("n2").volumes.set("data", { labels: {}, writes: 7 });
    await reachPhase(world, "failed");
    assert.match(world.transfers.get("data").error ?? "", /^n2: the engine already has a volume/);
    assert.equal(world.swarm.tasks("db").length, 1);
    assert.equal(world.machine("n2").volumes.get("data")?.writes, 7);
  });

  it("restarts the workload on the source while the target stays silent", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await reachPhase(world, "copying");
    await world.killAgent("n2");
    assert.equal(await settle(world), "n1");
    assert.equal(world.transfers.get("data").error, "n2 does not respond");
  });

  it("does not copy again if the servers go back to a time during a finished move", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await reachPhase(world, "copying");
    const snapshot = takeSnapshot(world);
    await settle(world);
    world.swarm.restore(snapshot, { forgetsAll: true });
    world.electLeader();
    assert.equal(await settle(world), "n2");
  });
});

describe("a drain with volumes", () => {
  const addOthers = (world: TransferWorld): void => {
    for (const name of ["a", "b", "c"]) world.addService(name, [name]);
  };

  it("spreads the volumes over the other nodes, and then drains the node [slow]", async () => {
    await using world = await startDatabase(1, addOthers);
    const { transfers } = await world.transfers.start(
      { kind: "drain", node: "n1" },
      SAFE_TO_REPEAT,
    );
    assert.deepEqual(new Set(transfers.map(({ target }) => target)), new Set(["n2", "n3"]));
    await world.run(100);
    assert.ok(transfers.some(({ volumeId }) => world.transfers.get(volumeId).phase === "queued"));
    assert.notEqual(await settle(world), "n1");
    assert.equal(world.swarm.view.nodes.get("n1")?.spec.Availability, "drain");
  });

  it("chooses nodes on which the scheduler can place the tasks together", async () => {
    const Resources = { Reservations: { NanoCPUs: 2e9, MemoryBytes: 0 } };
    await using world = await startDatabase(1, (starting) => {
      for (const name of ["a", "b"]) starting.addService(name, [name], { Resources });
    });
    world.swarm.setNode("n3", { Availability: "pause" });
    world.addService("ballast", [], { Resources });
    await world.run(500);
    await assert.rejects(
      world.transfers.start({ kind: "drain", node: "n1" }, SAFE_TO_REPEAT),
      /n2 cannot run [ab]: no suitable node \(insufficient resources/,
    );
  });

  it("leaves the node active if a move fails, so that its workload runs again", async () => {
    await using world = await startDatabase(1, addOthers);
    world.machine("n2").isDiskFull = true;
    await world.transfers.start({ kind: "drain", node: "n1" }, SAFE_TO_REPEAT);
    await settle(world);
    await world.run(1000);
    for (const name of ["a", "b", "c"]) assert.equal(world.swarm.running(name).length, 1);
    assert.equal(world.swarm.view.nodes.get("n1")?.spec.Availability, "active");
  });
});

describe("an import", () => {
  it("brings back missing data, and leaves no empty volume if it fails", async () => {
    await using world = await startDatabase();
    const machine = world.machine("n1");
    await world.transfers.start(EXPORT, SAFE_TO_REPEAT);
    await reachPhase(world, "copying");
    machine.volumes.delete("data");
    await reachPhase(world, "failed");
    world.hasClient = false;
    await world.transfers.start(IMPORT, SAFE_TO_REPEAT);
    await world.runUntil("the volume exists", () => machine.volumes.has("data"));
    await world.transfers.cancel({ volume: "data", reason: "cancelled" });
    await reachPhase(world, "failed");
    await world.run(1000);
    assert.deepEqual([machine.volumes.has("data"), world.swarm.running("db")], [false, []]);
    world.hasClient = true;
    await world.transfers.start(IMPORT, SAFE_TO_REPEAT);
    await settle(world);
    assert.ok((machine.volumes.get("data")?.writes ?? 0) > IMPORTED);
  });

  it("ends by itself if its client never connects [slow]", async () => {
    await using world = await startDatabase();
    world.hasClient = false;
    await world.transfers.start(IMPORT, SAFE_TO_REPEAT);
    await settle(world);
    assert.equal(world.transfers.get("data").error, "the client did not connect");
  });
});

describe("transfers with random failures", () => {
  it("lose no write, leave one live copy, and restart the workload [slow]", async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const random = seeded(seed);
      const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] as T;
      await using world = await startDatabase(seed);
      const snapshots = [takeSnapshot(world)];
      const faults: readonly ((nodeId: string) => unknown)[] = [
        () => world.electLeader(),
        (nodeId) => world.killAgent(nodeId),
        (nodeId) => world.killAgent(nodeId).then(() => world.startAgent(nodeId)),
        (nodeId) => Object.assign(world.machine(nodeId), { isDiskFull: true }),
        () => {
          const id = world.row("data").transfer?.id ?? "";
          return world.transfers.cancel({ volume: "data", id, reason: "cancelled" });
        },
        () => snapshots.push(takeSnapshot(world)),
        () => {
          world.swarm.restore(pick(snapshots));
          world.electLeader();
        },
      ];
      try {
        for (let round = 0; round < 2; round++) {
          const node = world.row("data").binding?.nodeId === "n1" ? "n2" : "n1";
          const request = pick<TransferRequest>([
            { ...MOVE, node },
            { ...MOVE, node },
            IMPORT,
            EXPORT,
          ]);
          await world.transfers.start(request, SAFE_TO_REPEAT);
          for (let count = 1 + random.int(3); count > 0; count--) {
            await world.run(50 * random.int(24));
            await pick(faults)(pick(["n1", "n2"]));
          }
          await world.run(50 * random.int(10));
          for (const [nodeId, machine] of world.machines) {
            machine.isDiskFull = false;
            await world.startAgent(nodeId);
          }
          await settle(world);
          outcomes.add(`${request.kind} ${world.row("data").transfer?.phase}`);
        }
      } catch (error) {
        throw new Error(`seed ${seed} failed`, { cause: error });
      }
    }
    for (const outcome of ["move done", "move failed", "import done", "import failed"])
      assert.ok(outcomes.has(outcome), outcome);
  });
});

for (const Mode of [{ Replicated: { Replicas: 1 } }, { Global: {} }])
  it(`relabels the volume of a ${Object.keys(Mode)} Swarm service without a new task`, async () => {
    await using world = new TransferWorld();
    const withLabels = (Labels: Record<string, string>): TaskSpec => {
      const mount = { Type: "volume", Source: "data", Target: "/data" } as const;
      return {
        ForceUpdate: 0,
        ContainerSpec: { Mounts: [{ ...mount, VolumeOptions: { Labels } }] },
      };
    };
    await world.addNode("n1");
    world.swarm.addService("db", { Mode, TaskTemplate: withLabels({ tier: "cold" }) });
    await world.run(700);
    world.swarm.setService("db", { TaskTemplate: withLabels({ "kvorum.backup": "6h" }) });
    await world.run(200);
    assert.equal(world.swarm.tasks("db").length, 1);
    assert.deepEqual(world.row("data").spec.Labels, { "kvorum.backup": "6h" });
  });

describe("the check before a transfer stops a task", () => {
  async function assertRefused(
    world: TransferWorld,
    request: TransferRequest,
    reason: RegExp,
  ): Promise<void> {
    const before = world.swarm.tasks("db");
    await world.transfers.start(request, SAFE_TO_REPEAT);
    await settle(world);
    assert.match(world.row("data").transfer?.error ?? "", reason);
    assert.deepEqual(world.swarm.tasks("db"), before);
  }

  it("fails a move whose volumes fit only one at a time", async () => {
    await using world = await startDatabase();
    world.machine("n2").spareBytes = 150 * 2 ** 20;
    await assertRefused(world, MOVE, /n2: not enough disk space: the data needs 200/);
  });

  it("counts the stale copies that a move replaces as free space", async () => {
    await using world = await startDatabase();
    await world.transfers.start(MOVE, SAFE_TO_REPEAT);
    await settle(world);
    world.machine("n1").spareBytes = 0;
    await world.transfers.start({ ...MOVE, node: "n1" }, SAFE_TO_REPEAT);
    assert.equal(await settle(world), "n1");
  });

  it("fails an export after which the task would lack its image", async () => {
    await using world = await startDatabase();
    world.machine("n1").missingImage = "db:1";
    await assertRefused(world, EXPORT, /No such image/);
  });
});
