import assert from "node:assert/strict";
import type { Writable } from "node:stream";
import { describe, it } from "node:test";
import { until } from "../../../../support/until.ts";
import { Door } from "./support.ts";

const CREATE = { method: "POST", path: "/v1.41/containers/create" };

/** Starts an API server that denies host access to requests without a token. */
async function startWithAcls(): Promise<{ readonly door: Door; readonly passed: string[] }> {
  const passed: string[] = [];
  const door = await Door.open(
    (request, response) => {
      passed.push(
        `${request.method} ${request.url} ${request.headers["x-consul-token"] ?? ""}`.trim(),
      );
      response
        .setHeader("Content-Type", "application/json")
        .end(request.url?.endsWith("/networks") === true ? '[{"Name":"bridge"}]' : "[]");
    },
    (request, socket) => {
      passed.push(
        `${request.method} ${request.url} ${request.headers["x-consul-token"] ?? ""}`.trim(),
      );
      socket.end("HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
    },
  );
  door.swarm.tokens = { "": "deny", looks: "read", runs: "write" };
  return { door, passed };
}

describe("engine API under access control", () => {
  it("requires host:read to list containers and host:write to run them", async () => {
    const { door, passed } = await startWithAcls();
    await using _ = door;
    const status = async (method: string, path: string, token: string): Promise<number> =>
      (await door.send(method, path, { headers: token === "" ? {} : { "X-Consul-Token": token } }))
        .status;

    assert.deepEqual(
      await Promise.all(
        ["", "looks", "runs"].map((token) => status("GET", "/v1.41/containers/json", token)),
      ),
      [403, 200, 200],
    );
    assert.deepEqual(
      await Promise.all(
        ["", "looks", "runs"].map((token) => status("POST", "/v1.41/containers/a/exec", token)),
      ),
      [403, 403, 200],
    );
    for (const path of [
      "/containers/a/archive?path=/etc",
      "/v1.41/containers/a/%61rchive",
      "/containers/a/export",
    ])
      assert.equal(await status("GET", path, "looks"), 403, path);
    assert.equal(await status("GET", "/_ping", ""), 200);
    assert.equal(await status("GET", "/containers/json", "nobody's"), 403);
    assert.ok(
      passed.length > 0 && passed.every((line) => !/looks|runs/.test(line)),
      "the token is not forwarded to the engine",
    );
  });

  it("names the missing permission and the token in a Docker-style error", async () => {
    const { door } = await startWithAcls();
    await using _ = door;
    const { json } = await door.send(CREATE.method, CREATE.path, {
      body: "{}",
      headers: { "X-Consul-Token": "looks" },
    });
    assert.deepEqual(json, { message: "Permission denied (missing host: write, token looks)" });
    const [record] = await until("the audit record is written", () =>
      door.audited.length > 0 ? door.audited : undefined,
    );
    assert.deepEqual(
      [record?.accessorId, record?.tokenName, record?.status, record?.path],
      ["accessor of looks", "name of looks", 403, "/containers/create"],
    );
  });

  it("applies the same rules to upgrade requests", async () => {
    const { door, passed } = await startWithAcls();
    await using _ = door;
    const upgrade = async (token: string): Promise<string> => {
      const socket = door.raw();
      socket.write(
        `POST /v1.41/exec/1/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nX-Consul-Token: ${token}\r\n\r\n`,
      );
      let all = "";
      for await (const chunk of socket) all += String(chunk);
      return all;
    };
    assert.match(
      await upgrade("looks"),
      /^HTTP\/1\.1 403 Forbidden\r\n.*"Permission denied \(missing host: write, token looks\)"/s,
    );
    assert.match(await upgrade("runs"), /^HTTP\/1\.1 101 /);
    assert.deepEqual(passed, ["POST /v1.41/exec/1/start"]);
  });

  it("closes logs, events and terminals when their token loses access, and keeps the others", async () => {
    const open = new Set<unknown>();
    const track = (stream: Writable): void => {
      open.add(stream);
      stream.on("error", () => undefined).once("close", () => open.delete(stream));
    };
    await using door = await Door.open(
      (_request, response) => {
        response.flushHeaders();
        track(response);
      },
      (_request, socket) => track(socket.resume().on("end", () => socket.end())),
    );
    door.swarm.tokens = { revoked: "write", kept: "write" };
    const heads = [
      "GET /containers/a/logs?follow=1 HTTP/1.1",
      "GET /events HTTP/1.1",
      "POST /exec/1/start HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: tcp",
    ];
    const [revoked = [], kept = []] = ["revoked", "kept"].map((token) =>
      heads.map((head) => {
        const socket = door.raw().resume();
        socket.write(`${head}\r\nHost: x\r\nX-Consul-Token: ${token}\r\n\r\n`);
        return socket;
      }),
    );
    await until("the engine serves all streams", () => open.size === 6);
    door.swarm.tokens = { kept: "write" };
    await until("the revoked streams have ended", () => revoked.every((s) => s.readableEnded));
    await until("the engine has lost these streams", () => open.size === 3);
    assert(kept.every((socket) => !socket.readableEnded));
  });

  it("hides local networks without host:read and denies creating them without host:write", async () => {
    const { door } = await startWithAcls();
    await using _ = door;
    door.swarm.answers = () => ({ status: 200, body: [{ Name: "shared", Id: "n1" }] });
    const names = async (token: string) => {
      const { json } = await door.send("GET", "/networks", {
        headers: { "X-Consul-Token": token },
      });
      return (json as { Name: string }[]).map(({ Name }) => Name);
    };
    assert.deepEqual(
      [await names("nobody's"), await names("looks")],
      [["shared"], ["shared", "bridge"]],
    );
    const { status } = await door.send("POST", "/networks/create", {
      body: '{"Name":"mine","Driver":"bridge"}',
      headers: { "X-Consul-Token": "looks" },
    });
    assert.equal(status, 403);
  });

  it("uses the request's token for cluster calls", async () => {
    const { door } = await startWithAcls();
    await using _ = door;
    const tokens: string[] = [];
    door.swarm.answers = function (this: { readonly token: string }) {
      tokens.push(this.token);
      return { status: 200, body: [] };
    };
    await door.send("GET", "/services", { headers: { "X-Consul-Token": "runs" } });
    await door.send("GET", "/services");
    assert.deepEqual(tokens, ["runs", ""]);
  });
});
