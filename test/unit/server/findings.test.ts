import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import {
  type ClusterProblem,
  explain,
  getTokenDueTime,
  joinExplanations,
  omitCheckOutput,
  type RefusedAgent,
  toProblemText,
} from "../../../src/model/index.ts";
import { FlappingCheckTracker } from "../../../src/server/overview/flapping-checks.ts";
import { listRefusalProblems } from "../../../src/server/overview/refusal-problems.ts";
import { listSettingProblems } from "../../../src/server/overview/setting-problems.ts";
import { listTokenProblems } from "../../../src/server/overview/token-problems.ts";
import { KeyRolloutTracker } from "../../../src/server/overview/unenforced-key.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

describe("the comparison of settings", () => {
  const build = (name: string, values: Record<string, string>) => ({
    name,
    settings: {
      ageMs: DAY_MS,
      values: Object.entries(values).map(([key, value]) => ({ key, value })),
    },
  });

  it("ignores a server that reports no settings, or lacks one", () => {
    const servers = [build("s1", { a: "1", b: "2" }), build("s2", { a: "1" }), { name: "s3" }];
    assert.deepEqual(listSettingProblems(servers), []);
  });

  it("names the rarest value first", () => {
    const servers = [build("s1", { a: "1" }), build("s2", { a: "2" }), build("s3", { a: "1" })];
    const messages = listSettingProblems(servers).map(({ Message }) => Message);
    assert.deepEqual(messages, ["a is 2 on s2 and 1 on s1, s3"]);
  });
});

describe("the grace period of an unenforced key", () => {
  it("is not extended by agents that join or restart without taking a step", () => {
    const tracker = new KeyRolloutTracker();
    const isInGrace = (minutes: number, ...steps: readonly (1 | 2)[]) => {
      const members = steps.map((keyStep, at) => ({
        name: `n${at}`,
        status: "alive" as const,
        keyStep,
      }));
      return tracker.listProblems(members, minutes * MINUTE_MS)[0]?.InGracePeriod === true;
    };
    assert.ok(isInGrace(0, 1, 1));
    assert.ok(!isInGrace(10, 1, 1, 1));
    assert.ok(isInGrace(11, 2, 1, 1));
    assert.ok(!isInGrace(21, 1, 1, 1));
    assert.ok(!isInGrace(22, 2, 1, 1));
  });
});

describe("an agent that is refused for its node ID", () => {
  const id = asNodeId("c5245808-5d9c-4eef-a186-7f580e35e210");
  const address = "10.0.0.1:8301";
  const refused: RefusedAgent = {
    cause: "node-id",
    name: "a",
    address,
    id,
    datacenter: "",
    ageMs: 0,
  };
  const holder = {
    id,
    name: "b",
    address: "10.0.0.2:8301",
    status: "alive",
    failedAtMs: 0,
  } as const;
  const failed = { id, name: "a", address, status: "failed", failedAtMs: 0 } as const;

  it("is a clone if it has kept trying since gossip declared it failed", () => {
    assert.equal(listRefusalProblems([refused], [failed, holder], "dc1", MINUTE_MS).length, 1);
    const past = { ...refused, ageMs: MINUTE_MS };
    assert.deepEqual(listRefusalProblems([past], [failed, holder], "dc1", MINUTE_MS), []);
  });

  it("is no clone once the other member has stopped", () => {
    assert.deepEqual(
      listRefusalProblems([refused], [{ ...holder, status: "left" }], "dc1", MINUTE_MS),
      [],
    );
  });
});

describe("flapping checks", () => {
  function countFlapping(check: string, gapMs: number, getBefore = (_at: number) => "warning") {
    let now = 0;
    const tracker = new FlappingCheckTracker({ now: () => now as never, wall: () => now as never });
    for (let at = 0; at < 20; at++, now += gapMs) {
      const change = { status: "critical", before: getBefore(at), output: "" };
      tracker.record({ kind: "check", node: "n", check, name: "", service: "", ...change });
    }
    return tracker.list().length;
  }

  it("exclude changes that are far apart, or that a server applies in one burst", () => {
    const counts = [1, 2_000, 119_000, 120_000].map((gapMs) => countFlapping("web", gapMs));
    assert.deepEqual(counts, [0, 1, 1, 0]);
  });

  it("exclude members, maintenance and repeated deployments", () => {
    assert.equal(countFlapping("serfHealth", 2_000), 0);
    assert.equal(countFlapping("_node_maintenance", 2_000), 0);
    assert.equal(
      countFlapping("web", 2_000, (at) => (at % 3 === 0 ? "" : "warning")),
      0,
    );
  });

  it("keep their output from receivers that do not include logs", () => {
    const changes = explain("check-flapping", { n: 6, time: "noon" });
    const reason = joinExplanations([changes, explain("check-last-failure", { text: "hunter2" })]);
    const subject = { Severity: "warning", Service: "web", Node: "n", Count: 1 } as const;
    const problem: ClusterProblem = {
      ...subject,
      Code: "check-flapping",
      ...toProblemText(reason),
    };
    assert.deepEqual(omitCheckOutput(problem), { ...problem, ...toProblemText(changes) });
  });
});

describe("tokens that expire", () => {
  const getLeadMs = (lifetimeMs: number, use: "agent" | "application", authMethod = "") =>
    lifetimeMs - getTokenDueTime({ createdAt: 0, expiresAt: lifetimeMs, authMethod }, use);

  it("are due in their last quarter, but at most 14 days ahead", () => {
    assert.equal(getLeadMs(8 * DAY_MS, "application"), 2 * DAY_MS);
    assert.equal(getLeadMs(365 * DAY_MS, "application"), 14 * DAY_MS);
  });

  it("are not due ahead of time if they are short-lived, unless an agent uses them", () => {
    assert.equal(getLeadMs(DAY_MS, "application"), 0);
    assert.equal(getLeadMs(DAY_MS, "agent"), DAY_MS / 4);
  });

  it("are never due if they come from a login", () => {
    assert.equal(getLeadMs(30 * DAY_MS, "agent", "ci"), Number.NEGATIVE_INFINITY);
  });

  it("are one short problem for a whole fleet, which ends if the token is deleted early", () => {
    const due = Array.from({ length: 300 }, (_, at) => ({
      accessorId: "a",
      expiresAt: DAY_MS,
      use: "agent" as const,
      node: `n${at}`,
    }));
    const problems = listTokenProblems(due, { now: 0, findDescription: () => "fleet" });
    assert.equal(problems.length, 1);
    assert.match(problems[0]?.Message ?? "", /agent token of (n\d+, ){4}n\d+ and others$/);
    assert.deepEqual(listTokenProblems(due, { now: 0, findDescription: () => undefined }), []);
  });
});
