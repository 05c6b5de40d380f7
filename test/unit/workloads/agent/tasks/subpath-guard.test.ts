import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DockerClient, DockerRequest } from "../../../../../src/lib/docker-client/index.ts";
import { SubpathGuard } from "../../../../../src/workloads/agent/tasks/docker/subpath-guard.ts";
import { LABEL_SANDBOX, LABEL_TASK_ID } from "../../../../../src/workloads/agent/tasks/labels.ts";

const ROOT = "/var/lib/docker/volumes/data/_data";
const SUBPATHS = [{ volume: "data", hostPath: `${ROOT}/a/b` }];
const MOUNTS = {
  writer: { Name: "data", RW: true },
  reader: { Name: "data", RW: false },
  parent: { Source: `${ROOT}/a`, RW: true },
  same: { Source: `${ROOT}/a/b`, RW: true },
  other: { Name: "other", RW: true },
};

function createGuard(stored?: string, fields: object = {}) {
  const calls: string[] = [];
  let content = stored === undefined ? undefined : Buffer.from(stored);
  const record = async ({ path }: DockerRequest) =>
    void calls.push(path.split("/").slice(2).join(" "));
  const list = async () =>
    Object.entries(MOUNTS).map(([Id, mount]) => ({
      Id,
      State: "running",
      Mounts: [mount],
      ...fields,
    }));
  const files = {
    read: async () => content,
    replace: async (_path: string, bytes: Uint8Array) => {
      content = Buffer.from(bytes);
    },
    remove: async () => {
      content = undefined;
    },
  };
  const engine = { list, call: record, request: record } as unknown as DockerClient;
  return { calls, guard: new SubpathGuard(engine, { files, path: "paused" }) };
}

describe("starting a container with a bind-mounted volume subpath", () => {
  it("pauses containers that could replace the subpath, and delays the start of other containers", async () => {
    const { calls, guard } = createGuard();
    await Promise.allSettled([
      guard.run(SUBPATHS, async () => {
        calls.push("guarded start");
        throw new Error("the start failed");
      }),
      guard.run([], async () => calls.push("other start")),
    ]);
    assert.deepEqual(calls, [
      "writer pause",
      "parent pause",
      "guarded start",
      "writer unpause",
      "parent unpause",
      "other start",
    ]);
  });

  it("spares a sandbox, but not a container whose image has the label of one", async () => {
    const Labels = { [LABEL_SANDBOX]: "", [LABEL_TASK_ID]: "t1" };
    const isPaused = async (name: string) => {
      const { calls, guard } = createGuard(undefined, { Labels, Names: [name] });
      await guard.run(SUBPATHS, async () => undefined);
      return calls.includes("writer pause");
    };
    assert.equal(await isPaused("/web.1.sandbox.t1"), false);
    assert.equal(await isPaused("/web.1.sandbox.0.t1"), true);
  });

  it("unpauses a container exactly once if an agent crash left it paused", async () => {
    const { calls, guard } = createGuard("writer");
    await guard.recover();
    await guard.recover();
    assert.deepEqual(calls, ["writer unpause"]);
  });
});
