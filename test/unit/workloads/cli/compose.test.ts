import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { explain, quote } from "../../../../src/model/index.ts";
import { withDeliveredFiles } from "../../../../src/model/workload/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

let directory = "";
const writeFixture = (name: string, text: string): string => {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
};

/** Returns the output of `stack config`, and checks that parsing it again gives the same output. */
async function renderConfig(
  files: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const { code, out, err } = await kvorum(
    ["stack", "config", ...files.flatMap((file) => ["-c", file])],
    { env },
  );
  assert.equal(code, 0, err);
  assert.equal((await kvorum(["stack", "config", "-c", writeFixture("again.yml", out)])).out, out);
  return out;
}

const app = (...lines: readonly string[]): string =>
  `services:\n  app:\n    image: idle:1\n${lines.map((line) => `    ${line}\n`).join("")}`;

interface OrphanCase {
  readonly names?: readonly string[];
  readonly replicas?: number;
  /** The state of the orphan's task. */
  readonly state?: string;
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

describe("a compose file", () => {
  before(() => {
    directory = createTempDirectory("compose");
  });
  after(() => removeDirectory(directory));

  it("parses to the same result in short, long and JSON syntax", async () => {
    const long = app(
      "environment: { A: '1', B: yes, C: }",
      "ports: [{ target: 80, published: 8080 }, { target: 22, published: 22 }]",
      "volumes: [{ type: volume, source: data, target: /data, read_only: true }]",
      "command: [sh, -c, echo two  words]",
      "stop_grace_period: 1m30s",
      "deploy: { replicas: 2, resources: { limits: { memory: 50M } } }",
    );
    const short = app(
      "environment: [A=1, B=yes, C]",
      "ports: ['8080:80', 22:22]",
      "volumes: ['data:/data:ro']",
      `command: sh -c "echo two  words"`,
      "stop_grace_period: 90s",
      "deploy: { replicas: '2', resources: { limits: { memory: 51200k } } }",
    );
    const expected = await renderConfig([writeFixture("short.yml", short)]);
    // The short port syntax defaults to TCP in ingress mode.
    const explicit = long.replaceAll(
      /published: (\d+)/g,
      "published: $1, protocol: tcp, mode: ingress",
    );
    assert.equal(await renderConfig([writeFixture("long.yml", explicit)]), expected);
    assert.equal(
      await renderConfig([writeFixture("dos.yml", `\ufeff${short.replaceAll("\n", "\r\n")}`)]),
      expected,
    );
    const json = { services: { app: { image: "idle:1", environment: ["A=1"] } } };
    assert.equal(
      await renderConfig([writeFixture("tabs.json", JSON.stringify(json, undefined, "\t"))]),
      await renderConfig([writeFixture("env.yml", app("environment: { A: 1 }"))]),
    );
  });

  it("supports variable interpolation, anchors and merging of multiple files", async () => {
    const first = `x-env: &env { A: "$TAG", B: "\${NONE:-b}", C: "$$TAG" }\n${app("environment: { <<: *env, B: own }", "ports: ['80:80']", "command: a b")}`;
    const second = app(
      `image: idle:\${TAG}`,
      "environment: [D=4]",
      "ports: ['80:81', '90:90']",
      "command: c",
    ).replace("    image: idle:1\n", "");
    const text = await renderConfig(
      [writeFixture("first.yml", first), writeFixture("second.yml", second)],
      { TAG: "7" },
    );
    assert.match(text, /image: idle:7/);
    assert.match(text, /environment:\n +A: "7"\n +B: own\n +C: \$\$TAG\n +D: "4"/);
    assert.match(text, /command:\n +- c\n/);
    assert.deepEqual(
      [...text.matchAll(/target: (\d+)/g)].map(([, port]) => port),
      ["81", "90"],
    );
  });

  it("keeps variables with --skip-interpolation", async () => {
    const file = writeFixture("raw.yml", app("ports: [$PORT:80]"));
    const { out } = await kvorum(["stack", "config", "--skip-interpolation", "-c", file]);
    assert.match(out, /- \$PORT:80/);
  });

  it("sends no request if the file is invalid", async () => {
    await using agent = await ScriptedAgent.start([]);
    const file = writeFixture("missing.yml", app("networks: [nowhere]"));
    for (const args of [
      ["stack", "deploy", "-c", file, "shop"],
      ["compose", "-f", file, "up", "-d"],
    ]) {
      const { code, err } = await kvorum(args, { env: agent.env });
      assert.equal(code, 1);
      assert.match(
        err,
        /missing\.yml:4: services\.app\.networks\.0: "nowhere" is not among the networks/,
      );
    }
    assert.equal(agent.requests.length, 0);
  });

  for (const [
    condition,
    { names = ["shop_db"], replicas = 1, state = "", flags = [], env = {} },
    isRefused,
  ] of [
    ["the orphan runs", {}, true],
    ["the orphan is still stopping", { replicas: 0, state: "running" }, true],
    ["the orphan has stopped", { replicas: 0, state: "shutdown" }, false],
    ["the orphan is pruned", { flags: ["--prune"] }, false],
    ["they already share it", { names: ["shop_db", "shop_app"] }, false],
    ["orphans are ignored", { env: { COMPOSE_IGNORE_ORPHANS: "1" } }, false],
  ] as [string, OrphanCase, boolean][])
    it(`${isRefused ? "cannot" : "can"} write to the volume of a stack's orphan if ${condition}`, async () => {
      const file = writeFixture("renamed.yml", `${app("volumes: [pg:/data]")}volumes: { pg: }`);
      const Mounts = [{ Type: "volume", Source: "shop_pg", Target: "/data" }];
      const spec = {
        Labels: { "com.docker.stack.namespace": "shop" },
        Mode: { Replicated: { Replicas: replicas } },
        TaskTemplate: { ContainerSpec: { Mounts } },
      };
      const services = names.map((Name) => ({ ID: Name, Spec: { ...spec, Name } }));
      const tasks = {
        request: `GET /v1/engine/tasks?filters=${encodeURIComponent('{"service":["shop_db"]}')}`,
        answer: JSON.stringify([{ Status: { State: state } }]),
      };
      await using agent = await ScriptedAgent.start([
        { request: "GET /v1/engine/services", answer: JSON.stringify(services) },
        ...(state === "" ? [] : [tasks]),
        { request: "POST /v1/workload/apply", answer: '{"objects":[]}' },
      ]);
      const { code, err } = await kvorum(
        ["stack", "deploy", "--resolve-image=never", ...flags, "-c", file, "shop"],
        { env: { ...agent.env, ...env } },
      );
      assert.deepEqual([code, agent.pendingRequests.length], isRefused ? [1, 1] : [0, 0], err);
      if (isRefused) assert.match(err, /shop_app would write to shop_pg while shop_db.*--prune/);
    });

  it("is not removed by down --rmi, which names the alternative", async () => {
    await using agent = await ScriptedAgent.start([]);
    const { code, err } = await kvorum(["compose", "-p", "shop", "down", "--rmi", "all"], agent);
    assert.equal(code, 1);
    assert.match(err, /--rmi is not supported.*docker image prune/);
    assert.equal(agent.requests.length, 0);
  });

  it("names what to use instead of a command or flag of docker compose", async () => {
    const command = await kvorum(["compose", "-p", "shop", "create"]);
    assert.equal(command.code, 1);
    assert.match(command.err, /compose create is not supported: use kvorum compose up --no-start/);
    const flag = await kvorum(["compose", "--parallel", "2", "up"]);
    assert.match(flag.err, /--parallel is not supported: omit it/);
  });

  it("deploys a stack through the Engine API with --engine-api", async () => {
    mkdirSync(join(directory, "files"), { recursive: true });
    writeFixture("files/token.txt", "swordfish");
    const file = writeFixture(
      "shop.yml",
      `${app("secrets: [token]")}secrets:\n  token: { file: files/token.txt }\n`,
    );
    await using agent = await ScriptedAgent.start([
      { request: "GET /services", answer: "[]" },
      { request: "GET /networks", answer: "[]" },
      { request: "POST /networks/create", status: 201, answer: "{}" },
      { request: "GET /secrets", answer: "[]" },
      { request: "POST /secrets/create", status: 201, answer: '{"ID":"s1"}' },
      { request: "GET /services", answer: "[]" },
      { request: "POST /services/create", status: 201, answer: '{"ID":"a1"}' },
    ]);
    const { out, err } = await kvorum(
      [
        "stack",
        "deploy",
        `--engine-api=tcp://${agent.address}`,
        "--resolve-image=never",
        "-c",
        file,
        "shop",
      ],
      { env: agent.env },
    );
    assert.equal(err, "");
    assert.equal(
      out,
      "Creating network shop_default\nCreating secret shop_token\nCreating service shop_app\n",
    );
    assert.equal(JSON.parse(agent.requests[4]?.body ?? "").Data, btoa("swordfish"));
    const { TaskTemplate } = JSON.parse(agent.requests[6]?.body ?? "");
    assert.deepEqual(TaskTemplate.Networks, [{ Target: "shop_default", Aliases: ["app"] }]);
    assert.deepEqual(TaskTemplate.ContainerSpec.Secrets, [
      {
        File: { Name: "token", UID: "0", GID: "0", Mode: 292 },
        SecretID: "s1",
        SecretName: "shop_token",
      },
    ]);
  });
});

describe("compose ps", () => {
  const task = {
    id: "t1",
    serviceId: "s1",
    slot: 1,
    createdAt: 0,
    nodeId: "n1",
    spec: {},
    desiredState: "running",
    status: { state: "running", at: 0, error: "" },
  };
  const spec = {
    Name: "shop_web",
    Labels: {},
    Namespace: "shop",
    Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" },
  };
  const contents = { services: [{ id: "s1", spec, endpoint: { ports: [] } }], tasks: [task] };
  const inventory = { nodes: [{ id: "n1", hostname: "one" }], networks: [], localNodeId: "n1" };
  const engineReads = [
    { request: "GET /v1/engine/nodes", answer: '[{"ID":"n1","Description":{"Hostname":"one"}}]' },
    { request: "GET /v1/engine/networks", answer: "[]" },
    { request: "GET /v1/engine/info", answer: '{"Swarm":{"NodeID":"n1"}}' },
  ];
  const request = "GET /v1/workload/cluster";

  for (const [title, script] of Object.entries({
    "names the nodes without the Engine API": [{ request, answer: JSON.stringify(inventory) }],
    "names the nodes through the Engine API while the agent becomes a node": [
      { request, answer: JSON.stringify({ ...inventory, localNodeId: "" }) },
      ...engineReads,
    ],
  }))
    it(title, async () => {
      await using agent = await ScriptedAgent.start([
        { request: "GET /v1/workload/namespace/shop", answer: JSON.stringify(contents) },
        ...script,
      ]);
      const args = ["compose", "ps", "-p", "shop", "--format", "{{.Node}}"];
      const { out, err } = await kvorum(args, { env: agent.env });
      assert.deepEqual([out, err, agent.pendingRequests], ["one\n", "", []]);
    });

  it("does not show a task as up while its node is down", async () => {
    const nodes = [{ id: "n1", hostname: "one", isDown: true }];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/workload/namespace/shop", answer: JSON.stringify(contents) },
      { request, answer: JSON.stringify({ ...inventory, nodes }) },
    ]);
    const args = ["compose", "ps", "-p", "shop", "--format", "{{.State}} {{.Status}}"];
    const { out } = await kvorum(args, { env: agent.env });
    assert.equal(out, "unknown Unreachable: the node is down\n");
  });

