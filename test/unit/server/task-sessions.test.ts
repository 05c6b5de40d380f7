import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { encodeError, explain, quote } from "../../../src/model/index.ts";
import { TaskSessions } from "../../../src/server/workloads/task-sessions.ts";
import { explainExit } from "../../../src/workloads/agent/tasks/errors.ts";
import type { FakeSwarm } from "../workloads/orchestrator/support/fake-swarm.ts";
import { createSwarm, evict } from "../workloads/orchestrator/support/workloads.ts";

async function startHolder(swarm: FakeSwarm) {
  swarm.addService("web");
  await swarm.run(500);
  const task = swarm.tasks("web")[0] ?? assert.fail();
  const sessions = new TaskSessions(swarm.store);
  sessions.add("session", task.id);
  const deleteTask = () => swarm.write([{ table: "tasks", seen: undefined, delete: task.id }]);
  return { task, sessions, deleteTask };
}

describe("a task's session", () => {
  it("lasts while the task stops, and has a confirmed end once the agent reports the exit", async () => {
    await using swarm = createSwarm(1);
    const { task, sessions, deleteTask } = await startHolder(swarm);
    evict(swarm, task);
    assert.deepEqual(sessions.recordEnd(task.id), []);
    await swarm.run(1_000);
    assert.deepEqual(sessions.recordEnd(task.id), ["session"]);
    deleteTask();
    assert.deepEqual(sessions.recordEnd(task.id), []);
    assert.equal(sessions.getEnd("session"), "exited");
  });

  it("has no confirmed end if the task is deleted while it may still run", async () => {
    await using swarm = createSwarm(1);
    const { task, sessions, deleteTask } = await startHolder(swarm);
    deleteTask();
    assert.deepEqual(sessions.recordEnd(task.id), ["session"]);
    assert.equal(sessions.getEnd("session"), "unconfirmed");
  });

  for (const [exitCode, error, end] of [
    [137, quote("killed"), "exited"],
    [0, explainExit(0, explain("engine-stopped")), "exited"],
    [0, explainExit(0, quote("dockerexec: unhealthy container")), "exited"],
    [0, quote("cannot inspect the container"), "unconfirmed"],
  ] as const)
    it(`has an ${end} end after "${error.Text}" with exit code ${exitCode}`, async () => {
      await using swarm = createSwarm(1);
      const { task, sessions } = await startHolder(swarm);
      const status = { ...task.status, state: "failed", exitCode, ...encodeError(error) } as const;
      await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status }]);
      sessions.recordEnd(task.id);
      assert.equal(sessions.getEnd("session"), end);
    });

  it("has no confirmed end if the leader finds its task already ended, as after a restore", async () => {
    await using swarm = createSwarm(1);
    const { task, sessions } = await startHolder(swarm);
    evict(swarm, task);
    await swarm.run(1_000);
    sessions.add("restored", task.id);
    sessions.recordEnd(task.id);
    assert.equal(sessions.getEnd("restored"), "unconfirmed");
  });
});

describe("a session with a TTL", () => {
  async function endTask(swarm: FakeSwarm, isJob: boolean, exitCode: number) {
    swarm.addService("mail", isJob ? { Mode: { ReplicatedJob: {} } } : {});
    await swarm.run(500);
    const task = swarm.tasks("mail")[0] ?? assert.fail();
    const sessions = new TaskSessions(swarm.store);
    sessions.add("with TTL", task.id, true);
    sessions.add("without TTL", task.id);
    const state = exitCode === 0 ? "complete" : "failed";
    const status = { ...task.status, state, exitCode } as const;
    await swarm.context.report([{ taskId: task.id, seen: task.modifyIndex, status }]);
    return { taskId: task.id, sessions };
  }

  it("outlasts a completed job, also under a new leader and after the task's deletion", async () => {
    await using swarm = createSwarm(1);
    const { taskId, sessions } = await endTask(swarm, true, 0);
    const findEndAsNewLeader = () => {
      const next = new TaskSessions(swarm.store);
      next.add("with TTL", taskId, true);
      return next.getEnd("with TTL");
    };
    assert.deepEqual(sessions.recordEnd(taskId), ["without TTL"]);
    assert.equal(findEndAsNewLeader(), undefined);
    swarm.write([{ table: "tasks", seen: undefined, delete: taskId }]);
    assert.deepEqual(sessions.recordEnd(taskId), []);
    assert.equal(findEndAsNewLeader(), undefined);
  });

  for (const [title, isJob, exitCode] of [
    ["a job that fails", true, 1],
    ["a service's task that exits with 0", false, 0],
  ] as const)
    it(`ends with ${title}`, async () => {
      await using swarm = createSwarm(1);
      const { taskId, sessions } = await endTask(swarm, isJob, exitCode);
      assert.deepEqual(sessions.recordEnd(taskId), ["with TTL", "without TTL"]);
    });
});
