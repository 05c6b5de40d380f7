import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { formatDockerTable } from "../../../src/cli/docker/table.ts";
import { formatColumns } from "../../../src/cli/table.ts";
import { createTempDirectory } from "../../support/processes.ts";
import { kvorum, ScriptedAgent } from "./support.ts";

describe("text from the cluster", () => {
  it("cannot add rows or escape sequences to a table", () => {
    assert.equal(formatDockerTable([["a\n\u001b[2Jb"]]), "a\\n\\u001b[2Jb\n");
    assert.equal(formatColumns([["\u009b2J\rb"]]), "\\u009b2J\\rb");
  });

  it("is escaped by inspect --pretty", async () => {
    const secret = {
      ID: "1",
      CreatedAt: "2026-01-01T00:00:00Z",
      UpdatedAt: "2026-01-01T00:00:00Z",
      Spec: { Name: "s", Labels: { a: "\u001b[31m" } },
    };
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/engine/secrets/s", answer: JSON.stringify(secret) },
    ]);
    const { out, err } = await kvorum(["secret", "inspect", "--pretty", "s"], { env: agent.env });
    assert.match(out, /a=\\u001b\[31m/, err);
  });
});

describe("service logs", () => {
  it("prints one line when the agent closes the stream", async (t) => {
    const server = createServer((request, response) => {
      if (request.url?.includes("/logs"))
        response.writeHead(200).write("\u0001", () => response.destroy());
      else response.end(request.url?.includes("/tasks") ? "[]" : "{}");
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    t.after(() => server.close());
    const env = { KVORUM_HTTP_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` };
    const { code, err } = await kvorum(["service", "logs", "-f", "web"], { env });
    assert.deepEqual(
      [code, err],
      [1, "Error: the connection to the agent was closed before the response ended\n"],
    );
  });
});

describe("a Docker credential helper that fails", () => {
  it("causes the command to fail with the helper's error message", async () => {
    const directory = createTempDirectory("credentials");
    writeFileSync(join(directory, "config.json"), '{"credsStore":"test"}');
    writeFileSync(
      join(directory, "docker-credential-test"),
      "#!/bin/sh\nread -r registry; echo keyring is locked; exit 1\n",
      { mode: 0o755 },
    );
    await using agent = await ScriptedAgent.start([]);
    const env = { ...agent.env, DOCKER_CONFIG: directory, PATH: directory };
    const { code, err } = await kvorum(
      ["service", "create", "-d", "--with-registry-auth", "registry.test/app"],
      { env },
    );
    assert.equal(code, 1);
    assert.match(err, /docker-credential-test failed for registry\.test: keyring is locked/);
  });
});
