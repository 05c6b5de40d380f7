// Checks that the Compose commands neither hang nor claim a success that they have not had.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, describe, it } from "node:test";
import type { DockerCommandContext } from "../../../../src/cli/docker/command.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { explain } from "../../../../src/model/index.ts";
import {
  explainPause,
  STACK_SERVICE_LABEL,
  withDeliveredFiles,
} from "../../../../src/model/workload/index.ts";
import { findEngineAddress } from "../../../../src/workloads/cli/docker/compose/local-engine.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { kvorum } from "../../cli/support.ts";

const directory = createTempDirectory("compose-status");
after(() => removeDirectory(directory));
const file = join(directory, "compose.yaml");
writeFileSync(
  file,
  "{ name: shop, services: { app: &a { image: process, command: x }, db: *a }, secrets: { key: { file: key }, gone: { file: . } } }",
);
writeFileSync(join(directory, "key"), "new");

const mount = { Type: "bind", Source: file, Target: "/a", ReadOnly: true } as const;
/** A task template whose copy of a project file differs from that file. */
const OUTDATED = withDeliveredFiles(
  { ContainerSpec: { Mounts: [mount] }, ForceUpdate: 0 },
  mount,
  "0".repeat(64),
);

function createService(id: string, fields: object = {}): object {
  const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
  const Mode = { Replicated: { Replicas: 1 } };
  const Labels = { [STACK_SERVICE_LABEL]: id };
  const spec = { Name: `shop_${id}`, Namespace: "shop", Labels, Owner, Mode };
  return {
    id,
    specIndex: 2,
    versions: [],
    spec: { ...spec, TaskTemplate: { ForceUpdate: 0 }, ...fields },
  };
}

function createTask(serviceId: string, fields: object = {}): object {
  const status = { state: "running", error: "", containerId: "c" };
  const task = { id: serviceId, serviceId, slot: 1, nodeId: "n", specIndex: 2, spec: {}, status };
  return { ...task, desiredState: "running", ...fields };
}

/**
 * Runs a command against an agent whose project changes only to `restarted`, on a restart. The
 * agent responds with status 404 to the paths that match `missing`, as an earlier version does.
 */
