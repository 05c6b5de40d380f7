import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Terminal } from "../../../src/cli/command.ts";
import { COMMANDS, type CommandGroup } from "../../../src/cli/commands.ts";
import { getCompletionCandidates } from "../../../src/cli/completion/candidates.ts";
import { type Exchange, kvorum, ScriptedAgent } from "./support.ts";

/** Returns the commands whose name or synopsis says that they list something. */
function findListCommands(commands: CommandGroup["commands"]): readonly string[][] {
  return Object.entries(commands).flatMap(([name, command]) => {
    if (command.kind === "group")
      return findListCommands(command.commands).map((path) => [name, ...path]);
    const isList = /^(ls|ps|top|list.*)$/.test(name) || /\blists?\b/i.test(command.synopsis);
    return command.kind === "command" && isList ? [[name]] : [];
  });
}

describe("JSON output", () => {
  it("is offered by every list command", async () => {
    const paths = findListCommands(COMMANDS);
    assert.ok(paths.length > 30);
    for (const path of paths) {
      const { out } = await kvorum([...path, "--help"]);
      assert.match(out, /-format\b[^-]*\bjson\b/, path.join(" "));
    }
  });

  const cases: readonly (readonly [
    line: string,
    request: string,
    answer: unknown,
    printed?: unknown,
  ])[] = [
    ["catalog datacenters", "/v1/catalog/datacenters", ["dc1"]],
    ["catalog nodes", "/v1/catalog/nodes", []],
    ["catalog services", "/v1/catalog/services", { web: ["a"] }],
    ["config list -kind=mesh", "/v1/config/mesh", [{ Name: "mesh" }]],
    ["keyring -list", "/v1/operator/keyring", [{ Keys: { a: 1 } }]],
    ["kv get -keys", "/v1/kv/?keys=&separator=%2F", ["a\nb", "c/"]],
    [
      "operator raft list-peers",
      "/v1/operator/raft/configuration",
      { Servers: [{ ID: "1" }] },
      [{ ID: "1" }],
    ],
    [
      "members",
      "/v1/agent/members?segment=_all",
      [{ Name: "a", Addr: "::1", Port: 1, Status: 1 }],
      [{ Name: "a", Address: "[::1]:1", Status: "alive", Tags: {} }],
    ],
    ["service versions web", "/v1/engine/services/web/versions", []],
    ["notify silences", "/v1/notify", { Silences: [] }, []],
  ];
  for (const [line, path, answer, printed = answer] of cases)
    it(`is printed by ${line}`, async () => {
      const script = [{ request: `GET ${path}`, answer: JSON.stringify(answer) }];
      await using agent = await ScriptedAgent.start(script);
      const { out, err } = await kvorum([...line.split(" "), "-format=json"], agent);
      assert.equal(err, "");
      assert.deepEqual(JSON.parse(out), printed);
    });

  it("has one object per line for Docker's lists", async () => {
    const time = "2030-01-01T00:00:00Z";
    const secrets = ["a", "b"].map((Name) => ({
      ID: Name,
      Spec: { Name },
      CreatedAt: time,
      UpdatedAt: time,
    }));
    const script = [{ request: "GET /v1/engine/secrets", answer: JSON.stringify(secrets) }];
    await using agent = await ScriptedAgent.start(script);
    const { out } = await kvorum(["secret", "ls", "--format", "json"], agent);
    assert.deepEqual(
      out
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line).Name),
      ["a", "b"],
    );
  });
});

describe("an error", () => {
  for (const [line, advice] of [
    ["logs web", /^Unknown command "logs"\. Use "kvorum service logs"/],
    ["ps", /"kvorum service ls"/],
    ["frobnicate", /Unknown command "frobnicate"\.\n$/],
    ["service restart web", /service update --force/],
  ] as const)
    it(`says what to use in place of ${line}`, async () =>
      assert.match((await kvorum(line.split(" "))).err, advice));

  for (const line of ["members", "node ls"]) {
    it(`of ${line} says how to reach an agent if none runs`, async () => {
      const agent = await ScriptedAgent.start([]);
      const { env } = agent;
      await agent[Symbol.asyncDispose]();
      const { err } = await kvorum(line.split(" "), { env });
      assert.match(err, /connection refused\nNo agent is running at .*KVORUM_HTTP_ADDR\.\n$/);
    });
  }

  it("of status says what to check if the agent reaches no server", async () => {
    const answer = "No known Consul servers";
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/internal/ui/overview?count=", status: 500, answer },
    ]);
    assert.match((await kvorum(["status"], agent)).err, /kvorum members.*kvorum init/);
  });

  it("names the token's variable only if no token was sent", async () => {
    const headers = { "X-Kvorum-Missing-Permission": "operator: read" };
    const denial = { request: "GET /v1/notify", status: 403, headers, answer: "Permission denied" };
    await using agent = await ScriptedAgent.start([denial, denial]);
    assert.match((await kvorum(["notify", "ls"], agent)).err, /No token .*KVORUM_HTTP_TOKEN/);
    assert.doesNotMatch((await kvorum(["notify", "ls", "--token=t"], agent)).err, /No token/);
  });
});

