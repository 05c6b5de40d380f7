import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  NodeRow,
  ServiceRow,
  TaskRow,
  VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { ENGINE_VOLUME_LABELS } from "../../../../../src/model/workload/index.ts";
import { NodeLoadTracker } from "../../../../../src/workloads/orchestrator/plan/placement/node-loads.ts";
import { resolveSlot } from "../../../../../src/workloads/orchestrator/plan/volumes/resolver/resolve.ts";
import { VolumeRegistry } from "../../../../../src/workloads/orchestrator/plan/volumes/volume-objects.ts";
import { PLACED } from "../../../server/state/swarm-fixture.ts";

/** The state of a cluster in which a task of the service `db` needs a node. */
interface Scenario {
  /** The nodes `a` and `b` are ready and empty, unless they are overridden here. */
  readonly nodes?: Readonly<Record<string, object>>;
  readonly rows?: readonly object[];
  /** Names of volumes, or host directories. The default is the volume `data`. */
  readonly mounts?: readonly string[];
  /** Names of declared volumes. */
  readonly claims?: readonly string[];
  /** The nodes in the service's bindings, by slot. An empty name means that it was released. */
  readonly bindings?: Readonly<Record<number, string>>;
  readonly isCompose?: boolean;
  readonly replicas?: number;
  readonly constrainedTo?: string;
  readonly earlierTask?: object;
  readonly task?: Partial<TaskRow>;
}

const place = (name: string, index = 5) => ({ nodeId: name, agentId: name, hostname: name, index });
const reports = (...volumes: object[]) => ({
  inventory: { volumes: volumes.map((one) => ({ localName: "data", ...one })) },
});
const reportsPaths = (paths: object) => ({ inventory: { volumes: [], paths } });
const record = (node: string, fields = {}, LocalName = "data") => ({
  spec: { Name: `${LocalName}@${node}`, LocalName, Labels: {} },
  service: "db",
  data: "required",
  binding: place(node),
  ...fields,
});
const declared = (fields = {}) => ({ spec: { Name: "claim", Labels: {} }, ...fields });
const ranOn = (nodeId: string, createIndex: number, state = "failed") => ({
  nodeId,
  createIndex,
  desiredState: "shutdown",
  status: { ...PLACED.status, state },
});

const HAS_DATA = reports({});
const SILENT = { inventory: undefined };
const DOWN = { status: { state: "down" } };
const LISTED = { slots: ["db.1"] };
const TWO_VOLUMES = { mounts: ["data", "logs"] };

function createCluster({ nodes, rows = [] }: Scenario) {
  const [volumes, nodeLoads] = [new VolumeRegistry(), new NodeLoadTracker()];
  for (const [id, fields] of Object.entries({ a: {}, b: {}, ...nodes })) {
    const node = {
      id,
      agentId: id,
      spec: { Labels: {}, Availability: "active" },
      description: { Hostname: id, ReportsVolumes: true, Resources: {} },
      status: { state: "ready" },
      ...reports(),
      ...fields,
    } as unknown as NodeRow;
    nodeLoads.putNode(node);
    volumes.inventories.put(id, node);
  }
  for (const [at, row] of rows.entries())
    volumes.put(`v${at}`, { id: `v${at}`, ...row } as VolumeRow);
  return { volumes, nodeLoads };
}

/** Returns the ID of the slot's node, `new`, or the explanation of why the slot waits. */
function resolve(scenario: Scenario): string {
  const { mounts = ["data"], claims = [], bindings = {}, constrainedTo, earlierTask } = scenario;
  const Mounts = mounts.map((Source, at) => ({
    Type: Source.startsWith("/") ? "bind" : "volume",
    Source,
    Target: `/mount${at}`,
  }));
  const spec = {
    ContainerSpec: { Image: "db", Mounts },
    Volumes: claims.map((Name) => ({ Name, Persistent: { Name } })),
    Placement: { Constraints: constrainedTo ? [`node.id==${constrainedTo}`] : [] },
  };
  const service = {
    id: PLACED.serviceId,
    spec: {
      Name: "db",
      Labels: {},
      Mode: { Replicated: { Replicas: scenario.replicas ?? 1 } },
      TaskTemplate: spec,
      ...(scenario.isCompose && { Owner: { FrontEnd: "compose" } }),
    },
    volumeBindings: Object.fromEntries(
      Object.entries(bindings).map(([slot, node]) => [slot, place(node)]),
    ),
  } as unknown as ServiceRow;
  const task = { ...PLACED, spec, ...scenario.task } as unknown as TaskRow;
  const slot = earlierTask ? [{ ...task, ...earlierTask }] : [];
  const result = resolveSlot({ ...createCluster(scenario), service, slot, now: 0 }, task);
  if (result.kind === "in-doubt") return JSON.stringify(result);
  return result.kind === "bound" ? result.node.nodeId : "new";
}

