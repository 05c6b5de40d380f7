import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { explain, suggestAgentStart, suggestRecovery } from "../../../src/model/index.ts";
import { kvorum, type Outcome, ScriptedAgent } from "./support.ts";

const OVERVIEW = "GET /v1/internal/ui/overview?count=";
const KINDS = "leader,election,member,suspicion,check,instance,deployment,scale,task,restore";
const PROBLEM = {
  Code: "crash-loop",
  Severity: "critical",
  Service: "web",
  Node: "",
  Message: "",
  Count: 1,
  Since: 0,
};

function buildOverview(Problems: readonly object[], Partial = false): string {
  return JSON.stringify({
    Now: 300_000,
    Quorum: { Leader: "n1", Voters: 3, FailureTolerance: 1 },
    Partial,
    Problems,
    Rollouts: [],
    Nodes: [{ Condition: "ready" }],
    Totals: { Problems: Problems.length, Nodes: 1 },
  });
}

async function run(
  argv: readonly string[],
  ...script: Parameters<typeof ScriptedAgent.start>[0]
): Promise<Outcome> {
  await using agent = await ScriptedAgent.start(script);
  return await kvorum(argv, { env: { CONSUL_HTTP_ADDR: agent.address } });
}

describe("status", () => {
  it("counts the services of the catalog too, and does not call a failing node ready", async () => {
    const answer = JSON.stringify({
      ...JSON.parse(buildOverview([])),
      Nodes: [
        { Condition: "ready", Checks: "critical" },
        { Condition: "ready", Checks: "maintenance" },
      ],
      Totals: { Problems: 0, Nodes: 2, Services: 2, AllServices: 2_005, RunningTasks: 3 },
    });
    const { out } = await run(["status"], { request: OVERVIEW, answer });
    assert.match(
      out,
      /Nodes: +1 with failing checks, 1 in maintenance\nServices: 2005, with 3 running tasks/,
    );
  });

  it("gives no advice about tokens if a server without a leader knows no nodes", async () => {
    const answer = JSON.stringify({
      ...JSON.parse(buildOverview([{ ...PROBLEM, Code: "no-leader" }])),
      Quorum: { Leader: "", Voters: 3, FailureTolerance: 0 },
      Totals: { Problems: 1, Nodes: 0 },
    });
    const { code, out } = await run(["status"], { request: OVERVIEW, answer });
    assert.equal(code, 2);
    assert.doesNotMatch(out, /token/i);
  });

  it("fits a dead node with twenty services on one screen, and names them all", async () => {
    const start = suggestAgentStart("n2");
    const Effects = Array.from({ length: 20 }, (_, index) => ({
      ...PROBLEM,
      Code: index % 2 === 0 ? "unschedulable" : "replicas-missing",
      Service: `db${index}`,
      Message: `volume data${index} is on n2`,
      Remedies: [
        start,
        explain("fix-empty-volumes", { node: "n2", command: `adopt data${index}` }),
      ],
    }));
    const down = { ...PROBLEM, Code: "node-down", Service: "", Node: "n2", Remedies: [start] };
    const answer = buildOverview([{ ...down, Effects }]);
    const { out } = await run(["status"], { request: OVERVIEW, answer });
    assert.ok(out.split("\n").length <= 24, out);
    assert.equal(out.match(/\bdb\d+/g)?.length, 20);
    assert.deepEqual(out.match(/systemctl|empty volumes/g), ["systemctl", "empty volumes"]);
  });

  it("lists the servers in an outage, and gives a shared remedy once", async () => {
    const problem = { ...PROBLEM, Service: "", Remedies: [suggestRecovery()] };
    const problems = [
      { ...problem, Code: "no-leader", MayBeOlder: true },
      { ...problem, Code: "data-damaged", Node: "n1" },
    ];
    const State = { Role: "follower", Epoch: "e1", LastIndex: 42, Problems: ["data-damaged"] };
    const Survey = [
      { Name: "n1", Membership: "none", State },
      { Name: "", Address: "10.0.0.2:8300", Membership: "voter" },
    ];
    const answer = JSON.stringify({ ...JSON.parse(buildOverview(problems)), Survey });
    const { out } = await run(["status"], { request: OVERVIEW, answer });
    assert.match(out, /No leader, first seen 5 minutes ago/);
    assert.match(out, /^n1 +none +follower +e1 +42 +Damaged data$/m);
    assert.match(out, /^10.0.0.2:8300 +voter[ -]+Unreachable$/m);
    assert.equal(out.match(/kvorum recover/g)?.length, 1);
  });

  it("appends evidence without changing the earlier lines or the exit code", async () => {
    const State = { Role: "follower", LastIndex: 0, Problems: ["data-damaged"], Empty: true };
    const Servers = [{ Name: "n1", Membership: "voter", State, Notes: [{ Text: "Odd clock" }] }];
    const RepeatedWarnings = [{ Nodes: [{ Name: "n2", Count: 7 }], NodeCount: 3, Text: "a\nb" }];
    const answer = JSON.stringify({ ...JSON.parse(buildOverview([])), Servers, RepeatedWarnings });
    const plain = await run(["status"], { request: OVERVIEW, answer: buildOverview([]) });
    const { code, out } = await run(["status"], { request: OVERVIEW, answer });
    assert.equal(code, 0);
    assert.ok(out.startsWith(plain.out));
    assert.match(out, /^n1 .* No data\n\n.*\n {2}n1: Odd clock$/m);
    assert.match(out, /On n2 \(×7\) and 2 more.*\n +a.+b$/m);
  });

  it("does not call an empty server damaged", async () => {
    const Reason = { Code: "data-awaiting-restore", Text: "This server is empty" };
    const answer = buildOverview([
      { ...PROBLEM, Code: "data-damaged", Service: "", Node: "n1", Reason },
    ]);
    assert.match((await run(["status"], { request: OVERVIEW, answer })).out, /n1: No data/);
  });

  it("exits as a Nagios plugin does, and never with 0 for a partial view", async () => {
    const warning = { ...PROBLEM, Severity: "warning" };
    const answers = [
      buildOverview([]),
      buildOverview([{ ...warning, Recovered: true }]),
      buildOverview([warning]),
      buildOverview([PROBLEM], true),
      buildOverview([], true),
      buildOverview([{ ...warning, Code: "health-unknown" }]),
    ];
    const results: unknown[] = [];
    for (const answer of answers) {
      const { code, out } = await run(["status", "-format=json"], { request: OVERVIEW, answer });
      results.push(`${code} ${JSON.parse(out).Status}`);
    }
    assert.deepEqual(results, [
      "0 ok",
      "0 ok",
      "1 warning",
      "2 critical",
      "3 unknown",
      "3 unknown",
    ]);
    const withoutServers = await run(["status"], { request: OVERVIEW, status: 500 });
    assert.equal(withoutServers.code, 3);
    assert.match(withoutServers.err, /If this agent was in a cluster, check its data_dir/);
    assert.equal((await run(["status", "-unknown"])).code, 3);
  });

  it("does not present node states as current without a leader", async () => {
    const answer = buildOverview([PROBLEM]).replace('"Leader":"n1"', '"Leader":""');
    const { out } = await run(["status"], { request: OVERVIEW, answer });
    assert.match(out, /1 ready when there last was a leader/);
  });

  it("prints each problem with its reason, and escapes the text of workloads", async () => {
    const answer = buildOverview([{ ...PROBLEM, ExitCode: 3, Message: "\u001b[2J\nOK" }]);
    const { out } = await run(["status"], { request: OVERVIEW, answer });
    assert.deepEqual(out.split("\n"), [
      "CRITICAL: 1 problem",
      "",
      "critical  web: Crash loop (exit code 3), began 5 minutes ago",
      "          \\u001b[2J\\nOK",
      "",
      "Servers:  3 voters, leader n1, tolerates 1 failure",
      "Nodes:    1 ready",
      "",
    ]);
  });
});

