import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  CAPABILITY_DISPLAY_NAMES,
  type NodeCapability,
  type NodeDescription,
  type TaskRow,
  type WorkloadExplainResponse,
} from "../../../../src/model/workload/index.ts";
import { shouldTaskRun } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { VersionedRoutingTable } from "../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { ApiSwarm } from "./control/support.ts";

const CONTAINER = { ContainerSpec: { Image: "web" } };
const PROCESS = { ContainerSpec: { Image: "process", Args: ["true"] } };

/** Maps each capability to a task template that requires it. */
const TEMPLATES: Readonly<
  Record<Exclude<NodeCapability, "task-options" | "network-policy">, object>
> = {
  containers: CONTAINER,
  processes: PROCESS,
  "process-limits": { ...PROCESS, Resources: { Limits: { MemoryBytes: 2 ** 25 } } },
  "process-user": { ContainerSpec: { ...PROCESS.ContainerSpec, User: "www" } },
  overlay: { ...CONTAINER, Networks: [{ Target: "plain" }] },
  "encrypted-overlay": { ...CONTAINER, Networks: [{ Target: "secure" }] },
};
const ENGINE_DOWN = {
  MissingCapabilities: { containers: { reason: "The engine is down" } },
  EngineOutage: "recent",
} as const;
const ENGINE_LOST = { ...ENGINE_DOWN, EngineOutage: "lost" } as const;

async function createSwarm(nodes: readonly string[]): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  swarm.addCluster();
  for (const name of nodes) swarm.addNode(name);
  await swarm.requestOk("POST /networks/create", { Name: "plain", Driver: "overlay" });
  await swarm.requestOk("POST /networks/create", {
    Name: "secure",
    Driver: "overlay",
    Options: { encrypted: "" },
  });
  return swarm;
}

/** Sends a node report that replaces the node's capabilities and engine outage. */
async function report(
  swarm: ApiSwarm,
  nodeId: string,
  changes: Partial<NodeDescription>,
): Promise<void> {
  const stored = swarm.view.nodes.get(nodeId)?.description ?? assert.fail(`no node ${nodeId}`);
  const { MissingCapabilities: _missing, EngineOutage: _outage, ...base } = stored;
  await new StatusReportBatcher(swarm.context).submit({
    nodeId,
    description: { ...base, ...changes },
    statuses: [],
  });
}

async function createService(
  swarm: ApiSwarm,
  TaskTemplate: object,
  more: object = {},
): Promise<string> {
  return (
    (await swarm.requestOk("POST /services/create", { Name: "web", TaskTemplate, ...more }))[
      "ID"
    ] ?? ""
  );
}

function wantedTasks(swarm: ApiSwarm, id: string): readonly TaskRow[] {
  return swarm.tasks(id).filter(shouldTaskRun);
}

async function why(swarm: ApiSwarm, name: string): Promise<WorkloadExplainResponse> {
  return (await swarm.requestOk(
    `GET /swarm/why?name=${name}`,
  )) as unknown as WorkloadExplainResponse;
}

describe("the encryption of all overlay networks", () => {
  const NO_WIREGUARD = { MissingCapabilities: { "encrypted-overlay": { reason: "No wg" } } };
  const setEncryption = (swarm: ApiSwarm, value: string): Promise<string> => {
    const { modifyIndex, spec } = swarm.view.cluster ?? assert.fail("no cluster");
    const body = { ...spec, Labels: { "kvorum.encrypt-overlays": value } };
    return swarm.requestError(`POST /swarm/update?version=${modifyIndex}`, body);
  };

  it("is refused while a node that cannot encrypt has a task on one", async () => {
    await using swarm = await createSwarm(["n1"]);
    await createService(swarm, TEMPLATES.overlay);
    await swarm.run(1_000);
    await report(swarm, "n1", NO_WIREGUARD);
    assert.match(await setEncryption(swarm, "true"), /^400 .*n1 \(No wg\)/);
    assert.match(await setEncryption(swarm, "yes"), /^400 .*use true or false/);
  });

  it("keeps tasks off the nodes that cannot encrypt, until it is turned off", async () => {
    await using swarm = await createSwarm(["n1"]);
    await report(swarm, "n1", NO_WIREGUARD);
    assert.match(await setEncryption(swarm, "true"), /^200/);
    const id = await createService(swarm, TEMPLATES.overlay);
    await swarm.run(1_000);
    assert.deepEqual(swarm.running(id), []);
    await setEncryption(swarm, "false");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running(id), ["1@n1"]);
  });
});

