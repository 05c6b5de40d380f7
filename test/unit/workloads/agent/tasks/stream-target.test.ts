import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  createStreamTarget,
  type StreamTargetOptions,
  type TargetContainer,
} from "../../../../../src/workloads/agent/tasks/streams/target.ts";
import { task } from "./servers.ts";

describe("the main container of a starting task", () => {
  function findTargetKind(pid: number): string {
    const row = task({ Image: "a" });
    const status = { state: "starting", pid, containers: [{ name: "main", state: "waiting" }] };
    const container: object = { task: { ...row, status }, spec: { Image: "a" }, dockerName: "c" };
    const options = { engine: {} } as StreamTargetOptions;
    return createStreamTarget(container as TargetContainer, options).kind;
  }

  it("accepts commands before its health check has passed", () => {
    assert.equal(findTargetKind(7), "container");
  });

  it("refuses commands before its process exists", () => {
    assert.throws(() => findTargetKind(0), /is not running/);
  });
});