describe("events", () => {
  const request = `GET /v1/agent/journal?kind=${encodeURIComponent(KINDS)}&limit=100`;
  const Time = "2030-01-02T03:04:05.678Z";
  const failed = {
    Time,
    Kind: "task",
    Service: "web",
    Node: "n1",
    Change: "failed",
    Count: 2,
    Message: "\u001b[2J",
  };
  const joined = { Time, Kind: "member", Node: "n2", Change: "join" };

  it("lists the events of a node as escaped text", async () => {
    const { out } = await run(["events", "-node=n1"], {
      request,
      answer: JSON.stringify([failed, joined]),
    });
    assert.equal(out, "2030-01-02T03:04:05Z  task        web on n1: failed: \\u001b[2J (×2)\n");
  });

  it("follows the stream as JSON lines, and resumes it until the agent refuses", async () => {
    const answer = `event: gap\ndata: {}\n\nid: j.1\nevent: member\ndata: ${JSON.stringify(joined)}\n\n`;
    const stream = { request: request.replace("?", "?follow=1&"), answer };
    const resumed = request.replace("?", "?after=j.1&follow=1&");
    const retries = [500, 403].map((status) => ({ request: resumed, status }));
    const { code, out, err } = await run(["events", "-follow", "-json"], stream, ...retries);
    assert.deepEqual([code, JSON.parse(out)], [1, joined]);
    assert.match(err, /^Some events were missed.*\nReconnecting.*\nStopped following events.*403/);
  });

  it("says when ACLs may have hidden all of them", async () => {
    const partial = { request: "GET /v1/internal/ui/overview", answer: buildOverview([], true) };
    const { err } = await run(["events"], { request, answer: "[]" }, partial);
    assert.match(err, /^ACLs may hide the results/);
  });
});

