import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  Mount,
  ServiceSpec,
  TaskSpec,
  WorkloadExplainResponse,
} from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import {
  omitStoreMetadata,
  shouldTaskRun,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { ApiSwarm } from "./control/support.ts";
import type { FakeSwarmOptions } from "./support/fake-swarm.ts";

const DATA: Mount = { Type: "volume", Source: "data", Target: "/data" };
const NODES = ["n1", "n2", "n3"];

function template(image: string, more: Partial<TaskSpec> = {}, mount = DATA): TaskSpec {
  return { ForceUpdate: 0, ContainerSpec: { Image: image, Mounts: [mount] }, ...more };
}

/**
 * Starts the service `db` on node n1. Then adds an unrelated task to n1, so that the scheduler
 * would prefer any other node.
 */
async function startDatabase(
  spec: Partial<ServiceSpec> = {},
  options: FakeSwarmOptions = {},
): Promise<ApiSwarm> {
  const swarm = new ApiSwarm(options);
  swarm.addCluster({ TaskHistoryRetentionLimit: 0 });
  swarm.addNode("n1");
  swarm.addService("db", { TaskTemplate: template("db:1"), ...spec });
  swarm.addService("ballast", {
    TaskTemplate: { ForceUpdate: 0, Placement: { Constraints: ["node.id==n1"] } },
  });
  await swarm.run(500);
  for (const name of NODES.slice(1)) swarm.addNode(name);
  await swarm.run(500);
  return swarm;
}

function setReachable(swarm: ApiSwarm, name: string, reachable: boolean): void {
  Object.assign(swarm.nodes.get(name) ?? {}, { connected: reachable });
  swarm.setMemberStatus(name, reachable ? "alive" : "failed");
}

function scale(swarm: ApiSwarm, replicas: number): void {
  swarm.setService("db", { Mode: { Replicated: { Replicas: replicas } } });
}

function forgetBindings(swarm: ApiSwarm): void {
  const { volumeBindings: _, ...row } = swarm.service("db");
  swarm.putService(row);
}

async function remedies(swarm: ApiSwarm, name: string): Promise<string> {
  const { tasks } = (await swarm.requestOk(
    `GET /swarm/why?name=${name}`,
  )) as unknown as WorkloadExplainResponse;
  return tasks.flatMap((task) => task.remedies).join("\n");
}

const DISTURBANCES: Readonly<Record<string, (swarm: ApiSwarm) => Promise<void> | void>> = {
  "an update": (swarm) => swarm.setService("db", { TaskTemplate: template("db:2") }),
  "a rollback": async (swarm) => {
    swarm.setService("db", { TaskTemplate: template("db:2") });
    await swarm.run(1_000);
    swarm.rollBack("db");
  },
  "a partition": async (swarm) => {
    setReachable(swarm, "n1", false);
    await swarm.run(2_000);
    setReachable(swarm, "n1", true);
  },
  "an update during a partition": async (swarm) => {
    setReachable(swarm, "n1", false);
    await swarm.run(500);
    swarm.setService("db", { TaskTemplate: template("db:2") });
    await swarm.run(2_000);
    setReachable(swarm, "n1", true);
  },
  "a drain": async (swarm) => {
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(2_000);
    swarm.setNode("n1", { Availability: "active" });
  },
  rebalancing: async (swarm) => void (await swarm.requestOk("POST /swarm/rebalance")),
  "scaling to zero and back": async (swarm) => {
    scale(swarm, 0);
    await swarm.run(1_000);
    assert.deepEqual(swarm.tasks("db"), []);
    swarm.electLeader();
    scale(swarm, 1);
  },
  "scaling up and down": async (swarm) => {
    scale(swarm, 3);
    await swarm.run(1_000);
    scale(swarm, 1);
  },
  "a version without the volume": async (swarm) => {
    swarm.setService("db", { TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: "db:1" } } });
    await swarm.run(1_000);
    swarm.setService("db", { TaskTemplate: template("db:1") });
  },
};