  for (const [title, previous, restarts, expected] of [
    [
      "has crashed",
      { state: "failed", exitCode: 3 },
      { count: 1 },
      /^3 Restarting \(3\) .+ ago\n$/,
    ],
    [
      "was rejected",
      { state: "rejected", error: "no image" },
      { count: 1 },
      /^0 Restarting: no image\n$/,
    ],
    ["was stopped", { state: "shutdown", exitCode: 143 }, undefined, /^0 Created\n$/],
  ] as const)
    it(`does not show a waiting replica as ready if its previous task ${title}`, async () => {
      const tasks = [
        { ...task, createIndex: 1, status: { ...task.status, ...previous } },
        { ...task, id: "t2", createIndex: 2, restarts, status: { ...task.status, state: "ready" } },
      ];
      await using agent = await ScriptedAgent.start([
        {
          request: "GET /v1/workload/namespace/shop",
          answer: JSON.stringify({ ...contents, tasks }),
        },
        { request, answer: JSON.stringify(inventory) },
      ]);
      const args = ["compose", "ps", "-p", "shop", "--format", "{{.ExitCode}} {{.Status}}"];
      assert.match((await kvorum(args, agent)).out, expected);
    });

  it("lists a replica between two failed pulls", async () => {
    const status = { state: "rejected", at: 0, error: "no image" };
    const tasks = [{ ...task, desiredState: "ready", restarts: { count: 2 }, status }];
    await using agent = await ScriptedAgent.start([
      {
        request: "GET /v1/workload/namespace/shop",
        answer: JSON.stringify({ ...contents, tasks }),
      },
      { request, answer: JSON.stringify(inventory) },
    ]);
    const args = ["compose", "ps", "-p", "shop", "--format", "{{.State}} {{.Status}}"];
    assert.equal((await kvorum(args, agent)).out, "restarting Rejected: no image\n");
  });

