import assert from "node:assert/strict";
import { it } from "node:test";
import type { NamespaceContents } from "../../../../src/model/workload/index.ts";
import { getForceUpdate } from "../../../../src/workloads/api/compose/lifecycle.ts";
import {
  excuseDependents,
  hasReachedGoal,
  hasServiceFailed,
  listServiceStates,
  printObstacles,
  type ServiceState,
} from "../../../../src/workloads/cli/docker/compose/wait.ts";

it("compose up fails on repeated exits only if the last one happens while it waits", () => {
  const service = {
    id: "s",
    specIndex: 1,
    spec: { Name: "db", Labels: {}, Mode: { Replicated: {} } },
  };
  const createTask = (count: number, state: string): object => ({
    ...{ id: `t${count}`, createIndex: count, serviceId: "s", slot: 1, specIndex: 1 },
    restarts: { count },
    status: { state, error: "", containerId: "c", pid: 1 },
  });
  const toContents = (...tasks: object[]) =>
    ({ services: [service], tasks }) as unknown as NamespaceContents;
  const now = toContents(createTask(2, "failed"), createTask(3, "starting"));
  const hasFailedSince = (before: NamespaceContents): boolean =>
    listServiceStates(now, ["db"], before).some((state) => hasServiceFailed(state, [], "ready"));
  assert.equal(hasFailedSince(now), false);
  assert.equal(hasFailedSince(toContents(createTask(2, "running"))), true);
});

it("compose up neither repeats nor fails on a schedule's earlier failed run, unless it is named or awaited", () => {
  const TaskTemplate = { ForceUpdate: 0 };
  const Labels = { "kvorum.schedule": "@daily" };
  const spec = { Name: "report", Labels, Mode: { ReplicatedJob: {} }, TaskTemplate };
  const job = { id: "j", spec, job: { iteration: 1, failedAt: 1 } };
  const DependsOn = [{ Service: "report", Condition: "completed" }];
  const app = { id: "a", spec: { Name: "app", Labels: {}, Mode: {}, TaskTemplate, DependsOn } };
  const judge = (services: readonly object[], named: readonly string[] = [], old = services) => {
    const current = { services, tasks: [] } as unknown as NamespaceContents;
    const before = { services: old, tasks: [] } as unknown as NamespaceContents;
    const states = listServiceStates(current, ["report", "app"].slice(0, services.length), before);
    const state = states.find(({ row }) => row.id === "j") ?? assert.fail();
    return {
      repeats: getForceUpdate("report", state.row, { current, named }) === 1,
      fails: hasServiceFailed(state, states, "ready"),
    };
  };
  assert.deepEqual(judge([job]), { repeats: false, fails: false });
  assert.equal(judge([job], ["report"]).repeats, true);
  assert.deepEqual(judge([job, app]), { repeats: true, fails: true });
  const failedAgain = { ...job, job: { iteration: 2, failedAt: 2 } };
  assert.equal(judge([failedAgain], ["report"], [job]).fails, true);
});

it("compose up does not fail on a schedule's earlier run that exited with an error", () => {
  const Labels = { "kvorum.schedule": "@daily" };
  const spec = { Name: "report", Labels, Mode: { ReplicatedJob: {} }, TaskTemplate: {} };
  const task = {
    ...{ id: "t", createIndex: 1, serviceId: "j", slot: 1, specIndex: 1, jobIteration: 1 },
    desiredState: "shutdown",
    reason: { by: "policy" },
    status: { state: "failed", error: "", containerId: "c", pid: 1 },
  };
  const services = [{ id: "j", specIndex: 1, spec, job: { iteration: 1 } }];
  const contents = { services, tasks: [task] } as unknown as NamespaceContents;
  const [state = assert.fail()] = listServiceStates(contents, ["report"], contents);
  assert.deepEqual([state.state, hasServiceFailed(state, [state], "ready")], ["failed", false]);
});

it("compose up --wait waits for a scheduled job's run only if it has started that run", () => {
  const toContents = (ForceUpdate: number, iteration: number, state: string) => {
    const Labels = { "kvorum.schedule": "@daily" };
    const Mode = { ReplicatedJob: {} };
    const spec = { Name: "nightly", Labels, Mode, TaskTemplate: { ForceUpdate } };
    const status = { state, error: "", containerId: "c", pid: 1 };
    const tasks = [{ id: "t", serviceId: "j", slot: 1, jobIteration: iteration, status }];
    const services = [{ id: "j", spec, job: { iteration } }];
    return { services, tasks } as unknown as NamespaceContents;
  };
  const returns = (now: NamespaceContents): boolean =>
    listServiceStates(now, ["nightly"], toContents(0, 1, "failed")).every((state) =>
      hasReachedGoal(state, "ready"),
    );
  assert.equal(returns(toContents(1, 2, "running")), false);
  assert.equal(returns(toContents(1, 2, "complete")), true);
  assert.equal(returns(toContents(0, 2, "running")), true);
});

it("compose up --wait says once why a service is blocked", () => {
  const states = [
    { row: { spec: { Name: "db" } }, state: "blocked", detail: "confirm the restore" },
    { row: { spec: { Name: "app" } }, state: "pending", detail: "" },
  ] as unknown as ServiceState[];
  const lines: string[] = [];
  const printed = new Set<string>();
  for (let poll = 0; poll < 2; poll++)
    printObstacles({ error: (line) => void lines.push(line) }, states, printed);
  assert.deepEqual(lines, ["Service db is waiting: confirm the restore; see kvorum why db"]);
});

it("compose up names the dependency of an unhealthy service, and waits for its next check", () => {
  const spec = { Labels: {}, TaskTemplate: {} };
  const row = { id: "app", spec: { ...spec, DependsOn: [{ Service: "db" }] } };
  const judge = (state: string, excusedUntil: Map<string, number>): ServiceState => {
    const states = [
      { row, state: "started", isUnhealthy: true },
      { row: { spec: { ...spec, Name: "db" } }, state },
    ];
    return excuseDependents(states as unknown as ServiceState[], excusedUntil)[0] ?? assert.fail();
  };
  const excusedUntil = new Map<string, number>();
  assert.equal(judge("pending", excusedUntil).detail, "its dependency db is not ready");
  assert.equal(hasServiceFailed(judge("ready", excusedUntil), [], "ready"), false);
  assert.equal(hasServiceFailed(judge("ready", new Map()), [], "ready"), true);
});