/** Declares a test that expects a node, `new`, or a pattern for the reason to wait. */
function check(title: string, expected: string | RegExp, scenario: Scenario): void {
  it(title, () => {
    if (typeof expected === "string") assert.equal(resolve(scenario), expected);
    else assert.match(resolve(scenario), expected);
  });
}

describe("a slot that has never had a node", () => {
  const copies = { a: HAS_DATA, b: HAS_DATA };
  const labelled = (slot: number) => reports({ service: "db", slot });

  check("ignores an empty volume", "new", { nodes: { a: reports({ isEmpty: true }) } });
  check("ignores a volume that is being deleted", "new", {
    nodes: { a: HAS_DATA },
    rows: [record("a", { removing: true })],
  });
  check("ignores a released volume that is gone", "new", {
    rows: [record("a", { data: "removable" })],
  });
  check("ignores a stale copy", "b", {
    nodes: copies,
    rows: [record("b", { staleCopies: [place("a")] })],
  });
  check("goes to required data, even if that is missing", "b", { rows: [record("b")] });
  check("waits for a node that has not reported", /awaits-inventory/, {
    nodes: { a: HAS_DATA, b: SILENT },
  });
  check("waits for a node that is down if no other has data", /awaits-inventory/, {
    nodes: { b: { ...SILENT, ...DOWN } },
  });
  check("does not wait for a node that is down if another has data", "a", {
    nodes: { a: HAS_DATA, b: { ...SILENT, ...DOWN } },
  });
  check("waits for a choice between two copies", /volume-ambiguous/, { nodes: copies });
  check("waits for a choice between a released copy and a required one", /volume-ambiguous/, {
    nodes: copies,
    rows: [record("a", { data: "removable" }), record("b")],
  });
  check("prefers a recorded copy", "b", { nodes: copies, rows: [record("b")] });
  check("prefers the copy that meets its constraints", "b", { nodes: copies, constrainedTo: "b" });
  check("prefers a ready node if each copy gets a replica", "b", {
    nodes: { ...copies, a: { ...HAS_DATA, ...DOWN } },
    replicas: 2,
  });
  check("waits for a choice if there are more copies than unbound slots", /volume-ambiguous/, {
    nodes: copies,
    replicas: 2,
    bindings: { 2: "c" },
  });
  check("does not give the copies of a moved volume to two replicas", /volume-last-moved/, {
    nodes: { a: reports({ generation: 1 }), b: HAS_DATA },
    replicas: 2,
  });
  check("waits if its constraints select the outdated copy", /data-outdated/, {
    nodes: { a: reports({ generation: 1 }), b: labelled(1) },
    constrainedTo: "b",
  });
  check("prefers the copy with its own label", "b", { nodes: { a: HAS_DATA, b: labelled(1) } });
  check("leaves a copy with another slot's label", "new", {
    nodes: { a: labelled(2) },
    replicas: 2,
  });
  check("takes the copy of a slot that no longer exists", "a", { nodes: { a: labelled(2) } });
  check("leaves the copy of another bound slot", "new", {
    nodes: { a: HAS_DATA },
    bindings: { 2: "a" },
  });
  check("shares the copy of another slot in a Compose project", "a", {
    nodes: { a: HAS_DATA },
    bindings: { 2: "a" },
    isCompose: true,
  });
  check("leaves another service's volume outside its constraints", "new", {
    rows: [record("a", { service: "other" })],
    constrainedTo: "b",
  });
  for (const [kind, scenario] of Object.entries({
    "its service's volume": { rows: [record("a")] },
    "an unrecorded volume": {},
    "a released volume": { rows: [record("a", { service: "other", data: "removable" })] },
    "a volume that its project shares": {
      rows: [record("a", { service: "other" })],
      isCompose: true,
    },
  }))
    check(`stays with ${kind} outside its constraints`, "a", {
      ...scenario,
      nodes: { a: HAS_DATA },
      constrainedTo: "b",
    });
  check("waits if its volumes are on different nodes", /data-split/, {
    ...TWO_VOLUMES,
    nodes: { a: HAS_DATA, b: reports({ localName: "logs" }) },
  });
  check("goes to the node that has all its volumes", "b", {
    ...TWO_VOLUMES,
    nodes: { a: HAS_DATA, b: reports({}, { localName: "logs" }) },
  });

  const directories = {
    isCompose: true,
    nodes: { a: reportsPaths({ "/srv/db": "empty" }), b: reportsPaths({ "/srv/db": "data" }) },
  };
  check("goes to the files of its bind mount", "b", { ...directories, mounts: ["/srv/db"] });
  check("waits until the nodes have inspected all its bind mounts", /awaits-inventory/, {
    ...directories,
    mounts: ["/srv/db", "/srv/logs"],
  });
});