describe("a slot with a named local volume", () => {
  for (const [name, disturb] of Object.entries(DISTURBANCES)) {
    for (const legacy of [false, true]) {
      it(`stays on its node after ${name}${legacy ? " if it was created before volume bindings existed" : ""}`, async () => {
        await using swarm = await startDatabase();
        if (legacy) {
          forgetBindings(swarm);
          swarm.electLeader();
        }
        await disturb(swarm);
        await swarm.run(2_000);
        assert.deepEqual(swarm.running("db"), ["1@n1"]);
        assert.equal(swarm.service("db").volumeBindings?.[1]?.nodeId, "n1");
      });
    }
  }

  it("restarts on its node after repeated crashes", async () => {
    const nodes = new Set<string>();
    const ends = ({ serviceId, nodeId }: { serviceId: string; nodeId: string }) =>
      serviceId === "db" && nodes.add(nodeId) ? "failed" : undefined;
    await using swarm = await startDatabase(
      { TaskTemplate: template("db:1", { RestartPolicy: { Delay: 0 } }) },
      { behaviour: { ends } },
    );
    await swarm.run(5_000);
    assert.deepEqual([...nodes], ["n1"]);
  });

  it("gets a volume binding after an upgrade without any change to its tasks", async () => {
    await using swarm = await startDatabase();
    const before = swarm.tasks("db");
    forgetBindings(swarm);
    await swarm.run(500);
    assert.deepEqual(swarm.tasks("db"), before);
    assert.equal(swarm.service("db").volumeBindings?.[1]?.nodeId, "n1");
  });

  it("is rebound to the node of its running task if an older leader scheduled the task elsewhere", async () => {
    await using swarm = await startDatabase();
    swarm.putService({
      ...swarm.service("db"),
      volumeBindings: { 1: { nodeId: "n2", agentId: "n2", hostname: "n2", index: 1 } },
    });
    await swarm.run(500);
    assert.equal(swarm.service("db").volumeBindings?.[1]?.nodeId, "n1");
  });

  for (const Condition of ["any", "none"] as const) {
    it(`keeps its task through a partition with restart condition ${Condition}`, async () => {
      await using swarm = await startDatabase({
        TaskTemplate: template("db:1", { RestartPolicy: { Condition } }),
      });
      const [task] = swarm.tasks("db");
      setReachable(swarm, "n1", false);
      await swarm.run(2_000);
      assert.match(
        await remedies(swarm, "db"),
        /without the data on n1, run: kvorum service release db\.1$/m,
      );
      setReachable(swarm, "n1", true);
      await swarm.run(1_000);
      assert.deepEqual(swarm.tasks("db").filter(shouldTaskRun), [task]);
    });
  }

  it("stays pending after its node is removed, and runs again when the same agent rejoins", async () => {
    await using swarm = await startDatabase();
    swarm.nodes.get("n1")?.die();
    await swarm.requestOk("DELETE /nodes/n1?force=1");
    await swarm.run(1_000);
    assert.match(
      swarm.tasks("db").find(shouldTaskRun)?.status.error ?? "",
      /volume data is on node n1, which was removed/,
    );
    swarm.addNode("n4", { agentId: "n1" });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@n4"]);
  });

  it("does not fail over if its node is lost before reporting whether the first task started", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1").connected = false;
    swarm.addService("db", { TaskTemplate: template("db:1") });
    await swarm.run(200);
    swarm.addNode("n2");
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(15_000);
    assert.deepEqual(swarm.running("db"), []);
    await swarm.requestOk("POST /services/db/release");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@n2"]);
  });

  it("is not bound to a node that rejected its first task", async () => {
    await using swarm = await startDatabase(
      {},
      { behaviour: { prepares: ({ nodeId, serviceId }) => serviceId !== "db" || nodeId !== "n1" } },
    );
    await swarm.run(15_000);
    assert.match(swarm.running("db").join(), /^1@n[23]$/);
  });

  it("is filled before lower-numbered slots that have no volume data when the service scales up", async () => {
    await using swarm = await startDatabase({ Mode: { Replicated: { Replicas: 0 } } });
    swarm.putService({
      ...swarm.service("db"),
      volumeBindings: { 3: { nodeId: "n1", agentId: "n1", hostname: "n1", index: 1 } },
    });
    scale(swarm, 1);
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["3@n1"]);
  });

  it("runs every iteration of a job on the same node", async () => {
    const ends = ({ serviceId }: { serviceId: string }) =>
      serviceId === "db" ? "complete" : undefined;
    await using swarm = await startDatabase(
      { Mode: { ReplicatedJob: {} } },
      { behaviour: { ends } },
    );
    swarm.setService("db", { TaskTemplate: template("db:1", { ForceUpdate: 1 }) });
    await swarm.run(1_000);
    assert.deepEqual(
      swarm
        .tasks("db")
        .map(({ jobIteration, nodeId, status }) => [jobIteration, nodeId, status.state]),
      [[1, "n1", "complete"]],
    );
  });
});

describe("failover of a slot with a mount", () => {
  const withDriver = (Name: string, Options = {}): Mount => ({
    ...DATA,
    VolumeOptions: { DriverConfig: { Name, Options } },
  });
  const cases: readonly (readonly [name: string, mount: Mount, moves: boolean, label?: string])[] =
    [
      ["a read-only volume", { ...DATA, ReadOnly: true }, false],
      ["a volume per slot", { ...DATA, Source: "data-{{.Task.Slot}}" }, false],
      [
        "a local volume backed by a directory",
        withDriver("local", { type: "none", o: "bind", device: "/srv" }),
        false,
      ],
      ["a volume labelled as data", DATA, false, "data"],
      ["a volume labelled as a cache", DATA, true, " Cache "],
      ["an anonymous volume", { Type: "volume", Target: "/data" }, true],
      ["a volume per task", { ...DATA, Source: "data-{{ .Task.ID }}" }, true],
      ["an NFS volume", withDriver("local", { type: "nfs", device: ":/export" }), true],
      ["a bind mount", { Type: "bind", Source: "/srv", Target: "/data" }, true],
      ["a tmpfs", { Type: "tmpfs", Target: "/data" }, true],
    ];
  for (const [name, mount, moves, label] of cases) {
    it(`${moves ? "reschedules" : "does not reschedule"} the task for ${name}`, async () => {
      await using swarm = await startDatabase({
        TaskTemplate: template("db:1", {}, mount),
        Labels: label === undefined ? {} : { [SERVICE_OPTION_LABELS.volumes]: label },
      });
      swarm.nodes.get("n1")?.die();
      swarm.setMemberStatus("n1", "failed");
      await swarm.run(1_500);
      assert.equal(swarm.running("db").length, moves ? 1 : 0);
    });
  }
});