  it("shows a task that has never passed its health check as up and unhealthy", async () => {
    const status = { state: "starting", at: 0, pid: 1, error: "fails", cause: "unhealthy" };
    const answer = JSON.stringify({ ...contents, tasks: [{ ...task, status }] });
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/workload/namespace/shop", answer },
      { request, answer: JSON.stringify(inventory) },
    ]);
    const { out } = await kvorum(["compose", "ps", "-p", "shop", "--format", "json"], agent);
    assert.match(out, /"State":"running","Health":"unhealthy","Status":"Up .* \(unhealthy\)"/);
  });
});

describe("compose logs", () => {
  const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
  const services = [{ id: "s", spec: { Name: "web", Labels: {}, Owner } }];
  const tasks = [
    { id: "old", serviceId: "s", slot: 1, status: { state: "failed" } },
    { id: "new", serviceId: "s", slot: 1, status: { state: "running" } },
    { id: "other", serviceId: "s", slot: 2, status: { state: "running" } },
  ];
  const read = {
    request: "GET /v1/workload/namespace/shop",
    answer: JSON.stringify({ services, tasks }),
  };
  const encode = (records: readonly unknown[]): string =>
    records.map((record) => `${JSON.stringify(record)}\n`).join("");
  const lines = ["new 5", "old 3", "old 4", "other 1", "other 2"].map((line) => {
    const [taskId, text] = line.split(" ");
    return { kind: "line", taskId, stream: "stdout", at: Number(text) * 1000, text };
  });

  for (const follow of [false, true])
    it(`prints the last lines of each replica in time order ${follow ? "with" : "without"} --follow`, async () => {
      const request = `GET /v1/workload/logs/s?${follow ? "follow=&" : ""}tail=2`;
      await using agent = await ScriptedAgent.start([
        read,
        { request, answer: encode(lines) },
        read,
      ]);
      const args = ["compose", "-p", "shop", "logs", "--tail=2", ...(follow ? ["--follow"] : [])];
      const { out, err } = await kvorum(args, agent);
      assert.deepEqual([out, err], ["web-2  | 1\nweb-2  | 2\nweb-1  | 4\nweb-1  | 5\n", ""]);
    });

  it("prints the available lines, and fails with the name of a node that did not respond", async () => {
    const answer = encode([{ kind: "missing", nodes: [{ id: "n2", name: "h2" }] }, lines[0]]);
    const logs = { request: "GET /v1/workload/logs/s", answer };
    await using agent = await ScriptedAgent.start([read, logs, read]);
    const { code, out, err } = await kvorum(["compose", "-p", "shop", "logs"], agent);
    assert.deepEqual([code, out], [1, "web-1  | 5\n"]);
    assert.match(err, /logs of web: node h2 is not available/);
  });
});

