import assert from "node:assert/strict";
import { text as readText } from "node:stream/consumers";
import { describe, it } from "node:test";
import { encodeDockerFrame } from "../../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import type { TaskLogEvent } from "../../../../../src/model/workload/index.ts";
import { readLogs, type SwarmNodeApi } from "../../../../../src/workloads/api/docker/index.ts";
import { Door } from "./support.ts";

const lines = (taskId: string, stream: "stdout" | "stderr", text: string): TaskLogEvent => ({
  kind: "lines",
  taskId,
  lines: [{ stream, at: 1_700_000_000_500, text: Buffer.from(text) }],
});

async function withLogs(TTY: boolean): Promise<Door> {
  const api = await Door.open();
  api.swarm.answers = ({ path }) => ({
    status: path === "/services/nosuch" ? 404 : 200,
    body: path.startsWith("/tasks/")
      ? { NodeID: "n", ServiceID: "s" }
      : {
          ID: "s",
          Spec: { TaskTemplate: { ContainerSpec: { TTY } } },
          message: "service nosuch not found",
        },
  });
  api.swarm.written = [lines("t1", "stdout", "one"), lines("t2", "stderr", "two")];
  return api;
}

describe("service logs", () => {
  it("are framed, with timestamps and task details in the Docker CLI's format", async () => {
    await using api = await withLogs(false);
    const { text } = await api.send(
      "GET",
      "/services/web/logs?stdout=1&stderr=1&details=1&timestamps=1",
    );
    const details = (task: string): string =>
      `com.docker.swarm.node.id=n,com.docker.swarm.service.id=s,com.docker.swarm.task.id=${task}`;
    const wanted = [
      encodeDockerFrame(1, Buffer.from(`2023-11-14T22:13:20.500000000Z ${details("t1")} one\n`)),
      encodeDockerFrame(2, Buffer.from(`2023-11-14T22:13:20.500000000Z ${details("t2")} two\n`)),
    ];
    assert.equal(text, Buffer.concat(wanted).toString());
  });

  it("are available on a worker, except through Docker's own API", async () => {
    await using api = await withLogs(true);
    api.swarm.local = { ...api.swarm.local, manager: false };
    assert.equal((await api.send("GET", "/services/web/logs?stdout=1")).status, 503);
    const request = { path: "/services/web/logs", query: "stdout=1&stderr=1", version: "1.41" };
    const { signal } = new AbortController();
    const logs = await readLogs(api.swarm, request, { signal, clock: realClock });
    assert.ok("chunks" in logs);
    assert.equal(await readText(logs.chunks), "one\ntwo\n");
  });

  it("are not framed if the service has a TTY", async () => {
    await using api = await withLogs(true);
    assert.equal(
      (await api.send("GET", "/services/web/logs?stdout=1&stderr=1")).text,
      "one\ntwo\n",
    );
  });

  it("end with an error that names unresponsive nodes", async () => {
    await using api = await withLogs(false);
    api.swarm.written = [{ kind: "missing", nodes: [{ id: "n2", name: "h2" }] }];
    assert.match(
      (await api.send("GET", "/services/web/logs?stdout=1")).text,
      /incomplete log stream.*node h2 is not available/s,
    );
  });

  for (const hasTerminal of [false, true]) {
    it(`report unreadable tasks and missing nodes ${hasTerminal ? "with" : "without"} a terminal`, async () => {
      await using api = await withLogs(hasTerminal);
      api.swarm.written = [
        { kind: "fault", taskId: "t1", fault: "disk error" },
        lines("t2", "stdout", "two"),
        { kind: "missing", nodes: [{ id: "n2", name: "h2" }] },
      ];
      const { text } = await api.send("GET", "/services/web/logs?stdout=1&stderr=1");
      assert.match(
        text,
        /logs of this task are incomplete: disk error\n.*two\n.*node h2 is not available/s,
      );
    });
  }

  it("are rejected if neither stdout nor stderr is requested, tail is invalid or the service is unknown", async () => {
    await using api = await withLogs(false);
    const getErrorMessage = async (target: string): Promise<unknown> =>
      ((await api.send("GET", target)).json as { message: string }).message;
    assert.equal(
      await getErrorMessage("/services/web/logs"),
      "Bad parameters: you must choose at least one stream",
    );
    assert.equal(
      await getErrorMessage("/services/web/logs?stdout=1&tail=x"),
      'tail value must be a positive integer or "all"',
    );
    assert.equal(
      await getErrorMessage("/services/nosuch/logs?stdout=1"),
      "service nosuch not found",
    );
  });
});

describe("cluster requests", () => {
  it("can be cancelled by a disconnect only if they read", async () => {
    await using api = await Door.open();
    const cancellable: string[] = [];
    const request: SwarmNodeApi["request"] = async ({ method, path }, onCancel) => {
      if (onCancel !== undefined) cancellable.push(`${method} ${path}`);
      return { status: 200, body: [] };
    };
    Object.assign(api.swarm, { request });
    await api.send("GET", "/tasks");
    await api.send("DELETE", "/services/web");
    assert.deepEqual(cancellable, ["GET /tasks"]);
  });
});

describe("blocking queries", () => {
  it("return the next index in X-Consul-Index", async () => {
    await using api = await Door.open();
    assert.equal(
      (await api.send("GET", "/services?index=7&wait=1s")).headers["x-consul-index"],
      "8",
    );
    assert.equal((await api.send("GET", "/services")).headers["x-consul-index"], undefined);
    assert.equal((await api.send("GET", "/tasks?index=x")).status, 400);
  });
});