describe("a slot that no volume row lists", () => {
  const bindings = { 1: "a" };

  check("stays on its node if no other has the data", "a", { bindings });
  check("stays on its node if the other copy has a row", "a", { bindings, rows: [record("b")] });
  check("leaves an empty node for an unrecorded copy", "b", { bindings, nodes: { b: HAS_DATA } });
  for (const [condition, a] of Object.entries({
    "has one of its volumes": HAS_DATA,
    "has not reported": SILENT,
    "has a partial inventory": { inventory: { volumes: [], isPartial: true } },
  }))
    check(`stays on a node that ${condition}`, "a", {
      ...TWO_VOLUMES,
      bindings,
      nodes: { a, b: HAS_DATA },
    });
  check("stays with a task that may have started since the last report", "a", {
    nodes: { b: HAS_DATA },
    earlierTask: ranOn("a", 6, "assigned"),
  });
  check("stays with its bind mount", "a", {
    bindings,
    isCompose: true,
    mounts: ["data", "/srv/db"],
    nodes: { b: HAS_DATA },
  });
  check("follows a moved volume", "b", {
    bindings,
    rows: [record("b", { staleCopies: [place("a")] })],
  });
  check("follows a task that ran after it was bound", "b", {
    bindings,
    nodes: { a: HAS_DATA },
    earlierTask: ranOn("b", 6),
  });
  check("ignores a task that ran before it was bound", "a", {
    bindings,
    earlierTask: ranOn("b", 5),
  });
  check("ignores a task that never started", "new", { earlierTask: ranOn("b", 6, "rejected") });
  check("starts empty after a release", "new", {
    bindings: { 1: "" },
    nodes: { a: HAS_DATA },
    earlierTask: ranOn("a", 5, "assigned"),
  });
  check("stays with a task that may have started since a release", "b", {
    bindings: { 1: "" },
    earlierTask: ranOn("b", 6, "assigned"),
  });
  check("waits for the report of its last task's anonymous volumes", /awaits-volume-report/, {
    isCompose: true,
    nodes: { a: SILENT },
    earlierTask: ranOn("a", 6),
  });
});

describe("a slot whose node was removed", () => {
  const bindings = { 1: "old" };
  const namesake = { description: { Hostname: "old", ReportsVolumes: true, Resources: {} } };
  const heir = { ...namesake, ...HAS_DATA };

  check("passes to a node with the same hostname and its data", "b", {
    ...TWO_VOLUMES,
    bindings,
    nodes: { a: HAS_DATA, b: heir },
  });
  check("does not pass to an empty node with the same hostname", "old", {
    bindings,
    nodes: { b: namesake },
  });
  check("waits until all nodes have reported", /awaits-inventory/, {
    bindings,
    nodes: { a: SILENT, b: heir },
  });
  check("waits if another node has a later copy", /data-moved/, {
    bindings,
    nodes: { a: reports({ generation: 1 }), b: heir },
  });

  const global = { rows: [record("old")], nodes: { b: namesake } };
  check("holds back a global task on an empty node with the same hostname", /data-earlier-node/, {
    ...global,
    task: { slot: 0, nodeId: "b" },
  });
  check("does not hold back a global task on another node", "a", {
    ...global,
    task: { slot: 0, nodeId: "a" },
  });
});