describe("compose up", () => {
  it("keeps waiting during an election", async () => {
    const request = "GET /v1/workload/namespace/shop";
    const empty = { networks: [], secrets: [], configs: [], volumes: [], services: [], tasks: [] };
    const read = { request, answer: JSON.stringify(empty) };
    const election = { request, status: 500, answer: "No cluster leader" };
    await using agent = await ScriptedAgent.start([
      read,
      {
        request: "GET /v1/workload/cluster",
        answer: '{"nodes":[],"networks":[],"localNodeId":"n"}',
      },
      { request: "POST /v1/workload/apply", answer: '{"objects":[]}' },
      ...[election, read, election, read],
    ]);
    const { code, err } = await kvorum(["compose", "-p", "shop", "-f", "-", "up", "-d"], {
      env: agent.env,
      input: "services: { app: { image: process, command: x } }",
    });
    assert.deepEqual([code, agent.pendingRequests], [0, []], err);
    assert.match(err, /Waiting for the cluster: .*No cluster leader/);
  });
});

describe("compose scale", () => {
  it("deploys only the named service, with the given number of replicas", async () => {
    const empty = { networks: [], secrets: [], configs: [], volumes: [], services: [], tasks: [] };
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/workload/namespace/shop", answer: JSON.stringify(empty) },
      {
        request: "GET /v1/workload/cluster",
        answer: '{"nodes":[],"networks":[],"localNodeId":"n"}',
      },
      { request: "POST /v1/workload/apply", answer: '{"objects":[]}' },
    ]);
    const args = ["compose", "-p", "shop", "-f", "-", "scale", "--dry-run", "app=3"];
    const { code, err } = await kvorum(args, {
      env: agent.env,
      input: "services: { app: &a { image: process, command: x }, other: *a }",
    });
    assert.equal(code, 0, err);
    const [{ Name, Mode }, ...others] = JSON.parse(agent.requests[2]?.body ?? "").services;
    assert.deepEqual([Name, Mode, others], ["shop_app", { Replicated: { Replicas: 3 } }, []]);
  });
});

