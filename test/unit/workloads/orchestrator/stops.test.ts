import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Network } from "../../../../src/lib/platform/index.ts";
import { BadRequestError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import {
  type ApplyRequest,
  ControlError,
  STACK_NAMESPACE_LABEL,
  type StreamRequest,
} from "../../../../src/model/workload/index.ts";
import { readNamespace } from "../../../../src/server/workloads/endpoints/namespace.ts";
import { planComposeDeployment } from "../../../../src/workloads/api/compose/deploy-upload.ts";
import { getServiceProgress } from "../../../../src/workloads/api/compose/index.ts";
import { translateUploadedProject } from "../../../../src/workloads/api/compose/upload.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { findService } from "../../../../src/workloads/orchestrator/control/references.ts";
import { assessService } from "../../../../src/workloads/orchestrator/overview/service.ts";
import {
  isWorking,
  omitStoreMetadata,
  RelocationChecker,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { removeExpiredServices } from "../../../../src/workloads/orchestrator/service-expiry.ts";
import {
  checkStop,
  type StoppingRequest,
} from "../../../../src/workloads/orchestrator/stops/requests.ts";
import { watchUnattendedMachines } from "../../../../src/workloads/orchestrator/unattended-machines.ts";
import { bind, UNKNOWN_IMAGE, VolumeSwarm, volume } from "./support/volume-swarm.ts";

const db = { image: "db:1", volumes: ["pg:/data"] };
const web = {
  image: "web:1",
  deploy: { replicas: 3, labels: { "kvorum.route": "shop.example.com:80" } },
};
const RESTART_WEB = { change: { action: "restart", serviceIds: ["shop_web"] } } as const;
const RESTART_DB = { change: { action: "restart", serviceIds: ["shop_db"] } } as const;

/** Rejects if the leader would refuse a request. The nodes cannot pull `missingImage`. */
async function check(
  swarm: VolumeSwarm,
  request: StoppingRequest,
  missingImage = "absent:1",
): Promise<void> {
  const openStream = async ({ action }: StreamRequest) => {
    assert(action.kind === "prefetch");
    if (action.arriving.task.spec.ContainerSpec?.Image === missingImage)
      throw new BadRequestError("No such image");
    return { close: async () => undefined };
  };
  const failure = await checkStop({ ...swarm.context, openStream, locate: assert.fail }, request);
  if (failure !== undefined) throw new ControlError(failure.code, failure.message);
}

/** Runs the equivalent of `compose up --remove-orphans`. */
async function up(swarm: VolumeSwarm, services: object, name = "shop"): Promise<void> {
  const compose = JSON.stringify({ services, volumes: { pg: { name: "shop_pg" } } });
  const cluster = {
    readNamespace: async () => readNamespace(swarm.store, name).value,
    countNodes: async () => 3,
    async apply(apply: ApplyRequest) {
      await check(swarm, { apply });
      return (await swarm.control("Workload.Apply", { apply })).objects;
    },
  };
  const workload = await translateUploadedProject({ name, compose });
  await cluster.apply((await planComposeDeployment(cluster, workload, true)).request);
  await swarm.run(1_000);
}

async function startShop(): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  await up(swarm, { db, web });
  assert.equal(listWorking(swarm).length, 4);
  return swarm;
}

function listWorking({ view }: VolumeSwarm): string[] {
  return listRows(view.tasks)
    .filter(isWorking)
    .map(({ id }) => id);
}

async function skip(swarm: VolumeSwarm, ms: number): Promise<void> {
  swarm.clock.advanceTo(swarm.clock.now() + ms);
  await swarm.run(1_500);
}

function getDatabaseNode(swarm: VolumeSwarm): string {
  return swarm.findNodeId(swarm.hosts("shop_db")) ?? assert.fail();
}

describe("while the database's agent is stopped [slow]", () => {
  async function stopAgent(swarm: VolumeSwarm, stopping = true): Promise<string> {
    const nodeId = getDatabaseNode(swarm);
    await new StatusReportBatcher(swarm.context).submit({ nodeId, stopping, statuses: [] });
    swarm.setMemberStatus(nodeId, "failed");
    await swarm.run(300);
    await skip(swarm, 31_000);
    assert.equal(swarm.view.nodes.get(nodeId)?.status.state, "down");
    return nodeId;
  }

  it("its clients keep their tasks, and their rollout says why it waits", async () => {
    await using swarm = await startShop();
    const before = listWorking(swarm);
    const nodeId = await stopAgent(swarm);
    await up(swarm, { db, web: { ...web, image: "web:2" } });
    assert.deepEqual(listWorking(swarm), before);
    const row = findService(swarm.view, "shop_web");
    assert.match(
      getServiceProgress(row, listRows(swarm.view.tasks)).detail,
      /cannot reach shop_db/,
    );
    const { problems } = assessService(swarm.view, row, swarm.clock.wall());
    assert(problems.some(({ Code }) => Code === "update-stalled"));
    await assert.rejects(check(swarm, RESTART_WEB), /cannot reach shop_db/);

    swarm.setMemberStatus(nodeId, "alive");
    await swarm.run(2_000);
    // The rollout first waits for the probes of its route, which these nodes do not send.
    await skip(swarm, 12_000);
    await skip(swarm, 10_000);
    assert.equal(findService(swarm.view, "shop_web").updateStatus?.state, "completed");
  });

  for (const [title, isLinked, answers, isHeld] of [
    ["fail over once its container stops answering", true, [true, false], false],
    ["stay while its container answers", true, [true, true], true],
    ["stay if its container has never answered the leader", true, [false, false], true],
    ["stay if the leader is not on its network", false, [true, false], true],
  ] as const)
    it(`its clients ${title}`, async () => {
      await using swarm = await startShop();
      const before = listWorking(swarm);
      const nodeId = await stopAgent(swarm);
      const leader = listRows(swarm.view.nodes).find(({ id }) => id !== nodeId) ?? assert.fail();
      const [task] = swarm.tasks(findService(swarm.view, "shop_db").id);
      const { networkId, addresses } = task?.networks[0] ?? assert.fail();
      const row = omitStoreMetadata(swarm.view.networks.get(networkId) ?? assert.fail());
      const containers = [{ nodeId: leader.id, address: "10.0.0.200/24", isNode: isLinked }];
      swarm.write([{ table: "networks", seen: undefined, put: { ...row, containers } }]);
      let isAnswering: boolean = answers[0];
      const connect = async (address: string) => {
        const isDatabase = address.split(":")[0] === addresses[0]?.split("/")[0];
        if (isDatabase && !isAnswering) throw new Error("timed out");
        return { destroy: () => undefined };
      };
      const platform = { ...swarm.context.platform, network: { connect } as unknown as Network };
      await using term = new Scope((_name, error) => assert.ifError(error));
      watchUnattendedMachines({ ...swarm.context, platform, agentId: leader.agentId }, term);
      await swarm.run(1_500);
      isAnswering = answers[1];
      await swarm.run(6_000);
      assert.equal(
        before.every((id) => listWorking(swarm).includes(id)),
        isHeld,
      );
    });

  it("a forced rollout replaces all of its clients, and the next rollout waits again", async () => {
    await using swarm = await startShop();
    await stopAgent(swarm);
    await up(swarm, { db, web: { ...web, image: "web:2" } });
    const { id, spec } = findService(swarm.view, "shop_web");
    swarm.setService(id, { TaskTemplate: { ...spec.TaskTemplate, ForceUpdate: 1 } });
    await swarm.run(2_000);
    await skip(swarm, 10_000);
    const forced = swarm.tasks(id).filter(isWorking);
    assert.deepEqual(
      forced.map((task) => task.spec.ForceUpdate),
      [1, 1, 1],
    );
    const before = listWorking(swarm);
    await up(swarm, { db, web: { ...web, image: "web:3" } });
    assert.deepEqual(listWorking(swarm), before);
  });

  it("its clients keep their tasks if an earlier release stored the node's status", async () => {
    await using swarm = await startShop();
    const before = listWorking(swarm);
    const nodeId = await stopAgent(swarm);
    const node = omitStoreMetadata(swarm.view.nodes.get(nodeId) ?? assert.fail());
    const { machineAnswers: _answers, ...status } = node.status;
    swarm.write([{ table: "nodes", seen: undefined, put: { ...node, status } }]);
    swarm.electLeader();
    await swarm.run(1_500);
    assert.deepEqual(listWorking(swarm), before);
  });

  it("its clients fail over if the node fell silent instead", async () => {
    await using swarm = await startShop();
    const host = swarm.hosts("shop_db");
    await stopAgent(swarm, false);
    assert.equal(
      swarm
        .hosts("shop_web")
        .split(",")
        .filter((one) => one !== host).length,
      3,
    );
  });

  it("the only replica of a client stays beside it", async () => {
    await using swarm = await VolumeSwarm.create();
    const other = swarm.findNodeId("h2") ?? "";
    for (const id of [other, swarm.findNodeId("h3") ?? ""])
      swarm.setNode(id, { Availability: "pause" });
    await up(swarm, { db, web: { image: "web:1" } });
    swarm.setNode(other, { Availability: "active" });
    await stopAgent(swarm);
    assert.equal(swarm.hosts("shop_web"), "h1");
  });
});

describe("while the database's node is short of disk space", () => {
  function setDiskPressure(swarm: VolumeSwarm, isShort: boolean): void {
    const node = omitStoreMetadata(swarm.view.nodes.get(getDatabaseNode(swarm)) ?? assert.fail());
    const { DiskPressure: _pressure, ...rest } = node.description ?? assert.fail();
    const description = isShort ? { ...rest, DiskPressure: "nearly full" } : rest;
    swarm.write([{ table: "nodes", seen: undefined, put: { ...node, description } }]);
  }

  it("its restart and its rename are refused, unlike a restart of its clients", async () => {
    await using swarm = await startShop();
    setDiskPressure(swarm, true);
    await check(swarm, RESTART_WEB);
    await assert.rejects(check(swarm, RESTART_DB), /short of disk space/);
    await assert.rejects(up(swarm, { postgres: db, web }), /short of disk space/);
  });

  for (const isForced of [false, true])
    it(`its rollout waits until ${isForced ? "it is forced" : "there is room"}`, async () => {
      await using swarm = await startShop();
      const before = listWorking(swarm);
      setDiskPressure(swarm, true);
      await up(swarm, { db: { ...db, image: "db:2" }, web });
      assert.deepEqual(listWorking(swarm), before);
      const row = findService(swarm.view, "shop_db");
      const { detail } = getServiceProgress(row, listRows(swarm.view.tasks));
      assert.match(detail, /short of disk space/);
      const { problems } = assessService(swarm.view, row, swarm.clock.wall());
      assert(problems.some(({ Code }) => Code === "update-stalled"));

      const TaskTemplate = { ...row.spec.TaskTemplate, ForceUpdate: 1 };
      if (isForced) swarm.setService(row.id, { TaskTemplate });
      else setDiskPressure(swarm, false);
      await swarm.run(2_000);
      await skip(swarm, 10_000);
      assert.equal(findService(swarm.view, "shop_db").updateStatus?.state, "completed");
    });
});

describe("a restart", () => {
  it("passes over the nodes once to place the replicas of paused nodes", async (t) => {
    const replicas = 12;
    await using swarm = await VolumeSwarm.create();
    for (let at = 0; at < replicas; at++) swarm.join(`old${at}`);
    await up(swarm, { web: { image: "web:1", deploy: { replicas } } });
    assert.equal(listWorking(swarm).length, replicas);
    for (const { id } of listRows(swarm.view.nodes)) swarm.setNode(id, { Availability: "pause" });
    await assert.rejects(check(swarm, RESTART_WEB), /cannot run shop_web/);
    swarm.join("spare");
    await swarm.run(200);
    const { mock } = t.mock.method(RelocationChecker.prototype, "tryPlace");
    await check(swarm, RESTART_WEB);
    assert(mock.callCount() <= 2 * replicas + swarm.view.nodes.size, `${mock.callCount()} tries`);
  });

  it("is refused if a node cannot pull the image", async () => {
    await using swarm = await startShop();
    await check(swarm, RESTART_WEB, "db:1");
    await assert.rejects(check(swarm, RESTART_DB, "db:1"), /cannot prepare shop_db: No such image/);
  });

  it("is refused if the node of the data takes no new task", async () => {
    await using swarm = await startShop();
    swarm.setNode(getDatabaseNode(swarm), { Availability: "pause" });
    await check(swarm, RESTART_WEB);
    await assert.rejects(check(swarm, RESTART_DB), /cannot run shop_db/);
  });

  it("can be repeated if a node is still pulling", async () => {
    await using swarm = await startShop();
    const openStream = () => new Promise<never>(() => undefined);
    const failure = checkStop({ ...swarm.context, openStream, locate: assert.fail }, RESTART_DB);
    await swarm.run(100);
    await skip(swarm, 20_000);
    assert.equal((await failure)?.code, "preparing");
  });
});

describe("a return to the running spec", () => {
  for (const attempts of [1, 2])
    it(`restarts nothing after ${attempts} failed deployments`, async () => {
      await using swarm = await startShop();
      const before = listWorking(swarm);
      for (let attempt = 0; attempt < attempts; attempt++) {
        await up(swarm, { db: { ...db, image: UNKNOWN_IMAGE }, web });
        const { updateStatus, spec } = findService(swarm.view, "shop_db");
        assert.deepEqual([updateStatus?.state, spec.TaskTemplate.ForceUpdate], ["paused", attempt]);
      }
      await up(swarm, { db, web });
      assert.deepEqual(listWorking(swarm), before);
    });
});

describe("a rename [slow]", () => {
  for (const isUndone of [false, true])
    it(`keeps a routed service ${isUndone ? "if it is undone" : "until its successor works"}`, async () => {
      await using swarm = await startShop();
      await using term = new Scope();
      removeExpiredServices(swarm.context, term, (apply) =>
        swarm.control("Workload.Apply", { apply }),
      );
      const before = listWorking(swarm);
      swarm.hasImages = false;
      await up(swarm, { db, app: web });
      await skip(swarm, 3_000);
      assert.deepEqual(listWorking(swarm), before);
      if (isUndone) await up(swarm, { db, web });
      swarm.hasImages = true;
      await swarm.run(3_000);
      const names = listRows(swarm.view.services).map(({ spec }) => spec.Name);
      assert.deepEqual(new Set(names), new Set(["shop_db", isUndone ? "shop_web" : "shop_app"]));
    });

  it("stops a database only once its node has the new image", async () => {
    await using swarm = await startShop();
    const host = swarm.hosts("shop_db");
    await assert.rejects(
      up(swarm, { postgres: { ...db, image: "absent:1" }, web }),
      /No such image/,
    );
    await up(swarm, { postgres: db, web });
    assert.equal(swarm.hosts("shop_postgres"), host);
  });

  it("of the project takes over a volume once it is unused", async () => {
    await using swarm = await startShop();
    const host = swarm.hosts("shop_db");
    await assert.rejects(up(swarm, { db }, "store"), /compose -p shop down/);
    await swarm.composeDown("shop", false);
    await up(swarm, { db }, "store");
    assert.equal(swarm.hosts("store_db"), host);
    assert.deepEqual(
      listRows(swarm.view.volumes).map(({ spec }) => spec.Owner?.Name),
      ["store"],
    );
  });
});

describe("a rename with docker stack deploy --prune", () => {
  const labels = { [STACK_NAMESPACE_LABEL]: "shop" };
  const constraints = ["node.hostname==h2"];
  for (const [storage, options] of Object.entries({
    "a volume": { mounts: [volume("shop_pg")] },
    "a volume on a named node": { mounts: [volume("shop_pg")], constraints },
    "a volume of each slot": { mounts: [volume("pg{{.Task.Slot}}")], replicas: 2 },
    "a volume of a global service": { mounts: [volume("shop_pg")], constraints, isGlobal: true },
    "a directory": { mounts: [bind("/srv/pg")], constraints },
    "a directory of a global service": { mounts: [bind("/srv/pg")], constraints, isGlobal: true },
  }))
    it(`starts the new writer of ${storage} after the old one has ended`, async () => {
      await using swarm = await VolumeSwarm.create({ behaviour: { stopMs: 1_000 } });
      await swarm.deploy("shop_db", { ...options, labels });
      await swarm.run(500);
      const hosts = swarm.hosts("shop_db");
      assert.notEqual(hosts, "");
      await swarm.control("Service.Remove", { target: "shop_db" });
      await swarm.deploy("shop_postgres", { ...options, labels });
      await swarm.run(700);
      assert.equal(swarm.hosts("shop_postgres"), "");
      assert.match(swarm.pending(), /waiting for the removed service shop_db/);
      await swarm.run(1_000);
      assert.equal(swarm.hosts("shop_postgres"), hosts);
    });
});
