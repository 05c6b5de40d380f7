import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DockerClient } from "../../../../../src/lib/docker-client/index.ts";
import type { JsonObject } from "../../../../../src/lib/util/json.ts";
import {
  type Mount,
  type NodeReportResult,
  ONE_OFF_LABEL,
  type TaskRow,
  type VolumeRequest,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { VolumeDataGuard } from "../../../../../src/workloads/agent/tasks/docker/data/data-guard.ts";
import { createMissingDataError } from "../../../../../src/workloads/agent/tasks/docker/data/volume-grants.ts";
import {
  AnonymousVolumeTracker,
  listForeignWriters,
} from "../../../../../src/workloads/agent/tasks/docker/volume-users.ts";
import { supervisedTask } from "./supervised.ts";

const DATA: Mount = { Type: "volume", Source: "data", Target: "/data" };
const HEX = "a".repeat(64);
const HERE = { nodeId: "n1", agentId: "a1", hostname: "h1" };

/** Prepares a container on an engine with the volumes `existing`, whose image declares `/cache`. */
async function prepare(
  mount: Mount,
  row: Partial<VolumeRow>,
  existing: readonly string[],
  fields: Partial<TaskRow> = {},
  answer: (request: VolumeRequest) => NodeReportResult = () => ({ known: true }),
) {
  const requests: string[] = [];
  const created: JsonObject[] = [];
  const engine = {
    call: async ({ path }: { path: string }) => ({
      status: existing.includes(path.split("/")[2] ?? "") ? 200 : 404,
    }),
    request: async ({ body }: { body: JsonObject }) => created.push(body),
    inspect: async () => ({ Config: { Volumes: { "/cache/": {}, "/data": {} } } }),
  };
  const guard = new VolumeDataGuard(
    engine as unknown as DockerClient,
    {
      refresh: async () => undefined,
    },
    {
      findMissingData: async ({ data, spec: { LocalName } }) =>
        data === "required" && LocalName !== undefined && !existing.includes(LocalName)
          ? createMissingDataError(LocalName, LocalName)
          : undefined,
      findMissingDirectory: async () => undefined,
    },
    async (request) => {
      requests.push(`${request.action} ${request.localName}`);
      return answer(request);
    },
  );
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
  const { signal } = new AbortController();
  const { Mounts } = await guard.prepare({ task, assigned }, spec, signal);
  await guard.admitStart({ task, assigned }, spec, signal);
  return { Mounts, created, requests };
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
      requests: [],
    });
  });

  it("asks the leader before it creates a volume, and before a slot first uses one", async () => {
    const ask = async (row: Partial<VolumeRow>, existing: string[]) =>
      (await prepare(DATA, row, existing)).requests;
    assert.deepEqual(await ask({}, []), ["create data", "use data"]);
    assert.deepEqual(await ask({ data: "required", slots: ["db.2"] }, ["data"]), ["use data"]);
    assert.deepEqual(await ask({ data: "required", slots: ["db.1"] }, ["data"]), []);
  });

  it("obeys a refusal, although its assignments show an unused volume", async () => {
    const volumeVerdict = { kind: "missing", name: "data", reference: "data@h1" } as const;
    await assert.rejects(
      prepare(DATA, {}, [], {}, () => ({ known: true, volumeVerdict })),
      /adopt --empty data@h1/,
    );
  });

  it("retries a first use while the leader does not answer", async () => {
    const fail = (): never => {
      throw new Error("No cluster leader");
    };
    await assert.rejects(prepare(DATA, {}, ["data"], {}, fail), { code: "unavailable" });
  });

  it("refuses to mount a stale copy", async () => {
    const binding = { nodeId: "n2", agentId: "a2", hostname: "h2", index: 2 };
    const row = { binding, staleCopies: [{ ...HERE, since: 0 }] };
    await assert.rejects(
      prepare(DATA, row, ["data"]),
      /stale copy of volume data, which is now on h2/,
    );
  });

  it("lets the engine create a used directory again, unless it is backed up", async () => {
    const mount = {
      Type: "bind",
      Source: "/srv/db/",
      Target: "/data",
      BindOptions: { CreateMountpoint: true },
    };
    const spec = { Name: "db", HostPath: "/srv/db", Labels: {} };
    for (const backup of [{}, { savedAt: 1 }]) {
      const { Mounts } = await prepare(mount, { spec, data: "required", backup }, []);
      assert.deepEqual(Mounts?.[0]?.BindOptions, { CreateMountpoint: !backup.savedAt });
    }
  });

  it("mounts an adopted volume in place of the slot's own", async () => {
    const fields = { keepsAnonymousVolumes: true, adoptedVolumes: { "db.1_cache": HEX } };
    const { Mounts, created } = await prepare(DATA, {}, ["data", HEX], fields);
    assert.deepEqual([Mounts?.[1]?.Source, created], [HEX, []]);
  });

  it("mounts the slot's own volume where the image declares one, if the task keeps them", async () => {
    const { Mounts } = await prepare(DATA, {}, ["data"], { keepsAnonymousVolumes: true });
    assert.deepEqual(Mounts, [DATA, { Type: "volume", Source: "db.1_cache", Target: "/cache" }]);
  });
});

