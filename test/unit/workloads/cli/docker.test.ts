import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

const ID = "a".repeat(25);
const SERVICE = {
  ID,
  Version: { Index: 12 },
  Spec: {
    Name: "web",
    Labels: { old: "1" },
    TaskTemplate: { ContainerSpec: { Image: "nginx:1", Env: ["A=1", "B=2"] }, ForceUpdate: 0 },
    Mode: { Replicated: { Replicas: 2 } },
    EndpointSpec: {
      Mode: "vip",
      Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }],
    },
  },
  Endpoint: {
    Ports: [8080, 8081, 9000].map((port, at) => ({
      Protocol: "tcp",
      TargetPort: 80 + at,
      PublishedPort: port,
      PublishMode: "ingress",
    })),
  },
  ServiceStatus: { RunningTasks: 1, DesiredTasks: 2 },
};

describe("Docker-style commands", () => {
  it("send the same request as Docker for the same flags", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "POST /v1/engine/services/create", status: 201, answer: `{"ID":"${ID}"}` },
    ]);
    const flags = [
      "-d",
      "--name",
      "web",
      "-p8080:80/udp",
      "-eA=1",
      "--env=A=2",
      "--limit-memory",
      "512m",
      "--mount",
      "type=bind,src=/a,dst=/b,ro",
    ];
    const { code, out } = await kvorum(
      ["service", "create", ...flags, "nginx", "run", "-x", "--name"],
      { env: agent.env },
    );
    assert.deepEqual([code, out], [0, `${ID}\n`]);
    assert.deepEqual(JSON.parse(agent.requests[0]?.body ?? ""), {
      Name: "web",
      Labels: {},
      TaskTemplate: {
        ContainerSpec: {
          Image: "nginx:latest",
          Init: false,
          Args: ["run", "-x", "--name"],
          Env: ["A=2"],
          Mounts: [{ Type: "bind", Source: "/a", Target: "/b", ReadOnly: true }],
          DNSConfig: {},
        },
        Resources: { Limits: { MemoryBytes: 536_870_912 }, Reservations: {} },
        Placement: {},
        ForceUpdate: 0,
      },
      Mode: { Replicated: {} },
      EndpointSpec: {
        Mode: "vip",
        Ports: [{ Protocol: "udp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }],
      },
    });
  });

  it("send docker login credentials with --with-registry-auth", async () => {
    const directory = createTempDirectory("login");
    const helper =
      '#!/bin/sh\nread -r registry; echo "{\\"Username\\":\\"<token>\\",\\"Secret\\":\\"for $registry\\"}"\n';
    writeFileSync(join(directory, "docker-credential-test"), helper, { mode: 0o755 });
    const auths = {
      "https://index.docker.io/v1/": { auth: Buffer.from("ann:pass:word").toString("base64") },
    };
    writeFileSync(
      join(directory, "config.json"),
      JSON.stringify({ auths, credHelpers: { "own.example:5000": "test" } }),
    );
    const logins = [
      [
        "nginx",
        { username: "ann", password: "pass:word", serveraddress: "https://index.docker.io/v1/" },
      ],
      [
        "own.example:5000/web",
        { identitytoken: "for own.example:5000", serveraddress: "own.example:5000" },
      ],
      ["other.example/web", undefined],
    ] as const;
    await using agent = await ScriptedAgent.start(
      logins.map(() => ({
        request: "POST /v1/engine/services/create",
        status: 201,
        answer: `{"ID":"${ID}"}`,
      })),
    );
    const env = {
      ...agent.env,
      DOCKER_CONFIG: directory,
      PATH: `${directory}:${process.env["PATH"]}`,
    };
    for (const [at, [image, login]] of logins.entries()) {
      const { err } = await kvorum(["service", "create", "-d", "--with-registry-auth", image], {
        env,
      });
      const sent = agent.requests[at]?.headers["x-registry-auth"];
      assert.deepEqual(
        sent && JSON.parse(Buffer.from(String(sent), "base64url").toString()),
        login,
      );
      assert.equal(err.includes("No credentials for other.example"), login === undefined);
    }
    removeDirectory(directory);
  });

  it("update only the service fields that flags specify", async () => {
    await using agent = await ScriptedAgent.start([
      {
        request: "GET /v1/engine/services/web?insertDefaults=false",
        answer: JSON.stringify(SERVICE),
      },
      {
        request: `POST /v1/engine/services/${ID}/update?registryAuthFrom=spec&revision=1&version=12`,
        answer: "{}",
      },
    ]);
    const { out } = await kvorum(
      [
        "service",
        "update",
        "web",
        "-d",
        "--env-rm",
        "A",
        "--env-add",
        "C=3",
        "--publish-rm",
        "80",
        "--force",
      ],
      { env: agent.env },
    );
    assert.equal(out, "web\n");
    assert.deepEqual(JSON.parse(agent.requests[1]?.body ?? ""), {
      ...SERVICE.Spec,
      TaskTemplate: { ContainerSpec: { Image: "nginx:1", Env: ["B=2", "C=3"] }, ForceUpdate: 1 },
      EndpointSpec: { Mode: "vip" },
    });
  });

  it("print Docker's columns or a custom template", async () => {
    const request = "GET /v1/engine/services?condition=1&status=true";
    await using agent = await ScriptedAgent.start(
      Array.from({ length: 3 }, () => ({ request, answer: JSON.stringify([SERVICE]) })),
    );
    assert.equal(
      (await kvorum(["service", "ls"], { env: agent.env })).out,
      "ID             NAME      MODE         REPLICAS   IMAGE     PORTS\n" +
        "aaaaaaaaaaaa   web       replicated   1/2        nginx:1   *:8080-8081->80-81/tcp, *:9000->82/tcp\n",
    );
    assert.equal((await kvorum(["service", "ls", "-q"], { env: agent.env })).out, "aaaaaaaaaaaa\n");
    const table = await kvorum(["service", "ls", "--format", "table {{.Name}}\\t{{.Replicas}}"], {
      env: agent.env,
    });
    assert.equal(table.out, "NAME      REPLICAS\nweb       1/2\n");
  });

  it("add a service's state to the columns only on a terminal", async (t) => {
    const request = "GET /v1/engine/services?condition=1&status=true";
    const exchange = { request, answer: JSON.stringify([{ ...SERVICE, Condition: "degraded" }]) };
    await using agent = await ScriptedAgent.start([exchange, exchange]);
    const { isTTY } = process.stdout;
    t.after(() => Reflect.set(process.stdout, "isTTY", isTTY));
    process.stdout.isTTY = false;
    assert.match((await kvorum(["service", "ls"], { env: agent.env })).out, /PORTS\n.*tcp\n$/);
    process.stdout.isTTY = true;
    assert.match((await kvorum(["service", "ls"], { env: agent.env })).out, /STATE\n.*degraded\n$/);
  });

  it("use Docker's exit codes and error messages", async () => {
    const flag = await kvorum(["service", "create", "--nosuch"]);
    assert.deepEqual(
      [flag.code, flag.err],
      [125, "unknown flag: --nosuch\nSee 'kvorum service create --help'.\n"],
    );
    const value = await kvorum(["service", "create", "--replicas", "x", "nginx"]);
    assert.match(
      value.err,
      /^invalid argument "x" for "--replicas" flag: strconv\.ParseUint: parsing "x": invalid syntax\n/,
    );
    const count = await kvorum(["service", "rm"]);
    assert.deepEqual(
      [count.code, count.err.split("\n")[0]],
      [1, '"kvorum service rm" requires at least 1 argument.'],
    );
    const alone = JSON.stringify({
      message: 'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join".',
    });
    await using agent = await ScriptedAgent.start([
      {
        request: "DELETE /v1/engine/nodes/n1",
        status: 404,
        answer: '{"message":"node n1 not found"}',
      },
      { request: "GET /v1/engine/nodes?capabilities=1", status: 503, answer: alone },
    ]);
    const missing = await kvorum(["node", "rm", "n1"], { env: agent.env });
    assert.deepEqual([missing.code, missing.err], [1, "Error: No such node: n1\n"]);
    const refused = await kvorum(["node", "ls"], { env: agent.env });
    const advice = 'Use "kvorum init" or "kvorum swarm join".';
    assert.deepEqual(
      [refused.code, refused.err],
      [1, `Error response from daemon: This node is not a swarm manager. ${advice}\n`],
    );
  });

  it("print the warnings of a swarm update", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/engine/swarm", answer: '{"Version":{"Index":3},"Spec":{}}' },
      { request: "POST /v1/engine/swarm/update?version=3", answer: '{"Warnings":["No effect"]}' },
    ]);
    assert.deepEqual(
      await kvorum(["swarm", "update", "--max-snapshots", "2"], { env: agent.env }),
      {
        code: 0,
        out: "Swarm updated.\n",
        err: "No effect\n",
      },
    );
  });

  it("parse --env-file without Node intercepting the flag [slow]", async () => {
    const directory = createTempDirectory("env-file");
    try {
      writeFileSync(join(directory, "env"), "# of the service\nA=1\n");
      const args = ["service", "create", "--env-file", join(directory, "missing"), "nginx"];
      const { status, stderr } = spawnSync(PROGRAM, args, {
        encoding: "utf8",
        env: { ...process.env, KVORUM_HTTP_ADDR: "127.0.0.1:1" },
      });
      assert.equal(status, 1);
      assert.match(stderr, /^open .*missing: no such file or directory\n$/);
      await using agent = await ScriptedAgent.start([
        { request: "POST /v1/engine/services/create", answer: "{}" },
      ]);
      await kvorum(["service", "create", "-d", "--env-file", join(directory, "env"), "nginx"], {
        env: agent.env,
      });
      assert.match(agent.requests[0]?.body ?? "", /"Env":\["A=1"\]/);
    } finally {
      removeDirectory(directory);
    }
  });
});