describe("scheduling by node capabilities", () => {
  it("suggests only bringing back a dead node whose engine had failed", async () => {
    await using swarm = await createSwarm(["n1"]);
    await report(swarm, "n1", { MissingCapabilities: { containers: { reason: "Frozen" } } });
    await createService(swarm, { ContainerSpec: { Image: "web:1" } });
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(2_000);
    const { tasks } = await why(swarm, "web");
    assert.deepEqual(tasks[0]?.remedies, ["Bring n1 back: it is not ready"]);
  });

  for (const [capability, template] of Object.entries(TEMPLATES)) {
    it(`keeps a task pending and reports the reason until a node has the "${capability}" capability`, async () => {
      await using swarm = await createSwarm(["n1", "n2"]);
      for (const node of ["n1", "n2"])
        await report(swarm, node, { MissingCapabilities: { [capability]: { reason: "Broken" } } });
      const id = await createService(swarm, template);
      await swarm.run(2_000);
      const title = CAPABILITY_DISPLAY_NAMES[capability as NodeCapability];
      assert.deepEqual(
        swarm.tasks(id).map(({ status }) => [status.state, status.error]),
        [
          [
            "pending",
            `no suitable node (missing capability on 2 nodes): ${title} are unavailable on n1: Broken`,
          ],
        ],
      );
      assert.deepEqual((await why(swarm, "web")).tasks[0]?.remedies, [
        `Enable ${title} on n1 or n2: Broken`,
      ]);
      assert.ok((await why(swarm, "n1")).summary.endsWith(`${title} are unavailable (Broken)`));

      await report(swarm, "n2", {});
      await swarm.run(1_000);
      assert.deepEqual(swarm.running(id), ["1@n2"]);
      assert.equal(swarm.tasks(id).length, 1);
    });
  }

  const broken = { reason: "Broken" };
  const harmless: readonly (readonly [
    string,
    object,
    NonNullable<NodeDescription["MissingCapabilities"]>,
  ])[] = [
    [
      "a plain process",
      PROCESS,
      { containers: broken, overlay: broken, "process-limits": broken, "process-user": broken },
    ],
    [
      "a container",
      { ...CONTAINER, Resources: { Limits: { Pids: 9 } } },
      { processes: broken, overlay: broken, "process-limits": broken },
    ],
    [
      "a process of the agent's own user",
      TEMPLATES["process-user"],
      { "process-user": { ...broken, except: ["www"] } },
    ],
    [
      "a process with a supported limit",
      TEMPLATES["process-limits"],
      { "process-limits": { ...broken, except: ["memory"] } },
    ],
    [
      "a container on an overlay network of a single node",
      TEMPLATES.overlay,
      { overlay: broken, "encrypted-overlay": broken },
    ],
  ];
  for (const [title, template, MissingCapabilities] of harmless) {
    it(`ignores capabilities that ${title} does not need`, async () => {
      await using swarm = await createSwarm(["n1"]);
      await report(swarm, "n1", { MissingCapabilities });
      const id = await createService(swarm, template);
      await swarm.run(1_000);
      assert.deepEqual(swarm.running(id), ["1@n1"]);
    });
  }

  it("keeps the task of a global service pending on a node without an engine", async () => {
    await using swarm = await createSwarm(["n1", "n2"]);
    await report(swarm, "n1", ENGINE_LOST);
    const id = await createService(swarm, CONTAINER, { Mode: { Global: {} } });
    await swarm.run(2_000);
    const states = swarm.tasks(id).map(({ nodeId, status }) => `${nodeId} ${status.state}`);
    assert.deepEqual(states.sort(), ["n1 pending", "n2 running"]);
  });

  it("shows capabilities in the node list only on request", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    await report(swarm, "n1", ENGINE_DOWN);
    for (const path of ["/nodes", "/nodes/n1"])
      assert.doesNotMatch(
        JSON.stringify(await swarm.requestOk(`GET ${path}`)),
        /Capabilities|Outage/,
      );
    const nodes = await swarm.requestOk("GET /nodes?capabilities=1");
    assert.deepEqual(nodes[0]?.["MissingCapabilities"], [
      { Name: "containers", Reason: "The engine is down" },
    ]);
  });
});

