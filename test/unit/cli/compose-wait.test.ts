import assert from "node:assert/strict";
import { it } from "node:test";
import {
  excuseDependents,
  hasServiceFailed,
  listServiceStates,
  printObstacles,
  type ServiceState,
} from "../../../src/cli/docker/compose/wait.ts";
import type { NamespaceContents } from "../../../src/model/workload/index.ts";

it("compose up fails on repeated exits only if the last one happens while it waits", () => {
  const service = { id: "s", specIndex: 1, spec: { Name: "db", Mode: { Replicated: {} } } };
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

it("compose up --wait says once why a service is blocked", () => {
  const states = [
    { row: { spec: { Name: "db" } }, state: "blocked", detail: "confirm the restore" },
    { row: { spec: { Name: "app" } }, state: "pending", detail: "" },
  ] as unknown as ServiceState[];
  const lines: string[] = [];
  const printed = new Set<string>();
  for (let poll = 0; poll < 2; poll++)
    printObstacles({ error: (line) => void lines.push(line) }, states, printed);
  assert.deepEqual(lines, ["Service db is waiting: confirm the restore"]);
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