describe("a slot with volume rows", () => {
  const rivals = [record("a", LISTED), record("b", { ...LISTED, binding: place("b", 9) })];
  const moved = record("b", { ...LISTED, generation: 1, staleCopies: [place("a")] });
  const leaveLogs = (fields: object) => ({
    ...TWO_VOLUMES,
    rows: [moved, record("a", fields, "logs")],
  });

  check("uses the row that was bound last", "b", { rows: rivals });
  check("prefers the row on the node of its binding", "a", { rows: rivals, bindings: { 1: "a" } });
  check("waits for a volume that it has left behind", /volumes-split/, leaveLogs(LISTED));
  check("waits for a volume of its service that lists no slot", /volumes-split/, leaveLogs({}));
  check("does not wait for the volume of another slot", "b", leaveLogs({ slots: ["db.2"] }));
  check("does not wait for a volume that is being deleted", "b", leaveLogs({ removing: true }));

  const shared = { ...leaveLogs({ service: "other" }), isCompose: true };
  check("waits for a shared volume on its lost node", /volumes-split/, {
    ...shared,
    nodes: { a: DOWN },
  });
  check("does not wait for another service's volume on a ready node", "b", shared);
});

describe("a slot with a declared volume", () => {
  const claim = { mounts: [], claims: ["claim"], rows: [declared()] };
  const copy = reports({ name: "claim" });

  check("waits for the volume to exist", /volume-absent/, { ...claim, rows: [] });
  check("goes to the volume's node", "a", {
    ...claim,
    rows: [declared({ binding: place("a") })],
    nodes: { b: copy },
  });
  check("waits if its own volume is on another node", /volumes-split/, {
    claims: ["claim"],
    rows: [declared({ binding: place("a") }), record("b", LISTED)],
  });
  check("adopts the copy that has data", "b", {
    ...claim,
    nodes: { a: reports({ name: "claim", isEmpty: true }), b: copy },
  });
  check("waits for a choice between two copies, even with two replicas", /volume-ambiguous/, {
    ...claim,
    nodes: { a: copy, b: copy },
    replicas: 2,
  });
  for (const [kind, row] of Object.entries({
    "a stale copy": record("b", { staleCopies: [place("a")] }),
    "a volume that is being deleted": record("a", { removing: true }),
    "another declared volume": record("a", { service: undefined }),
  }))
    check(`does not adopt ${kind}`, "new", {
      ...claim,
      nodes: { a: copy },
      rows: [declared(), row],
    });
  check("returns to the latest data that it had before a restore", "b", {
    ...claim,
    rows: [
      declared(),
      record("a", { previousClaim: "claim" }),
      record("b", { previousClaim: "claim", binding: place("b", 9) }),
    ],
  });

  check(
    "advises adopting the data before moving it to the node of a global task",
    /own-volumes-on-node.*kvorum volume adopt --node a claim && kvorum volume move claim b/,
    { ...claim, nodes: { a: copy }, task: { nodeId: "b" } },
  );

  const ofOtherTenant = {
    spec: {
      Name: "old",
      LocalName: "data",
      Labels: { [ENGINE_VOLUME_LABELS.namespaceUid]: "other" },
    },
    previousClaim: "claim",
  };
  check(
    "waits if the data is from an earlier namespace of the same name",
    /data-earlier-namespace/,
    { ...claim, nodes: { a: reports({ name: "claim", namespaceUid: "other" }) } },
  );
  check("waits if a restore has kept the record of such a namespace", /data-earlier-namespace/, {
    ...claim,
    rows: [declared(), record("a", ofOtherTenant)],
  });
  check("does not return to data that is being deleted", "new", {
    ...claim,
    rows: [declared(), record("a", { previousClaim: "claim", removing: true })],
  });
  check("adopts the copy beside its own volume", "b", {
    claims: ["claim"],
    nodes: { a: copy, b: copy },
    rows: [declared(), record("b", LISTED)],
  });

  const Driver = { Options: { o: "bind", device: "/srv/db" } };
  const spec = { Name: "claim", LocalName: "data", Labels: {}, Owner: { FrontEnd: "compose" } };
  const directory = { ...claim, isCompose: true, rows: [{ spec: { ...spec, Driver } }] };
  check("finds a project's volume by its name in the engine", "b", {
    ...claim,
    rows: [{ spec }],
    nodes: { b: HAS_DATA },
  });
  check(
    "waits until the nodes have inspected the volume's directory",
    /awaits-inventory/,
    directory,
  );
  check("goes to the files in the volume's directory", "b", {
    ...directory,
    nodes: { a: reportsPaths({ "/srv/db": "empty" }), b: reportsPaths({ "/srv/db": "data" }) },
  });
});