describe("an engine outage", () => {
  it("moves a task that has not started, even if its restart policy forbids restarts", async () => {
    await using swarm = await createSwarm(["n1"]);
    const node = swarm.nodes.get("n1") ?? assert.fail();
    node.connected = false;
    const id = await createService(swarm, { ...CONTAINER, RestartPolicy: { Condition: "none" } });
    await swarm.run(500);
    swarm.addNode("n2");
    await report(swarm, "n1", ENGINE_LOST);
    await swarm.run(1_000);
    assert.deepEqual(swarm.running(id), ["1@n2"]);
  });

  it("leaves running tasks in place at first, and reschedules container tasks once the engine is reported lost", async () => {
    await using swarm = await createSwarm(["n1"]);
    const id = await createService(swarm, TEMPLATES.overlay);
    const processId = await createService(swarm, PROCESS, { Name: "api" });
    await swarm.run(1_000);
    swarm.addNode("n2");
    await report(swarm, "n1", ENGINE_DOWN);
    await swarm.run(5_000);
    assert.deepEqual([swarm.running(id), swarm.tasks(id).length], [["1@n1"], 1]);

    await report(swarm, "n1", ENGINE_LOST);
    await swarm.run(2_000);
    assert.deepEqual([swarm.running(id), swarm.running(processId)], [["1@n2"], ["1@n1"]]);
  });

  it("keeps the last containers in load balancing, and does not replace them if the engine recovers in time", async () => {
    await using swarm = await createSwarm(["n1"]);
    const id = await createService(swarm, TEMPLATES.overlay);
    await swarm.run(1_000);
    const taskIds = wantedTasks(swarm, id).map((task) => task.id);
    const table = new VersionedRoutingTable();
    const routed = (): readonly string[] => {
      table.applyView(swarm.view);
      return table.since(0).services.flatMap(({ tasks }) => tasks.map((task) => task.id));
    };
    assert.deepEqual(routed(), taskIds);

    await report(swarm, "n1", ENGINE_LOST);
    await swarm.run(2_000);
    assert.deepEqual(routed(), taskIds);
    assert.ok(
      (await why(swarm, "web")).tasks.some(
        ({ text }) => text === "Was last seen on n1, whose Docker Engine is unavailable",
      ),
    );

    await report(swarm, "n1", {});
    await swarm.run(2_000);
    assert.deepEqual([routed(), wantedTasks(swarm, id).map((task) => task.id)], [taskIds, taskIds]);
  });

  it("does not evict tasks when a restarted agent cannot read the engine labels yet", async () => {
    await using swarm = await createSwarm(["n1"]);
    await report(swarm, "n1", { Engine: { EngineVersion: "20.10.24", Labels: { disk: "ssd" } } });
    const id = await createService(swarm, {
      ...CONTAINER,
      Placement: { Constraints: ["engine.labels.disk==ssd"] },
    });
    await swarm.run(1_000);
    await report(swarm, "n1", { ...ENGINE_DOWN, Engine: { EngineVersion: "" } });
    await swarm.run(1_000);
    assert.deepEqual([swarm.running(id), swarm.tasks(id).length], [["1@n1"], 1]);
  });
});
