import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  isReadOnlyAction,
  type RunStateChange,
  type StreamAction,
  type TaskRow,
  withDeliveredFiles,
} from "../../../../src/model/workload/index.ts";
import { readNamespace } from "../../../../src/server/workloads/endpoints/namespace.ts";
import { planOneOff } from "../../../../src/workloads/api/compose/index.ts";
import {
  handleControlRequest,
  listRows,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { resolveStreamTarget } from "../../../../src/workloads/orchestrator/streams/target.ts";
import { bind, VolumeSwarm } from "./support/volume-swarm.ts";

const WEB = { project: "shop", replicas: 2, order: "start-first" } as const;

async function startSwarm(): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  await swarm.deploy("web", WEB);
  await swarm.run(500);
  return swarm;
}

async function change(swarm: VolumeSwarm, action: RunStateChange["action"]): Promise<void> {
  await swarm.control("Service.SetRunState", { change: { serviceIds: ["web"], action } });
  await swarm.run(1000);
}

function listRunning({ view }: VolumeSwarm): TaskRow[] {
  return listRows(view.tasks)
    .filter(({ status }) => status.state === "running")
    .sort((a, b) => a.slot - b.slot);
}

it("a project lists the replaced task of a removed node as orphaned", async () => {
  await using swarm = await startSwarm();
  const cluster = omitStoreMetadata(swarm.view.cluster ?? assert.fail());
  const spec = { ...cluster.spec, Orchestration: { TaskHistoryRetentionLimit: 5 } };
  swarm.write([{ table: "clusters", seen: undefined, put: { ...cluster, spec } }]);
  const { id: taskId, nodeId } = listRunning(swarm)[0] ?? assert.fail();
  const readState = () =>
    readNamespace(swarm.store, "shop").value.tasks.find(({ id }) => id === taskId)?.status.state;
  assert.equal(readState(), "running");
  swarm.setPower(swarm.view.nodes.get(nodeId)?.agentName ?? assert.fail(), false);
  swarm.write([{ table: "nodes", seen: undefined, delete: nodeId }]);
  await swarm.run(10_000);
  assert.equal(readState(), "orphaned");
  assert.throws(
    () => resolveStreamTarget(swarm.view, { taskId, action: { kind: "top" } }, assert.fail),
    /node that was removed/,
  );
});

describe("Service.SetRunState", () => {
  for (const actions of [["stop", "start"], ["restart"]] as const)
    it(`resumes each replica on its node after ${actions.join(" and ")}`, async () => {
      await using swarm = await startSwarm();
      const before = listRunning(swarm);
      assert.equal(before.length, 2);
      for (const action of actions) {
        await change(swarm, action);
        assert.equal(listRunning(swarm).length, action === "stop" ? 0 : 2);
      }
      assert.deepEqual(
        listRunning(swarm).map(({ resumes, nodeId }) => [resumes, nodeId]),
        before.map(({ id, nodeId }) => [id, nodeId]),
      );
      assert.deepEqual(listRows(swarm.view.services)[0]?.versions, []);
    });

  it("resumes each replica if only its delivered files have changed since the stop", async () => {
    await using swarm = await VolumeSwarm.create();
    const mount = { Type: "bind", Source: "/shop/conf", Target: "/conf", ReadOnly: true } as const;
    await swarm.deploy("web", { ...WEB, mounts: [mount] });
    const deliver = async (digit: string): Promise<void> => {
      await change(swarm, "stop");
      const { spec } = listRows(swarm.view.services)[0] ?? assert.fail();
      const TaskTemplate = withDeliveredFiles(spec.TaskTemplate, mount, digit.repeat(64));
      await swarm.control("Workload.Apply", { apply: { services: [{ ...spec, TaskTemplate }] } });
      await change(swarm, "start");
    };
    await deliver("1");
    const [first, second] = listRunning(swarm);
    await deliver("2");
    assert.deepEqual(
      listRunning(swarm).map(({ resumes }) => resumes ?? ""),
      [first?.id, second?.id],
    );
  });

  for (const [action, count] of [
    ["restart", 2],
    ["start", 0],
  ] as const)
    it(`runs ${count} replicas after ${action} while a dependency is stopped`, async () => {
      await using swarm = await startSwarm();
      const { spec } = listRows(swarm.view.services)[0] ?? assert.fail();
      await swarm.deploy("db", { project: "shop" });
      const DependsOn = [{ Service: "db", Condition: "started" }] as const;
      await swarm.control("Workload.Apply", { apply: { services: [{ ...spec, DependsOn }] } });
      await swarm.run(1000);
      await swarm.control("Service.SetRunState", {
        change: { serviceIds: ["db"], action: "stop" },
      });
      await change(swarm, "stop");
      await change(swarm, action);
      assert.equal(listRunning(swarm).filter(({ resumes }) => resumes).length, count);
    });

  it("leaves running replicas alone on start", async () => {
    await using swarm = await startSwarm();
    const before = listRunning(swarm);
    await change(swarm, "start");
    assert.deepEqual(listRunning(swarm), before);
  });

  it("starts from the image if the spec has changed since the stop", async () => {
    await using swarm = await startSwarm();
    await change(swarm, "stop");
    await swarm.deploy("web", { ...WEB, image: "app:2" });
    await swarm.run(1000);
    assert.deepEqual(
      listRunning(swarm).map(({ resumes }) => resumes),
      [undefined, undefined],
    );
  });
});

describe("a service that mounts a directory of its host", () => {
  const deny = (): never => {
    throw new KvorumError("permission-denied", "missing the host rule");
  };

  it("needs the host rule to be stopped, run once or reached by a stream", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("web", { project: "shop", mounts: [bind("/srv")] });
    await swarm.run(500);
    const { context, view } = swarm;
    const stop = { change: { serviceIds: ["web"], action: "stop" } } as const;
    await assert.rejects(handleControlRequest(context, "Service.SetRunState", stop, deny), /host/);
    const { spec } = listRows(view.services)[0] ?? assert.fail();
    const options = { name: "job", isRemoved: true, usesAliases: false, client: undefined };
    const apply = planOneOff({}, spec, options);
    await assert.rejects(
      handleControlRequest(context, "Workload.Apply", { apply }, deny),
      /host rule/,
    );
    const taskId = listRunning(swarm)[0]?.id ?? "";
    const actions: readonly StreamAction[] = [
      { kind: "top" },
      { kind: "signal", signal: "HUP" },
      { kind: "run", stdin: false, endsWithClient: false },
      { kind: "spawn", command: ["id"], stdin: false, tty: false },
      { kind: "stat", path: "/" },
      { kind: "download", path: "/" },
      { kind: "upload", path: "/", asContainerUser: false },
    ];
    for (const action of actions) {
      assert.equal(isReadOnlyAction(action), false);
      assert.throws(() => resolveStreamTarget(view, { taskId, action }, deny), /host rule/);
    }
  });
});