describe("kv get", () => {
  it("explains an empty list only if the token may not read the prefix", async () => {
    const headers = { "X-Consul-Default-Acl-Policy": "deny" };
    const empty = { request: "GET /v1/kv/app?keys=&separator=%2F", status: 404, headers };
    for (const Allow of [true, false]) {
      const check = {
        request: "POST /v1/internal/acl/authorize",
        answer: JSON.stringify([{ Allow }]),
      };
      const access = { request: "GET /v1/changes/access?prefix=app", status: 404 };
      const keys = { request: "GET /v1/kv/app?keys=", status: 404 };
      const { code, err } = await run(["kv", "get", "-keys", "app"], empty, access, keys, check);
      assert.deepEqual([code, err.startsWith("ACLs may hide")], [0, !Allow]);
    }
  });
});

describe("the lists of workloads", () => {
  it("include a project whose tasks all wait, but not a stopped one", async () => {
    const answer = JSON.stringify([
      { name: "old", created: 0, running: 0, exited: 1 },
      { name: "shop", created: 2, running: 0, exited: 1 },
    ]);
    const { out } = await run(["compose", "ls", "--format", "json"], {
      request: "GET /v1/workload/projects",
      answer,
    });
    assert.deepEqual(JSON.parse(out), [{ Name: "shop", Status: "created(2)" }]);
  });

  for (const [ID, State, error] of [
    ["n", "down", "the node is down"],
    ["n", "ready", "Docker is down"],
    ["other", "ready", "node was removed"],
  ])
    it(`mark a running task as unreachable if ${error}`, async () => {
      const Status = { State: "running", Timestamp: "2020-01-01T00:00:00Z" };
      const responses = {
        "services/web": { ID: "s" },
        [`tasks?filters=${encodeURIComponent('{"service":["s"]}')}`]: [
          { ID: "t", NodeID: "n", DesiredState: "running", Spec: {}, Status },
        ],
        services: [],
        nodes: [{ ID, Status: { State } }],
      };
      const script = Object.entries(responses).map(([path, body]) => ({
        request: `GET /v1/engine/${path}`,
        answer: JSON.stringify(body),
      }));
      const { out, err } = await run(["service", "ps", "web"], ...script, {
        request: "GET /v1/workload/cluster",
        answer: JSON.stringify({ nodes: [{ id: "n", isEngineLost: true }] }),
      });
      assert.ok(out.includes(`"unreachable: ${error}"`), out + err);
    });
});
