import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DockerClient } from "../../../../../src/lib/docker-client/index.ts";
import {
  BACKUP_LABELS,
  ENGINE_VOLUME_LABELS,
  type Mount,
  STACK_SERVICE_LABEL,
  type TaskRow,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { VolumeDataGuard } from "../../../../../src/workloads/agent/tasks/docker/data/data-guard.ts";
import { TaskError } from "../../../../../src/workloads/agent/tasks/errors.ts";
import { supervisedTask } from "./supervised.ts";

const HERE = { nodeId: "n1", agentId: "a1", hostname: "h1", index: 1 };
const DATA: Mount = { Type: "volume", Source: "data", Target: "/data" };
const BIND: Mount = { Type: "bind", Source: "/srv/db", Target: "/db" };
const UNMOUNTED: Mount = { Type: "bind", Source: "/mnt/nfs", Target: "/files" };
const ROWS = [
  { id: "unrelated", spec: { Name: "other", LocalName: "other", Labels: {} }, binding: HERE },
  {
    id: "remote",
    spec: { Name: "data", LocalName: "data", Labels: {} },
    binding: { ...HERE, nodeId: "n2" },
  },
  { id: "directory", spec: { Name: "db", HostPath: "/srv/db", Labels: {} }, binding: HERE },
  { id: "local", spec: { Name: "data", LocalName: "data", Labels: {} }, binding: HERE },
] as unknown as VolumeRow[];
const ATTACHED = {
  volumes: [
    { name: "files", volumeId: "directory" },
    { name: "state", volumeId: "local" },
  ],
};

/** Wraps a guard on an engine without volumes. Each method resolves to the calls it made. */
function createGuard(Mounts: readonly Mount[], fields: Partial<TaskRow> = {}, volumes = ROWS) {
  const calls: string[] = [];
  const create = async () => calls.push("create");
  const labels: Record<string, string> = {};
  const request = ({ body }: { body: { Labels: object } }) => {
    Object.assign(labels, body.Labels);
    return create();
  };
  const engine = {
    call: async () => ({ status: 404 }),
    request,
    inspect: async () => ({ Config: { Volumes: { "/cache": {} } } }),
  };
  const guard = new VolumeDataGuard(
    engine as unknown as DockerClient,
    { refresh: async () => void calls.push("report") },
    {
      findMissingData: async ({ id }, _signal, task) =>
        void calls.push(`check ${id}${task === undefined ? " without its task" : ""}`),
      findMissingDirectory: async (_task, { Source }) =>
        Source === UNMOUNTED.Source ? new TaskError("nothing is mounted") : undefined,
    },
    async ({ action, localName }) => {
      calls.push(`ask to ${action} ${localName}`);
      return { known: true };
    },
  );
  const spec = { Image: "db:1", Mounts };
  const task = {
    ...supervisedTask({ ContainerSpec: spec }),
    nodeId: "n1",
    serviceName: "db",
    slot: 1,
    ...fields,
  };
  const work = { task, assigned: { secrets: [], configs: [], networks: [], volumes } };
  const { signal } = new AbortController();
  const listCalls = () => calls.splice(0);
  return {
    labels,
    checkVolumes: () => guard.checkVolumes(work, signal).then(listCalls),
    createTaskVolume: (name: string) =>
      guard.createTaskVolume(work, name, create, signal).then(listCalls),
    prepare: () => guard.prepare(work, spec, signal).then(listCalls),
    listPreparedMounts: async () => (await guard.prepare(work, spec, signal)).Mounts,
    admitStart: () => guard.admitStart(work, spec, signal).then(listCalls),
  };
}

describe("the guard of a container's data", () => {
  it("checks the disk of a bind mount that has no volume", async () => {
    const guard = createGuard([UNMOUNTED]);
    for (const step of [guard.prepare, guard.admitStart])
      await assert.rejects(step(), /nothing is mounted/);
  });

  it("lets the engine create a directory only if it has no backup", async () => {
    const mount = { ...BIND, BindOptions: { CreateMountpoint: true } };
    const mayCreate = async (backup?: object) => {
      const row = { ...ROWS[2], data: "required", backup, directoryId: "files:n1:/" } as VolumeRow;
      const mounts = await createGuard([mount], {}, [row]).listPreparedMounts();
      return mounts?.[0]?.BindOptions?.CreateMountpoint;
    };
    assert.deepEqual([await mayCreate(), await mayCreate({ savedAt: 1 })], [true, false]);
  });

  it("checks a volume before creating it, and again before the container starts", async () => {
    const guard = createGuard([DATA]);
    assert.deepEqual(await guard.prepare(), [
      "check local",
      "ask to create data",
      "create",
      "report",
    ]);
    assert.deepEqual(await guard.admitStart(), ["check local", "ask to use data"]);
  });

  it("checks a Swarm task's bind mount only if it is writable", async () => {
    assert.deepEqual(await createGuard([BIND]).prepare(), ["check directory"]);
    assert.deepEqual(await createGuard([{ ...BIND, ReadOnly: true }]).prepare(), []);
  });

  it("checks a Compose task's read-only mount of another service's directory", async () => {
    const serviceLabels = { [STACK_SERVICE_LABEL]: "backup" };
    const guard = createGuard([{ ...BIND, ReadOnly: true }], { serviceLabels });
    assert.deepEqual(await guard.prepare(), ["check directory"]);
    assert.deepEqual(await guard.admitStart(), ["check directory"]);
  });

  it("checks a read-only volume, and leaves its creation to its plugin", async () => {
    const mount = { ...DATA, ReadOnly: true, VolumeOptions: { DriverConfig: { Name: "nfs" } } };
    assert.deepEqual(await createGuard([mount]).prepare(), ["check local"]);
  });

  it("checks each attached volume, and records the use of a mounted one", async () => {
    const guard = createGuard([{ Type: "task", Source: "state", Target: "/data" }], ATTACHED);
    assert.deepEqual(await guard.checkVolumes(), ["check directory", "check local"]);
    assert.deepEqual(await guard.admitStart(), ["check local", "ask to use data"]);
  });

  it("still checks the remaining volumes when one is missing from the assignment", async () => {
    const volumes = ROWS.filter(({ id }) => id !== "directory");
    assert.deepEqual(await createGuard([], ATTACHED, volumes).checkVolumes(), ["check local"]);
  });

  it("asks the leader before creating a task volume that has a record", async () => {
    const guard = createGuard([]);
    assert.deepEqual(await guard.createTaskVolume("data"), [
      "ask to create data",
      "create",
      "report",
    ]);
    assert.deepEqual(await guard.createTaskVolume("scratch"), ["create"]);
  });

  it("records the first use of each named and anonymous volume of a slot", async () => {
    const mounts = [
      DATA,
      { Type: "volume", Source: "logs", Target: "/logs" },
      { Type: "volume", Target: "/cache" },
    ];
    const guard = createGuard(mounts, { keepsAnonymousVolumes: true }, []);
    assert.deepEqual(await guard.admitStart(), [
      "ask to use data",
      "ask to use logs",
      "ask to use db.1_cache",
    ]);
  });

  it("refuses a stale copy although another node has one too", async () => {
    const staleCopies = ["n3", "n1"].map((nodeId) => ({ ...HERE, nodeId, since: 0 }));
    const rows = ROWS.map((row) => ({ ...row, staleCopies }));
    await assert.rejects(createGuard([DATA], {}, rows).prepare(), /stale copy/);
  });

  it("labels an image's volume with the path at which it is mounted", async () => {
    const guard = createGuard([], { keepsAnonymousVolumes: true });
    await guard.prepare();
    assert.equal(guard.labels[ENGINE_VOLUME_LABELS.target], "/cache");
  });

  it("records a global task's volume only if it has backups or was created separately", async () => {
    const backedUp = { ...DATA, VolumeOptions: { Labels: { [BACKUP_LABELS.hook]: "dump" } } };
    assert.deepEqual(await createGuard([DATA], { slot: 0 }, []).admitStart(), []);
    assert.deepEqual(await createGuard([backedUp], { slot: 0 }, []).admitStart(), [
      "ask to use data",
    ]);
    assert.deepEqual(await createGuard([DATA], { slot: 0 }).admitStart(), [
      "check local",
      "ask to use data",
    ]);
  });

  it("records a slot's first use of a volume that another slot already uses", async () => {
    const rows = ROWS.map((row): VolumeRow => ({ ...row, data: "required", slots: ["db.2"] }));
    const volumes = [
      { name: "files", volumeId: "directory" },
      { name: "", volumeId: "local" },
    ];
    assert.deepEqual(await createGuard([DATA], { volumes }, rows).admitStart(), [
      "check local",
      "ask to use data",
    ]);
  });
});