describe("compose restart", () => {
  const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
  const restart = async (TaskTemplate: object, taskFields: object) => {
    const Mode = { Replicated: { Replicas: 1 } };
    const spec = { Name: "shop_app", Labels: {}, Owner, Mode, TaskTemplate };
    const task = { id: "t", serviceId: "s", slot: 1, desiredState: "running", ...taskFields };
    const answer = JSON.stringify({
      services: [{ id: "s", specIndex: 2, spec }],
      tasks: [{ ...task, status: { state: "running", error: "" } }],
      volumes: [],
    });
    const read = { request: "GET /v1/workload/namespace/shop", answer };
    const change = { request: "POST /v1/workload/run-state", answer: "{}" };
    await using agent = await ScriptedAgent.start([read, read, change, read, read, read]);
    return await kvorum(["compose", "-p", "shop", "restart"], agent);
  };

  it("returns once an old version runs again, if its update has not begun", async () => {
    const { code, err } = await restart({ ForceUpdate: 1 }, { specIndex: 1, spec: {} });
    assert.deepEqual([code, err], [0, "Restarting service shop_app\n"]);
  });

  it("fails if it restarts a service without an edit to its copied files", async () => {
    const mount = {
      Type: "bind",
      Source: import.meta.filename,
      Target: "/a",
      ReadOnly: true,
    } as const;
    const template = { ContainerSpec: { Mounts: [mount] }, ForceUpdate: 0 };
    const spec = withDeliveredFiles(template, mount, "0".repeat(64));
    const { code, err } = await restart(spec, { specIndex: 2, spec });
    assert.equal(code, 1, err);
    assert.match(err, /Warning: the task has an earlier copy of .*; run kvorum compose up -d/);
  });
});

describe("compose start", () => {
  it("names only the services that it has to start", async () => {
    const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
    const services = ["app", "db"].map((id) => ({
      id,
      spec: {
        ...{ Name: `shop_${id}`, Namespace: "shop", Labels: {}, Owner, Suspended: id === "app" },
        ...{ TaskTemplate: {}, Mode: { Replicated: { Replicas: 1 } } },
      },
    }));
    const tasks = [{ serviceId: "db", slot: 1, status: { state: "running" } }];
    const request = "GET /v1/workload/namespace/shop";
    const read = { request, answer: JSON.stringify({ services, tasks }) };
    await using agent = await ScriptedAgent.start([read, read]);
    const { err } = await kvorum(["compose", "-p", "shop", "start", "--dry-run"], agent);
    assert.equal(err, "Would start service shop_app\n");
  });
});

it("lists a service's ended tasks in why after the current ones, with their ages", async () => {
  const tasks = [
    { name: "db.1", state: "failed", text: "Failed", endedAt: Date.now() - 5 * 3_600_000 },
    { name: "db.2", state: "running", text: "Runs" },
  ];
  const answer = JSON.stringify({ kind: "service", name: "db", summary: "1 runs", tasks });
  await using agent = await ScriptedAgent.start([
    { request: "GET /v1/engine/swarm/why?name=db", answer },
  ]);
  const { out } = await kvorum(["why", "db"], agent);
  assert.equal(out, "db: 1 runs\n  db.2  Runs\nEnded tasks:\n  db.1  Failed (5 hours ago)\n");
});

it("gives each reason for pending tasks once in why", async () => {
  const tasks = ["n2 is down", "no memory"].map((reason, index) => {
    const explanation = explain("task-pending", { reason: quote(reason) });
    return { name: `db.${index + 1}`, state: "pending", text: explanation.Text, explanation };
  });
  const summary = "2 wait for a node: n2 is down";
  const answer = JSON.stringify({ kind: "service", name: "db", summary, tasks });
  await using agent = await ScriptedAgent.start([
    { request: "GET /v1/engine/swarm/why?name=db", answer },
  ]);
  const { out } = await kvorum(["why", "db"], agent);
  assert.deepEqual(out.match(/n2 is down|see above|no memory/g), [
    "n2 is down",
    "see above",
    "no memory",
  ]);
});
