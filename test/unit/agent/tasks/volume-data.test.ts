import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { VolumeDataGuard } from "../../../../src/agent/tasks/docker/data-guard.ts";
import type { DockerClient } from "../../../../src/lib/docker-client/index.ts";
import type { JsonObject } from "../../../../src/lib/util/json.ts";
import type { Mount, TaskRow, VolumeRow } from "../../../../src/model/workload/index.ts";
import { supervisedTask } from "./supervised.ts";

const DATA: Mount = { Type: "volume", Source: "data", Target: "/data" };
const HERE = { nodeId: "n1", agentId: "a1", hostname: "h1" };

/** Prepares a container on an engine with the volumes `existing`, whose image declares `/cache`. */
async function prepare(
  mount: Mount,
  row: Partial<VolumeRow>,
  existing: readonly string[],
  fields: Partial<TaskRow> = {},
) {
  const created: JsonObject[] = [];
  const engine = {
    call: async ({ path }: { path: string }) => ({
      status: existing.includes(path.split("/")[2] ?? "") ? 200 : 404,
    }),
    request: async ({ body }: { body: JsonObject }) => created.push(body),
    object: async () => ({ Config: { Volumes: { "/cache/": {}, "/data": {} } } }),
  };
  const guard = new VolumeDataGuard(engine as unknown as DockerClient, {
    refresh: async () => undefined,
  });
  const spec = { Image: "db:1", Mounts: [mount] };
  const task = {
    ...supervisedTask({ ContainerSpec: spec }),
    nodeId: "n1",
    serviceName: "db",
    slot: 1,
    ...fields,
  };
  const volume = {
    id: "v1",
    spec: { Name: "data", LocalName: "data", Labels: {} },
    binding: { ...HERE, index: 1 },
    ...row,
  };
  const assigned = { secrets: [], configs: [], networks: [], volumes: [volume as VolumeRow] };
  const { Mounts } = await guard.prepare({ task, assigned }, spec);
  return { Mounts, created };
}

describe("a node that prepares a container", () => {
  it("creates a new volume with labels that say whose it is", async () => {
    const { created } = await prepare(DATA, {}, []);
    const labels = created[0]?.["Labels"] as JsonObject;
    assert.equal(labels["io.kvorum.volume.id"], "v1");
    assert.equal(labels["io.kvorum.volume.service"], "db");
  });

  it("refuses to create a volume that should have data", async () => {
    await assert.rejects(prepare(DATA, { data: "required" }, []), /volume data is missing/);
    assert.deepEqual(await prepare(DATA, { data: "required" }, ["data"]), {
      Mounts: [DATA],
      created: [],
    });
  });

  it("refuses to mount a stale copy", async () => {
    const binding = { nodeId: "n2", agentId: "a2", hostname: "h2", index: 2 };
    const row = { binding, staleCopies: [{ ...HERE, since: 0 }] };
    await assert.rejects(
      prepare(DATA, row, ["data"]),
      /stale copy of volume data, which is now on h2/,
    );
  });

  it("does not let the engine create a directory that should have data", async () => {
    const mount = {
      Type: "bind",
      Source: "/srv/db/",
      Target: "/data",
      BindOptions: { CreateMountpoint: true },
    };
    const spec = { Name: "db", HostPath: "/srv/db", Labels: {} };
    const { Mounts } = await prepare(mount, { spec, data: "required" }, []);
    assert.deepEqual(Mounts?.[0]?.BindOptions, { CreateMountpoint: false });
  });

  it("mounts the slot's own volume where the image declares one, if the task keeps them", async () => {
    const { Mounts } = await prepare(DATA, {}, ["data"], { keepsAnonymousVolumes: true });
    assert.deepEqual(Mounts, [DATA, { Type: "volume", Source: "db.1_cache", Target: "/cache" }]);
  });
});