describe("a node that reports its volumes", () => {
  const COMPOSE = {
    "com.docker.compose.project": "shop",
    "com.docker.compose.service": "db",
    "com.docker.compose.container-number": "1",
    "com.docker.compose.oneoff": "False",
  };
  const TASK = { "com.docker.swarm.task.id": "t1", "com.docker.swarm.node.id": "n1" };
  const container = (Labels: JsonObject, fields: JsonObject = {}, RW = true): JsonObject => ({
    Names: ["/legacy"],
    State: "running",
    Labels,
    Mounts: [{ Type: "volume", Name: HEX, Destination: "/img", RW }],
    ...fields,
  });

  it("remembers the owner of an anonymous volume after docker compose down", () => {
    const tracker = new AnonymousVolumeTracker();
    tracker.update([container(COMPOSE)], new Set([HEX]), []);
    tracker.update([], new Set([HEX]), []);
    const origin = { owner: "project shop", service: "shop_db", slot: 1, target: "/img" };
    assert.deepEqual(tracker.getOrigin(HEX), origin);
    tracker.update([], new Set(), []);
    assert.equal(tracker.getOrigin(HEX), undefined);
  });

  it("keeps the anonymous volume of a Compose task, but not of a Swarm task, a job or run --rm", () => {
    const track = (serviceLabels: TaskRow["serviceLabels"], jobIteration?: number): boolean => {
      const tracker = new AnonymousVolumeTracker();
      const task = { ...supervisedTask({}), id: "t1", slot: 1, serviceLabels, jobIteration };
      tracker.update([container({ ...COMPOSE, ...TASK })], new Set([HEX]), [task]);
      tracker.update([], new Set([HEX]), []);
      return tracker.isKnown(HEX);
    };
    assert.deepEqual([track({ "com.docker.stack.service": "db" }), track({})], [true, false]);
    assert.equal(track({ "com.docker.stack.service": "db", [ONE_OFF_LABEL]: "remove" }), false);
    assert.equal(track({ "com.docker.stack.service": "db", [ONE_OFF_LABEL]: "keep" }, 0), true);
    assert.equal(track({ "com.docker.stack.service": "db" }, 1), false);
  });

  it("names only running containers of others that can write to a volume", () => {
    const list = (...containers: readonly JsonObject[]) =>
      listForeignWriters(containers, new Set([HEX]), "n1");
    assert.deepEqual(list(container({})), [{ localName: HEX, container: "legacy" }]);
    const others = [container(TASK), container({}, { State: "exited" }), container({}, {}, false)];
    assert.deepEqual(list(...others), []);
  });
});
