import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { translateUploadedProject } from "../../../../src/workloads/api/compose/index.ts";
import { getDeploymentBasis, planComposeUp } from "../../../../src/workloads/api/compose/plan.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { VolumeSwarm } from "./support/volume-swarm.ts";

/** Plans `compose up` for services with one mount each. */
async function plan(swarm: VolumeSwarm, mounts: Record<string, string>, removesOrphans = false) {
  const entries = Object.entries(mounts).map(([key, mount]) => [
    key,
    { image: "db:1", volumes: [mount] },
  ]);
  const compose = JSON.stringify({ services: Object.fromEntries(entries), volumes: { pg: {} } });
  const project = await translateUploadedProject({ name: "shop", compose });
  const { services, volumes, tasks } = swarm.view;
  const current = {
    services: listRows(services),
    volumes: listRows(volumes),
    tasks: listRows(tasks),
    configs: [],
    networks: [],
    routes: [],
    secrets: [],
  };
  const { request } = planComposeUp(project, { current, removesOrphans });
  return { apply: request, basis: getDeploymentBasis(project, current) };
}

async function up(swarm: VolumeSwarm, mounts: Record<string, string>, removesOrphans = false) {
  await swarm.control("Workload.Apply", await plan(swarm, mounts, removesOrphans));
  await swarm.run(300);
}

async function setRunState(swarm: VolumeSwarm, action: "start" | "stop"): Promise<void> {
  const serviceIds = listRows(swarm.view.services).map(({ id }) => id);
  await swarm.control("Service.SetRunState", { change: { serviceIds, action } });
  await swarm.run(300);
}

function listRunning(swarm: VolumeSwarm): string {
  return ["db", "postgres"].filter((key) => swarm.hosts(`shop_${key}`) !== "").join();
}

describe("two services of a project that mount the same data", () => {
  const PG = "pg:/data";

  it("cannot result from a deployment that was planned before the other existed", async () => {
    await using swarm = await VolumeSwarm.create();
    const sharing = await plan(swarm, { postgres: PG }, true);
    const separate = await plan(swarm, { postgres: "/srv/other:/data" });
    await up(swarm, { db: PG });
    await assert.rejects(swarm.control("Workload.Apply", sharing), /changed.*beside shop_db/);
    await swarm.control("Workload.Apply", separate);
  });

  for (const mount of [PG, "/srv/pg:/data"])
    it(`cannot result from a rename, with ${mount}`, async () => {
      await using swarm = await VolumeSwarm.create();
      await up(swarm, { db: mount });
      await assert.rejects(up(swarm, { postgres: mount }), /while shop_db does.*--remove-orphans/);
      assert.equal(swarm.view.idOf("services", "shop_postgres"), undefined);
      await up(swarm, { postgres: mount }, true);
      assert.equal(listRunning(swarm), "postgres");
    });

  it("run if one file defines both, and continue when it drops one", async () => {
    await using swarm = await VolumeSwarm.create();
    await up(swarm, { db: PG });
    await up(swarm, { db: PG, postgres: PG });
    await up(swarm, { postgres: PG });
    assert.equal(listRunning(swarm), "db,postgres");
  });

  it("run as long as the new one only reads", async () => {
    await using swarm = await VolumeSwarm.create();
    await up(swarm, { db: PG });
    await up(swarm, { postgres: `${PG}:ro` });
    assert.equal(listRunning(swarm), "db,postgres");
    await assert.rejects(up(swarm, { postgres: PG }), /while shop_db does/);
  });

  for (const remedy of ["removed", "declared"])
    it(`keep a stopped orphan from starting until its successor is ${remedy}`, async () => {
      await using swarm = await VolumeSwarm.create();
      await up(swarm, { db: PG });
      await setRunState(swarm, "stop");
      await up(swarm, { postgres: PG });
      await setRunState(swarm, "start");
      assert.equal(listRunning(swarm), "postgres");
      assert.match(swarm.pending(), /shop_postgres writes to the same data/);
      await assert.rejects(up(swarm, { db: PG }), /while shop_postgres does/);
      if (remedy === "declared") await up(swarm, { db: PG, postgres: PG });
      else await swarm.control("Service.Remove", { target: "shop_postgres" });
      await swarm.run(300);
      assert.equal(listRunning(swarm), remedy === "declared" ? "db,postgres" : "db");
    });
});