async function compose(
  args: string,
  project: object,
  missing = /^$/,
  restarted: object = {},
  objects: readonly object[] = [],
) {
  const applied: string[] = [];
  const actions: string[] = [];
  const answers: Readonly<Record<string, object>> = {
    "/v1/workload/namespace/shop": {
      networks: [],
      secrets: [],
      configs: [],
      volumes: [],
      ...project,
    },
    "/v1/workload/cluster": {
      nodes: [{ id: "n" }, { id: "lost", isDown: true }, { id: "no-engine", isEngineLost: true }],
      networks: [],
      localNodeId: "n",
    },
    "/v1/workload/apply": { objects },
    "/v1/engine/nodes": [],
    "/v1/engine/networks": [],
    "/v1/engine/info": { Swarm: { NodeID: "n" } },
  };
  const agent = createServer(async (request, response) => {
    const { url = "" } = request;
    const body = await text(request);
    if (url.endsWith("/apply")) applied.push(body);
    if (url.endsWith("/apply") && !JSON.parse(body).dryRun) actions.push("apply");
    if (url.endsWith("/swarm/routing")) actions.push("wait for routing");
    if (url.endsWith("/run-state")) actions.push(JSON.parse(body).action);
    if (actions.includes("restart") && url.endsWith("/shop"))
      Object.assign(answers[url] ?? {}, restarted);
    if (missing.test(url)) response.writeHead(404).end();
    else if (url.endsWith("/streams")) response.writeHead(400).end("unknown action");
    else response.end(JSON.stringify(answers[url] ?? {}));
  }).listen(0, "127.0.0.1");
  await once(agent, "listening");
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(agent.address() as AddressInfo).port}` };
  const outcome = await kvorum(["compose", "-f", file, ...args.split(" ")], { env });
  agent.closeAllConnections();
  agent.close();
  return { ...outcome, applied, actions };
}

describe("a paused container", () => {
  const containers = [{ state: "running", message: explainPause().Text }];
  for (const [source, fields] of Object.entries({
    task: { error: explainPause().Text },
    container: { error: "", containers },
  }))
    it(`is paused in ps if the status of its ${source} says so`, async () => {
      const status = { state: "running", at: 0, ...fields };
      const { out } = await compose("ps --status paused --format {{.Status}}", {
        services: [{ ...createService("app"), endpoint: { ports: [] } }],
        tasks: [createTask("app", { status, createdAt: 0 })],
      });
      assert.match(out, /^Up .* \(Paused\)\n$/);
    });
});

it("compose ps counts uptime from the launch, not from the first passing health check", async () => {
  const now = Date.now();
  const status = {
    state: "running",
    error: "",
    at: now,
    startedAt: now,
    launchedAt: now - 300_000,
  };
  const { out } = await compose("ps --format {{.Status}}", {
    services: [{ ...createService("app"), endpoint: { ports: [] } }],
    tasks: [createTask("app", { status, createdAt: 0 })],
  });
  assert.match(out, /^Up 5 minutes/);
});

it("compose ps names each replica's own image during a rollout", async () => {
  const createRevision = (tag: string) => ({
    Labels: { [STACK_SERVICE_LABEL]: "app", "com.docker.stack.image": `web:${tag}` },
    TaskTemplate: { ContainerSpec: { Image: `kvorum.invalid/web:shop.${tag.repeat(64)}` } },
  });
  const current = createRevision("3");
  const versions = [{ spec: createRevision("2") }];
  const { out } = await compose("ps --format {{.Image}}", {
    services: [{ ...createService("app", current), versions, endpoint: { ports: [] } }],
    tasks: [1, 2, 3].map((slot) =>
      createTask("app", {
        slot,
        createdAt: 0,
        spec: createRevision(`${slot}`).TaskTemplate,
        serviceLabels: current.Labels,
      }),
    ),
  });
  // The first revision has left the history, so only its reference is known.
  assert.equal(out, `kvorum.invalid/web:shop.${"1".repeat(64)}\nweb:2\nweb:3\n`);
});

describe("a service with an edited project file [slow]", () => {
  it("makes restart fail with the reason if a failed dependency holds the update", async () => {
    const DependsOn = [{ Service: "shop_db", Condition: "completed" }];
    const status = { state: "failed", error: "exit 4", containerId: "c" };
    const { code, err, actions } = await compose("restart app", {
      services: [createService("app", { TaskTemplate: OUTDATED, DependsOn }), createService("db")],
      tasks: [
        createTask("app", { specIndex: 1 }),
        createTask("db", { status, desiredState: "shutdown", reason: { by: "policy" } }),
      ],
    });
    assert.deepEqual([code, actions], [1, []]);
    assert.match(err, /shop_app is not updated, because its dependency shop_db has failed: exit 4/);
  });

  const app = createService("app", { TaskTemplate: OUTDATED });
  const running = { services: [app], tasks: [createTask("app")] };

  it("is stopped while restart deploys the edit", async () => {
    const { code, actions } = await compose("restart app", running);
    assert.deepEqual([code, actions], [0, ["stop", "apply", "restart"]]);
  });

  it("keeps running if the agent refuses the edit", async () => {
    const { code, actions } = await compose("restart app", running, /apply/);
    assert.deepEqual([code, actions], [1, []]);
  });

  it("keeps running if an update of more than its files has failed", async () => {
    const services = [{ ...app, specIndex: 3, updateStatus: { state: "paused", message: "" } }];
    const { code, err, actions } = await compose("restart app", { ...running, services });
    assert.deepEqual([code, actions], [1, []]);
    assert.match(err, /its last update failed/);
  });

  it("gets the edit when it is started", async () => {
    const { code, err, applied } = await compose("start app", {
      services: [createService("app", { TaskTemplate: OUTDATED, Suspended: true })],
      tasks: [createTask("app")],
    });
    assert.deepEqual([code, err, applied.length], [0, "Starting service shop_app\n", 1]);
    assert.match(applied[0] ?? "", /"io.kvorum.files:\/a":"(?!0{64})/);
  });

  it("makes a reload by SIGHUP fail", async () => {
    const project = { services: [createService("app", { TaskTemplate: OUTDATED })], tasks: [] };
    const { code, err } = await compose("kill -s HUP app", project);
    assert.equal(code, 1);
    assert.match(err, /has an earlier copy of/);
  });
});

describe("up --wait", () => {
  const app = createService("app");
  const own = { kind: "service", name: "shop_app", id: "app", action: "update", warnings: [] };
  const failing = { ...app, health: { specIndex: 2, state: "failing" } };
  for (const [condition, services, deployed, error] of [
    ["runs", [app], { revision: 2 }, undefined],
    ["is superseded", [app], { revision: 1 }, /shop_app was superseded/],
    ["is recreated", [app], { revision: 2, id: "earlier" }, /shop_app was superseded/],
    ["is removed", [], { revision: 2 }, /shop_app was removed/],
    ["runs, but is recorded as failing", [failing], { revision: 2 }, /monitor period/],
  ] as const)
    it(`${error ? "fails" : "succeeds"} if its revision ${condition}`, async () => {
      const project = { services, tasks: services.map(() => createTask("app")) };
      const objects = [{ ...own, ...deployed }];
      const { code, err } = await compose(
        "up --wait --wait-timeout 1 app",
        project,
        /^$/,
        {},
        objects,
      );
      assert.equal(code, error ? 1 : 0, err);
      if (error) assert.match(err, error);
    });
});

describe("attached up", () => {
  const own = { kind: "service", name: "shop_app", id: "app", action: "update", warnings: [] };
  const status = { state: "complete", error: "", containerId: "c", exitCode: 0 };
  const project = {
    services: [createService("app"), createService("db")],
    tasks: [createTask("app", { status, desiredState: "shutdown", reason: { by: "policy" } })],
  };
  for (const revision of [1, 2])
    it(
      revision === 1 ? "fails if its revision is superseded" : "ends with its revision",
      async () => {
        const { code, err } = await compose("up app", project, /logs/, {}, [{ ...own, revision }]);
        assert.equal(code, revision === 1 ? 1 : 0, err);
        assert.equal(err.includes("shop_app was superseded"), revision === 1);
      },
    );

  it("follows a later deployment once its own was ready, and stops without undoing it", async () => {
    let reads = 0;
    const isLater = () => reads > 4;
    const services = () => {
      reads += 1;
      return [{ ...createService("app"), specIndex: isLater() ? 3 : 2 }, createService("db")];
    };
    const exited = createTask("db", { status, desiredState: "shutdown", reason: { by: "policy" } });
    const tasks = () => [createTask("app"), isLater() ? exited : createTask("db")];
    const changing = { services: { toJSON: services }, tasks: { toJSON: tasks } };
    const args = "up --abort-on-container-exit --timeout 0";
    const applied = [{ ...own, revision: 2 }];
    const { code, err, actions } = await compose(args, changing, /logs/, {}, applied);
    assert.deepEqual([code, actions], [0, ["apply", "stop"]], err);
  });
});

describe("a service whose update has failed, while its old replica runs", () => {
  const status = { state: "failed", error: "exit 1", containerId: "c" };
  const project = {
    services: [
      createService("app", { DependsOn: [{ Service: "shop_db", Condition: "started" }] }),
      { ...createService("db"), updateStatus: { state: "paused", message: "update paused" } },
    ],
    tasks: [
      createTask("app", { specIndex: 1 }),
      createTask("db", { specIndex: 1 }),
      createTask("db", { id: "new", status, desiredState: "shutdown" }),
    ],
  };

  it("makes up -d fail instead of waiting for its dependent", async () => {
    const { code, err } = await compose("up -d --wait-timeout 20", project);
    assert.equal(code, 1);
    assert.match(err, /Service shop_db failed: update paused: exit 1/);
  });

  for (const missing of [/^$/, /routing/])
    it(`waits for the proxies before it reports a rejection, with 404 for ${missing}`, async () => {
      const reason = explain("revision-fails", { percent: 100, previousPercent: 0 });
      const message = explain("update-paused-for", { reason }).Text;
      const db = { ...createService("db"), updateStatus: { state: "paused", message } };
      const rejected = { ...project, services: [project.services[0], db] };
      const { code, err, actions } = await compose("up --wait", rejected, missing);
      assert.deepEqual([code, actions.at(-1)], [1, "wait for routing"]);
      assert.match(err, /Service shop_db failed: update paused because the new revision failed/);
    });

  it("is restarted, because its replicas keep their revision", async () => {
    const { actions } = await compose("restart db", project);
    assert.deepEqual(actions, ["restart"]);
  });
});

describe("a service with a secret from a file", () => {
  const run = (args: string, SecretName: string) => {
    const TaskTemplate = { ContainerSpec: { Secrets: [{ SecretName }] } };
    const services = [createService("app", { TaskTemplate })];
    return compose(args, { services, tasks: [createTask("app")] });
  };

  it("makes restart fail if the file was edited", async () => {
    const { code, err } = await run("restart app", "shop_key-0123456789");
    assert.equal(code, 1);
    assert.match(err, /has an earlier copy of .*key; run kvorum compose up -d/);
  });

  it("restarts with a warning if only a route uses the edited file", async () => {
    const row = createService("app") as { readonly spec: { readonly Labels: object } };
    const Labels = { ...row.spec.Labels, "kvorum.route.basic-auth": "shop_key-0123456789" };
    const services = [createService("app", { Labels })];
    const { code, err } = await compose("restart app", { services, tasks: [createTask("app")] });
    assert.equal(code, 0);
    assert.match(err, /the route has an earlier copy of .*key/);
  });

  it("restarts if the file is unreadable", async () => {
    assert.equal((await run("restart app", "shop_gone-0123456789")).code, 0);
  });
});

it("compose up reports a sidecar as degraded if its owner has more replicas", async () => {
  const TaskTemplate = { ForceUpdate: 0, NetworkOwner: { Service: "shop_db" } };
  const project = {
    services: [
      createService("app", { TaskTemplate }),
      createService("db", { Mode: { Replicated: { Replicas: 2 } } }),
    ],
    tasks: [createTask("app"), createTask("db"), createTask("db", { id: "db2", slot: 2 })],
  };
  const detached = await compose("up -d", project);
  assert.match(detached.out, /^Service shop_app is degraded: .* shop_db, which is scaled to 2\n/);
  const awaited = await compose("up --wait db", project);
  assert.match(awaited.err, /Service shop_app is not ready/);
  assert.deepEqual([detached.code, awaited.code], [0, 1]);
});

it("compose down warns about a task on a node that is down, even if it cannot read the task", async () => {
  const task = createTask("app", { nodeId: "lost", serviceName: "shop_app" });
  const project = { services: [createService("app")], tasks: [task], routes: [] };
  const { code, err } = await compose("down", project, /tasks/);
  assert.deepEqual([code, err], [0, "Warning: a task of shop_app is on a node that is down\n"]);
});

for (const command of ["up --wait --wait-timeout 20", "down"])
  it(`compose ${command} does not wait for a task whose engine is unavailable`, async () => {
    const old = { id: "old", nodeId: "no-engine", serviceName: "shop_app", specIndex: 1 };
    const tasks = [
      createTask("app", { ...old, desiredState: "shutdown" }),
      createTask("app", { nodeId: command === "down" ? "removed" : "n" }),
    ];
    const project = { services: [createService("app")], tasks, routes: [] };
    const { code, err } = await compose(command, project, /tasks/);
    assert.equal(code, 0);
    assert.match(err, /a task of shop_app is on a node whose Docker Engine is unavailable/);
  });

it("compose restart fails if a service that was running cannot start again [slow]", async () => {
  const project = { services: [createService("app")], tasks: [createTask("app")] };
  const status = { state: "pending", error: "no suitable node", containerId: "" };
  const tasks = [createTask("app", { id: "next", nodeId: "", status })];
  const { code, err } = await compose("restart app", project, undefined, { tasks });
  assert.equal(code, 1);
  assert.match(err, /no suitable node; see kvorum why shop_app\nService shop_app has stopped/);
});

describe("compose down --volumes", () => {
  it("says how to find a volume that the cluster does not know", async () => {
    const { err } = await compose("down --volumes", { services: [], tasks: [] });
    assert.match(err, /^Nothing to remove.*docker volume ls --filter name=shop_$/ms);
  });

  it("says how to find the container that keeps a volume", async (t) => {
    t.mock.method(realClock, "now", () => performance.now() * 1_000);
    const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
    const spec = { Name: "data", LocalName: "shop_data", Labels: {}, Owner };
    const volumes = [{ id: "v", spec, removing: true, binding: { nodeId: "n", hostname: "h1" } }];
    const { err } = await compose("down --volumes", { services: [], tasks: [], volumes });
    assert.match(err, /any container on h1 .*docker ps --all --filter volume=shop_data$/m);
  });
});

describe("a task on a removed node", () => {
  const status = { state: "running", error: "", at: 0 };
  const spec = { RestartPolicy: { Condition: "none" } };
  const project = {
    services: [{ ...createService("app"), endpoint: { ports: [] } }],
    tasks: [createTask("app", { nodeId: "removed", createdAt: 0, spec, status })],
    routes: [],
  };

  it("is unreachable in ps", async () => {
    const { out } = await compose("ps --format {{.State}},{{.Status}}", project);
    assert.equal(out, "unknown,Unreachable: the node was removed\n");
  });

  it("is replaced by start if it has no restart policy", async () => {
    assert.match(
      (await compose("start --dry-run app", project)).err,
      /Would start service shop_app/,
    );
  });

  it("does not delay down", async () => {
    const { code, err } = await compose("down", project, /tasks/);
    assert.deepEqual([code, err], [0, ""]);
  });
});

it("compose down keeps a restricted route until it removes the service's dependencies", async () => {
  const Labels = { "kvorum.route": "a.test/admin:80", "kvorum.route.allow": "::1" };
  const app = createService("app", { Labels, DependsOn: [{ Service: "shop_db" }] });
  const project = { services: [app, createService("db")], tasks: [], routes: [] };
  const { code, err, applied } = await compose("down", project);
  assert.equal(code, 0, err);
  assert.match(applied.at(-1) ?? "", /shop_app.*shop_db/);
});

it("compose run reports an invalid flag without a file and line", async () => {
  const { code, err } = await compose("run -v a:b:c:d app", { services: [], tasks: [] });
  assert.equal(code, 1);
  assert.match(err, /^compose run: services.app.volumes/);
});

it("compose names the missing permission if it cannot find the agent's engine", async () => {
  const headers = { "x-kvorum-missing-permission": "agent: read" };
  const denial = { status: 403, headers, body: Buffer.from("Permission denied") };
  const call = {
    api: { client: { call: async () => denial } },
    flags: { string: () => "" },
    terminal: { env: {} },
  } as unknown as DockerCommandContext;
  await assert.rejects(
    findEngineAddress(call, `unix://${directory}/absent`),
    /Permission denied \(missing agent: read\); .* or set DOCKER_HOST/,
  );
  assert.equal(await findEngineAddress(call, `unix://${file}`), `unix://${file}`);
});