describe("kvorum help", () => {
  it("prints the help of a command without running it", async () => {
    for (const line of ["service", "kv put", "kv put key value"]) {
      const words = line.split(" ");
      assert.deepEqual(
        await kvorum(["help", ...words]),
        await kvorum([...words.slice(0, 2), "-h"]),
      );
    }
  });
});

describe("kvorum reload", () => {
  it("names the settings that it did not apply", async () => {
    const headers = { "X-Kvorum-Restart-Required": "ui" };
    await using agent = await ScriptedAgent.start([{ request: "PUT /v1/agent/reload", headers }]);
    const { code, err } = await kvorum(["reload"], agent);
    assert.equal(code, 0);
    assert.match(err, /only when the agent restarts: ui\n$/);
  });
});

describe("the completion of names", () => {
  const respond = (path: string, value: unknown): Exchange => ({
    request: `GET ${path}`,
    answer: JSON.stringify(value),
  });
  const SERVICES = respond(
    "/v1/engine/services",
    ["web", "db"].map((Name) => ({ Spec: { Name } })),
  );
  const NODES = respond("/v1/catalog/nodes?stale=", [{ Node: "n1" }]);
  const keys = (prefix: string, names: readonly string[]): Exchange =>
    respond(`/v1/kv/${prefix}?keys=&separator=%2F&stale=`, names);
  const complete = async (
    line: string,
    script: readonly Exchange[],
    signal = new AbortController().signal,
  ): Promise<string> => {
    await using agent = await ScriptedAgent.start(script);
    const terminal = { env: agent.env } as Terminal;
    const found = await getCompletionCandidates(`kvorum ${line}`, { terminal, signal });
    assert.equal(agent.requests.length, signal.aborted ? 0 : script.length);
    return found.map(({ word }) => word).join(" ");
  };

  const cases: readonly (readonly [line: string, script: readonly Exchange[], words: string])[] = [
    ["service logs --tail 5 w", [SERVICES], "web"],
    ["service rm web ", [SERVICES], "db web"],
    ["service exec web ", [], ""],
    ["service create ", [], ""],
    ["node update ", [NODES], "n1"],
    ["catalog nodes -service ", [respond("/v1/catalog/services?stale=", { api: [] })], "api"],
    ["kv get a", [keys("a", ["app/"]), keys("app/", ["app/x", "app/y/"])], "app/x app/y/"],
    ["kv put key ", [], ""],
    ["kv get ", [keys("", ["ok", "a b", "$(x)", "a;b", "a\nb", "-rf", "\u001b[2J"])], "ok"],
    ["kv get ", [{ ...keys("", []), status: 403 }], ""],
  ];
  for (const [line, script, words] of cases)
    it(`offers "${words}" for "${line}"`, async () =>
      assert.equal(await complete(line, script), words));

  it("offers nothing once its time is up", async () =>
    assert.equal(await complete("node rm ", [NODES], AbortSignal.abort()), ""));
});

describe("advice for keys", () => {
  it("names the commands that replace kv set and kv ls", async () => {
    assert.match((await kvorum(["kv", "set", "a", "b"])).err, /Use "kvorum kv put"/);
    assert.match((await kvorum(["kv", "ls"])).err, /Use "kvorum kv get -keys"/);
  });

  it("says that deleting a folder without -recurse keeps its keys", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "DELETE /v1/kv/a/", answer: "true" },
    ]);
    const { code, out, err } = await kvorum(["kv", "delete", "a/"], agent);
    assert.deepEqual([code, out], [0, "Success! Deleted key: a/\n"]);
    assert.match(err, /remain.* -recurse/);
  });
});
