import assert from "node:assert/strict";
import { it } from "node:test";
import { hasServiceFailed, listServiceStates } from "../../../src/cli/docker/compose/wait.ts";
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
