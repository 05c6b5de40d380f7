import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceRow, TaskRow } from "../../../../../src/model/workload/index.ts";
import { getServiceProgress } from "../../../../../src/workloads/api/compose/index.ts";

const SERVICE = { id: "s1", specIndex: 1, spec: { Mode: { Replicated: { Replicas: 1 } } } };

function getProgress(fields: object): string {
  const status = { error: "", containerId: "", ...fields };
  const task = { serviceId: "s1", slot: 1, specIndex: 1, desiredState: "running", status };
  const { state, detail } = getServiceProgress(SERVICE as ServiceRow, [task as TaskRow]);
  return `${state} ${detail}`.trim();
}

describe("the progress of a service", () => {
  it("is not started before a container has run", () => {
    assert.equal(getProgress({ state: "starting" }), "pending");
    assert.equal(getProgress({ state: "starting", containers: [{ state: "waiting" }] }), "pending");
    assert.equal(getProgress({ state: "failed", error: "no network" }), "pending no network");
  });

  it("is started while a container is not healthy yet, and after it has exited", () => {
    assert.equal(getProgress({ state: "starting", containerId: "c" }), "started");
    assert.equal(getProgress({ state: "failed", containers: [{ startedAt: 1 }] }), "started");
  });

  it("is not failed if its update paused after one exit, and the replacement runs", () => {
    const paused = { ...SERVICE, updateStatus: { state: "paused", message: "paused" } };
    const getState = (state: string, count: number): string => {
      const status = { state, error: "", containerId: "" };
      const task = { serviceId: "s1", slot: 1, specIndex: 1, status, restarts: { count } };
      return getServiceProgress(paused as ServiceRow, [task as TaskRow]).state;
    };
    assert.deepEqual([getState("running", 1), getState("ready", 2)], ["ready", "failed"]);
  });

  it("does not count the end of a sidecar's network as an exit of the sidecar", () => {
    const error = `task: non-zero exit (143): the task whose network it shared has ended`;
    assert.equal(getProgress({ state: "failed", containerId: "c", error }), "started");
  });

  it("is not ready while more replicas run than it asks for", () => {
    const status = { state: "running", error: "" };
    const tasks = [1, 2].map((slot) => ({ serviceId: "s1", slot, specIndex: 1, status }));
    assert.equal(getServiceProgress(SERVICE as ServiceRow, tasks as TaskRow[]).state, "started");
  });

  it("is blocked while no node can replace a task whose node is down", () => {
    const tasks = [
      { state: "failed", error: "an earlier crash", containerId: "a" },
      { state: "running", error: "", containerId: "b" },
      { state: "pending", error: "no suitable node", containerId: "" },
    ].map((status, createIndex) => ({
      serviceId: "s1",
      slot: 1,
      specIndex: 1,
      createIndex,
      status,
    }));
    const { state, detail } = getServiceProgress(SERVICE as ServiceRow, tasks as TaskRow[]);
    assert.deepEqual([state, detail], ["blocked", "no suitable node"]);
  });

  it("is blocked while its node waits for data", () => {
    assert.equal(
      getProgress({ state: "preparing", error: "no directory" }),
      "blocked no directory",
    );
    const containers = [{ state: "waiting", message: "no directory" }];
    assert.equal(getProgress({ state: "starting", containers }), "blocked no directory");
  });
});
