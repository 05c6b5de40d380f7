import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import { until } from "../../../../support/until.ts";
import { Door } from "./support.ts";

const text = async (socket: AsyncIterable<unknown>): Promise<string> => {
  let all = "";
  for await (const chunk of socket) all += String(chunk);
  return all;
};

describe("engine API", () => {
  it("reports the node's role in the Swarm header of a ping", async () => {
    await using api = await Door.open();
    assert.equal((await api.send("HEAD", "/_ping")).headers["swarm"], "active/manager");
    api.swarm.local = { ...api.swarm.local, state: "inactive" };
    assert.equal((await api.send("GET", "/_ping")).headers["swarm"], "inactive");
  });

  it("forwards cluster requests to the leader with version, query, body and credentials", async () => {
    await using api = await Door.open();
    const { status, json, headers } = await api.send("POST", "/v1.40/services/create?x=1", {
      body: '{"Name":"web"} more',
      headers: { "X-Registry-Auth": "abc" },
    });
    assert.equal(status, 200);
    assert.deepEqual(json, { path: "/services/create" });
    assert.equal(headers["api-version"], "1.41");
    assert.deepEqual(
      api.swarm.asked.map((requested) => ({
        ...requested,
        body: { ...(requested.body as object) },
      })),
      [
        {
          method: "POST",
          path: "/services/create",
          query: "x=1",
          version: "1.40",
          body: { Name: "web" },
          node: "node1",
          registryAuth: "abc",
        },
      ],
    );
  });

  it("explains why a worker, removed node or inactive node cannot serve cluster requests", async () => {
    await using api = await Door.open();
    api.swarm.local = { ...api.swarm.local, manager: false };
    const worker = await api.send("GET", "/nodes");
    assert.equal(worker.status, 503);
    assert.match(worker.text, /Worker nodes can't be used/);
    api.swarm.local = {
      ...api.swarm.local,
      manager: true,
      state: "pending",
      error: "This node was removed from the swarm",
    };
    assert.match((await api.send("GET", "/nodes")).text, /was removed from the swarm/);
    api.swarm.local = { ...api.swarm.local, state: "inactive" };
    assert.match(
      (await api.send("GET", "/nodes")).text,
      /This node is not a swarm manager. Use \\"docker swarm init\\"/,
    );
  });

  it("rejects unsupported versions and invalid or oversized bodies", async () => {
    await using api = await Door.open();
    assert.deepEqual((await api.send("GET", "/v1.99/services")).json, {
      message: "client version 1.99 is too new. Maximum supported API version is 1.41",
    });
    const old = await api.send("GET", "/v1.11/services");
    assert.match(old.text, /^client version 1.11 is too old/);
    assert.match(old.headers["content-type"] ?? "", /^text\/plain/);
    assert.deepEqual((await api.send("POST", "/services/create", { body: '{"Name":' })).json, {
      message: "unexpected EOF",
    });
    assert.equal(
      (await api.send("POST", "/services/create", { body: `"${"x".repeat(3_000_000)}"` })).status,
      413,
    );
    assert.equal(api.swarm.asked.length, 0);
  });

  it("proxies other requests to the engine with headers and body unchanged", async () => {
    await using api = await Door.open((request, response) => {
      response.writeHead(201, {
        "X-Docker-Container-Path-Stat": "e30=",
        "X-Asked": `${request.method} ${request.url} ${request.headers["x-mine"]}`,
      });
      request.pipe(response);
    });
    const {
      status,
      headers,
      text: back,
    } = await api.send("PUT", "/v1.41/containers/a/archive?path=/x", {
      body: "tar",
      headers: { "X-Mine": "1" },
    });
    assert.deepEqual([status, back], [201, "tar"]);
    assert.equal(headers["x-asked"], "PUT /v1.41/containers/a/archive?path=/x 1");
    assert.equal(headers["x-docker-container-path-stat"], "e30=");
  });

  it("filters containers by is-task", async () => {
    await using api = await Door.open((request, response) => {
      assert.match(
        decodeURIComponent(request.url ?? ""),
        /^\/v1.41\/containers\/json\?filters={"status":\["running"\]}$/,
      );
      response.end('[{"Id":"a","Labels":{"com.docker.swarm.task.id":"1"}},{"Id":"b","Labels":{}}]');
    });
    const ids = async (isTask: string): Promise<unknown> => {
      const { json } = await api.send(
        "GET",
        `/containers/json?filters={"is-task":["${isTask}"],"status":["running"]}`,
      );
      return (json as { Id: string }[]).map(({ Id }) => Id);
    };
    assert.deepEqual([await ids("true"), await ids("false")], [["a"], ["b"]]);
  });

  it("closes the engine's stream when the client disconnects", async () => {
    let gone = false;
    await using api = await Door.open((_, response) => {
      response.write("first");
      response.on("close", () => {
        gone = true;
      });
    });
    const socket = api.raw();
    socket.write("GET /containers/a/logs?follow=1 HTTP/1.1\r\nHost: docker\r\n\r\n");
    await once(socket, "data");
    socket.destroy();
    await until("the engine's stream has ended", () => gone);
  });

  for (const [framing, early, late] of [
    ["Content-Length: 2", "{}", ""],
    ["Content-Length: 3", "{", " }"],
    ["Transfer-Encoding: chunked", "2\r\n{}\r\n", "0\r\n\r\n"],
  ])
    it(`tunnels a hijacked connection with ${framing} and supports half-close`, async () => {
      await using api = await Door.open(
        () => undefined,
        async (request, socket, first) => {
          socket.write("HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
          // Node 26 parses the body, and earlier versions leave it on the socket.
          let received = (await text(request)) + String(first);
          socket.on("data", (chunk) => {
            received += String(chunk);
          });
          // Responds only after the client half-closes, as `docker run -i` requires.
          socket.on("end", () => socket.end(received.toUpperCase()));
        },
      );
      const socket = api.raw();
      socket.write(
        `POST /exec/1/start HTTP/1.1\r\nHost: docker\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n${framing}\r\n\r\n${early}`,
      );
      assert.match(String((await once(socket, "data"))[0]), /^HTTP\/1.1 101 UPGRADED/);
      socket.end(`${late}typed`);
      assert.match(await text(socket), /^({ ?}|2\r\n{}\r\n0\r\n\r\n)TYPED$/);
    });

  it("ignores an h2c upgrade offer on a regular request", async () => {
    await using api = await Door.open(() => undefined);
    const headers = {
      Connection: "Upgrade, HTTP2-Settings",
      Upgrade: "h2c",
      "HTTP2-Settings": "AAMAAABkAAQAAP__",
    };
    assert.deepEqual((await api.send("GET", "/services", { headers })).json, { path: "/services" });
  });

  it("returns empty lists and a descriptive error without an engine", async () => {
    await using api = await Door.open();
    assert.equal((await api.send("GET", "/_ping")).text, "OK");
    assert.deepEqual((await api.send("GET", "/v1.41/containers/json?all=1")).json, []);
    const { status, text: why } = await api.send("POST", "/containers/create");
    assert.equal(status, 503);
    assert.match(why, /has no container engine/);
  });
});
