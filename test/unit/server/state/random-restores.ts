// Restores one random state over another. The rows share few IDs and names, so that they conflict.
import { WORKLOAD_TABLES } from "../../../../src/model/workload/index.ts";
import { type Command, encodeCommand, StateStore } from "../../../../src/server/state/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { PLACED, pause } from "./swarm-fixture.ts";

const NODES = ["n1", "n2", "n3"];
const VOLUMES = ["v1", "v2", "v3"];
const SERVICES = ["db", "web"];

/** Returns the workload tables of both states, and of the result. */
export function restoreRandomState(seed: number, version: number) {
  const random = new SimRandom(seed);
  return restoreRows(createRows(random), createRows(random), version);
}

type Rows = Readonly<Record<string, readonly object[]>>;

/** Restores a snapshot of `savedRows` over `currentRows`, which hold rows by table. */
export function restoreRows(savedRows: Rows, currentRows: Rows, version: number) {
  const [saved, running] = [createStore(savedRows, version), createStore(currentRows, version)];
  const [backup, current] = [readTables(saved), readTables(running)];
  const bytes = Buffer.concat([...saved.snapshot().chunks()]);
  apply(running, "restore", { step: "begin", id: "r" });
  apply(running, "restore", { step: "chunk", id: "r", number: 0, bytes });
  apply(running, "restore", { step: "commit", id: "r", chunks: 1, keep: { tokenId: "" } });
  return { backup, current, restored: readTables(running) };
}

function readTables(store: StateStore) {
  return new Map(WORKLOAD_TABLES.map((table) => [table, store.workloads.list(table)]));
}

function apply(store: StateStore, type: Command["type"], body: unknown): void {
  store.apply(store.lastIndex + 1, encodeCommand({ type, body } as Command));
}

function createRows(random: SimRandom): Rows {
  const some = (ids: readonly string[]) => ids.filter(() => random.int(4) > 0);
  return {
    clusters: [createCluster(random)],
    nodes: some(NODES).map((id) => createNode(random, id)),
    volumes: some(VOLUMES).map((id) => createVolume(random, id)),
    services: some(SERVICES).map((id) => createService(random, id)),
    tasks: some(["t1", "t2", "t3", "t4"]).map((id) => createTask(random, id)),
    networks: [createNetwork(random)],
    secrets: some(["s1", "s2"]).map((id) => ({ id, spec: createSpec(random, id) })),
  };
}

function createStore(tables: Rows, version: number): StateStore {
  const changes = Object.entries(tables).flatMap(([table, rows]) =>
    rows.map((put) => ({ table, seen: 0, put })),
  );
  const store = new StateStore({ pause });
  apply(store, "version.raise", { version });
  apply(store, "swarm.write", { changes, whole: true, at: 1 });
  return store;
}

/** Returns about half of the fields. */
function pickFields(random: SimRandom, fields: object) {
  return Object.fromEntries(Object.entries(fields).filter(() => random.int(2) === 0));
}

function pickPlace(random: SimRandom) {
  const nodeId = random.pick(NODES);
  return { nodeId, agentId: nodeId, hostname: nodeId };
}

function createSpec(random: SimRandom, Name: string) {
  return { Name, Labels: { edit: `${random.int(100)}` } };
}

export function createCluster(random: SimRandom) {
  const key = `key${random.int(100)}`;
  return {
    id: random.pick(["c1", "c2"]),
    spec: { ...createSpec(random, "default"), CAConfig: { key }, EncryptionConfig: { key } },
    authority: { certificate: key, key },
    unlockKey: key,
    defaultAddressPools: [`10.${random.int(100)}.0.0/16`],
    subnetSize: 20 + random.int(8),
    ...pickFields(random, { kubernetes: { token: key }, restricted: true }),
  };
}

export function createNode(random: SimRandom, id: string) {
  const name = random.pick(VOLUMES);
  const volume = {
    localName: random.pick([...SERVICES, "other"]),
    ...pickFields(random, { id: name, name, generation: random.int(3), isEmpty: true }),
  };
  return {
    id,
    spec: { ...createSpec(random, id), Role: random.pick(["manager", "worker"]) },
    agentName: random.pick(NODES),
    agentId: id,
    inventory: { volumes: [volume] },
    status: { state: random.pick(["ready", "down"]), message: "", address: "" },
  };
}

function createVolume(random: SimRandom, id: string) {
  const pickJob = () => random.pick(["j1", "j2"]);
  const Owner = { FrontEnd: random.pick(["compose", "kubernetes"]) };
  return {
    id,
    spec: { ...createSpec(random, id), LocalName: random.pick(SERVICES), Owner },
    binding: { ...pickPlace(random), index: 1 },
    data: random.pick(["required", "removable"]),
    ...(random.int(6) === 0 && { removing: true }),
    ...pickFields(random, {
      service: random.pick(SERVICES),
      generation: random.int(3),
      staleCopies: [{ ...pickPlace(random), since: 1 }],
      hold: { id: pickJob() },
      transfer: {
        id: pickJob(),
        kind: random.pick(["move", "import"]),
        phase: random.pick(["copying", "done"]),
      },
      backup: pickFields(random, {
        job: { id: pickJob(), kind: random.pick(["backup", "restore"]) },
        series: { id: random.pick(["a", "b"]), agentId: random.pick(NODES) },
        savedAt: random.int(100),
      }),
    }),
  };
}

function createService(random: SimRandom, id: string) {
  const Mounts = [{ Type: "volume", Source: id, Target: "/data" }];
  return {
    id,
    spec: {
      ...createSpec(random, id),
      Mode: { Replicated: { Replicas: 1 } },
      TaskTemplate: { ContainerSpec: { Image: id, Mounts } },
    },
    specIndex: 1 + random.int(100),
    ...pickFields(random, { volumeBindings: { 1: { ...pickPlace(random), index: 1 } } }),
  };
}

function createTask(random: SimRandom, id: string) {
  const status = { ...PLACED.status, state: random.pick(["running", "running", "failed"]) };
  const nodeId = random.pick(["", ...NODES]);
  return { ...PLACED, id, serviceId: random.pick(SERVICES), nodeId, status };
}

function createNetwork(random: SimRandom) {
  const containers = [{ nodeId: random.pick(NODES) }];
  return { id: "net", spec: createSpec(random, "net"), ipam: { Config: [] }, containers };
}