describe("a service that is removed and created again", () => {
  async function recreate(
    swarm: ApiSwarm,
    TaskTemplate: TaskSpec,
  ): Promise<{ readonly running: string; readonly warnings: string }> {
    await swarm.requestOk("DELETE /services/db");
    await swarm.run(500);
    const { ID, Warnings } = await swarm.requestOk("POST /services/create", {
      Name: "db",
      TaskTemplate,
    });
    await swarm.run(1_000);
    return { running: swarm.running(String(ID)).join(), warnings: String(Warnings ?? "") };
  }

  it("returns to the node of its volume", async () => {
    await using swarm = await startDatabase();
    assert.deepEqual(await recreate(swarm, template("db:2")), { running: "1@n1", warnings: "" });
  });

  it("can run on any node if it uses a different volume", async () => {
    await using swarm = await startDatabase();
    assert.match(
      (await recreate(swarm, template("db:2", {}, { ...DATA, Source: "other" }))).running,
      /^1@n[23]$/,
    );
  });

  it("waits, with a warning, if the new constraints exclude the node that holds the volume", async () => {
    await using swarm = await startDatabase();
    const { running, warnings } = await recreate(
      swarm,
      template("db:2", { Placement: { Constraints: ["node.id==n3"] } }),
    );
    assert.equal(running, "");
    assert.match(warnings, /left volume data on nodes that cannot run this one: n1/);
    assert.match(
      await remedies(swarm, "db"),
      /without the data on n1, run: kvorum service release/,
    );
    await swarm.requestOk("POST /services/db/release");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running(swarm.view.idOf("services", "db") ?? ""), ["1@n3"]);
  });
});

describe("releasing a slot", () => {
  it("moves the slot to another node and keeps it there when the old node returns", async () => {
    await using swarm = await startDatabase();
    setReachable(swarm, "n1", false);
    await swarm.run(1_000);
    assert.deepEqual(await swarm.requestOk("POST /services/db/release"), {
      released: [{ slot: "db.1", from: "n1", to: "" }],
    });
    await swarm.run(1_000);
    const moved = swarm.running("db");
    assert.match(moved.join(), /^1@n[23]$/);
    setReachable(swarm, "n1", true);
    swarm.setService("db", { TaskTemplate: template("db:2") });
    await swarm.run(2_000);
    assert.deepEqual(swarm.running("db"), moved);
  });

  it("binds the slot to the requested node", async () => {
    await using swarm = await startDatabase();
    scale(swarm, 0);
    await swarm.run(1_000);
    await swarm.requestOk("POST /services/db/release?slot=1&node=n3");
    scale(swarm, 1);
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@n3"]);
  });

  it("unblocks an update whose constraints exclude the slot's bound node", async () => {
    await using swarm = await startDatabase();
    swarm.setService("db", {
      TaskTemplate: template("db:1", { Placement: { Constraints: ["node.id==n2"] } }),
    });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@n1"]);
    assert.match(await remedies(swarm, "db.1"), /service release db\.1/);
    await swarm.requestOk("POST /services/db/release?slot=1");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("db"), ["1@n2"]);
  });

  it("is rejected for healthy, unknown and unbound slots", async () => {
    await using swarm = await startDatabase();
    const before = omitStoreMetadata(swarm.service("db"));
    assert.match(
      await swarm.requestError("POST /services/db/release"),
      /^400 .*no slot of service db is waiting/,
    );
    assert.match(
      await swarm.requestError("POST /services/db/release?slot=1"),
      /^400 .*db\.1 is running/,
    );
    assert.match(
      await swarm.requestError("POST /services/db/release?slot=7"),
      /^404 .*slot db\.7 not found/,
    );
    assert.match(await swarm.requestError("POST /services/db/release?slot=x"), /^400 invalid slot/);
    assert.match(await swarm.requestError("POST /services/db/release?node=nope"), /^404 /);
    assert.match(
      await swarm.requestError("POST /services/ballast/release"),
      /^400 .*no slots that are bound/,
    );
    assert.deepEqual(omitStoreMetadata(swarm.service("db")), before);
  });
});
