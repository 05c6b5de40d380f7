import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { after, before, describe, it } from "node:test";
import { getNestedField } from "../../../../../src/lib/util/objects.ts";
import { KIND_NAMES, RESOURCE_KINDS } from "../../../../../src/model/kubernetes/index.ts";
import { toArrayOrEmpty } from "../../../../../src/model/kubernetes/schema/index.ts";
import type { OrchestratorFactory } from "../../../../../src/server/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import {
  APPS,
  buildDeployment,
  buildPodSpec,
  CORE,
  type Reply,
  TestApi,
} from "../../../../support/kubernetes-api.ts";
import { READ, TestCluster, WRITE } from "../../../server/cluster.ts";

const TABLE = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io" };
const listInvalidFields = (reply: Reply): readonly unknown[] =>
  toArrayOrEmpty(reply.at("details.causes")).map((cause) => getNestedField(cause, "field"));

const commits = { pending: 0, peak: 0 };

/** Creates an orchestrator that stores objects, and runs no controller that could change them. */
const createWithoutControllers: OrchestratorFactory = (context) => ({
  ...createOrchestrator({
    ...context,
    write(changes, options) {
      commits.peak = Math.max(commits.peak, ++commits.pending);
      return context.write(changes, options).finally(() => commits.pending--);
    },
  }),
  start() {},
});

describe("Kubernetes API", () => {
  let cluster: TestCluster;
  let api: TestApi;
  before(async () => {
    cluster = await TestCluster.start(1, undefined, { orchestrator: createWithoutControllers });
    api = await TestApi.start(cluster.leader);
  });
  after(async () => {
    await api[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });
  const createService = (name: string, spec: object): Promise<Reply> =>
    api.send("POST", `${CORE}/services`, { metadata: { name }, spec });

  it("rejects a missing or wrong bearer token, even for discovery", async () => {
    for (const authorization of ["", "Bearer wrong", "Bearer anonymous"])
      assert.equal((await api.send("GET", "/version", undefined, { authorization })).status, 401);
  });

  it("refuses a review if the client accepts only a table", async () => {
    const path = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
    assert.equal((await api.send("POST", path, {}, TABLE)).status, 406);
    const accept = `${TABLE.accept},application/json`;
    assert.equal((await api.send("POST", path, {}, { accept })).status, 201);
  });

  it("commits large objects one at a time, and continues after an invalid one", async () => {
    commits.peak = 0;
    const data = { text: "x".repeat(70_000) };
    const write = async (name: string) =>
      cluster.leader.backend.call("Kubernetes.Write", {
        target: { kind: "ConfigMap", namespace: "default", name },
        object: { data: name === "invalid" ? { ...data, number: 1 } : data },
        seen: 0,
        status: false,
        dryRun: false,
        options: WRITE,
      });
    const results = await Promise.all(["invalid", "large-a", "large-b", "large-c"].map(write));
    assert.deepEqual(
      results.map(({ kind }) => kind),
      ["failed", "stored", "stored", "stored"],
    );
    assert.equal(commits.peak, 1);
  });

  it("applies default resources, and admits only as many concurrent pods as a quota allows", async () => {
    const base = "/api/v1/namespaces/limited";
    const metadata = { name: "limited" };
    await api.create("/api/v1/namespaces", { metadata });
    await api.create(`${base}/resourcequotas`, { metadata, spec: { hard: { cpu: "1200m" } } });
    const createPod = (name: string, resources = {}): Promise<Reply> =>
      api.send("POST", `${base}/pods`, {
        metadata: { name },
        spec: { containers: [{ name: "main", image: "web:1", resources }] },
      });
    assert.match(String((await createPod("a")).at("message")), /must specify cpu for: main/);
    const limits = [{ type: "Container", max: { cpu: "100m" } }];
    await api.create(`${base}/limitranges`, { metadata, spec: { limits } });
    const large = await createPod("a", { limits: { cpu: "1" } });
    assert.match(String(large.at("message")), /maximum cpu usage per Container is 100m/);
    const replies = await Promise.all(Array.from({ length: 14 }, (_, at) => createPod(`p${at}`)));
    assert.deepEqual(replies.map(({ status }) => status).sort(), [
      ...Array(12).fill(201),
      403,
      403,
    ]);
  });

  it("commits large custom objects one at a time", async () => {
    const openAPIV3Schema = { type: "object", properties: { text: { type: "string" } } };
    const names = { plural: "notes", singular: "note", kind: "Note", listKind: "NoteList" };
    const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
    const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    await api.create(path, {
      metadata: { name: "notes.example.com" },
      spec: { group: "example.com", scope: "Namespaced", names, versions },
    });
    commits.peak = 0;
    const write = async (name: string) =>
      cluster.leader.backend.call("Kubernetes.Write", {
        target: { kind: "notes.example.com", namespace: "default", name },
        object: { apiVersion: "example.com/v1", metadata: { name }, text: "x".repeat(70_000) },
        seen: 0,
        status: false,
        dryRun: false,
        options: WRITE,
      });
    for (const result of await Promise.all(["a", "b", "c"].map(write)))
      assert.equal(result.kind, "stored", JSON.stringify(result));
    assert.equal(commits.peak, 1);
  });

  it("increments the generation only when the spec changes, and skips the write when nothing changes [slow]", async () => {
    const path = `${APPS}/deployments/generation`;
    const created = await api.create(`${APPS}/deployments`, buildDeployment("generation"));
    const same = await api.send("PUT", path, buildDeployment("generation"));
    assert.deepEqual(same.body, created.body);
    await api.patch(path, { metadata: { labels: { a: "b" } }, status: { replicas: 7 } });
    await api.patch(`${path}/status`, { spec: { replicas: 9 }, status: { readyReplicas: 1 } });
    await api.patch(`${path}/scale`, { spec: { replicas: 0 } });
    const { at } = await api.send("GET", path);
    assert.deepEqual([at("metadata.generation"), at("spec.replicas")], [2, 0]);
    assert.deepEqual(at("status"), { readyReplicas: 1 });
    assert.equal((await api.send("PUT", path, created.body)).status, 409);
  });

  it("loses none of several concurrent patches", async () => {
    await api.create(`${CORE}/configmaps`, { metadata: { name: "shared" } });
    const keys = ["a", "b", "c", "__proto__", "constructor"];
    const path = `${CORE}/configmaps/shared`;
    await Promise.all(keys.map((key) => api.patch(path, `{"data":{"${key}":"1"}}`)));
    const data = (await api.send("GET", path)).at("data");
    assert.deepEqual(Object.keys(data ?? {}).sort(), keys.sort());
  });

  it("allocates distinct addresses and ports, and keeps them when an update omits them", async () => {
    const spec = { type: "NodePort", ports: [{ port: 80 }] };
    const first = await createService("first", spec);
    assert.match(String(first.at("spec.clusterIP")), /^10\.96\./);
    const replaced = await api.send("PUT", `${CORE}/services/first`, {
      metadata: { name: "first" },
      spec,
    });
    assert.deepEqual(replaced.at("spec"), first.at("spec"));
    const fixed = { ...spec, clusterIP: "10.96.0.7" };
    const racing = await Promise.all(["a", "b", "c"].map((name) => createService(name, fixed)));
    assert.deepEqual(racing.map(({ status }) => status).sort(), [201, 422, 422]);
    const clash = await createService("clash", { ...spec, ports: first.at("spec.ports") });
    assert.deepEqual(listInvalidFields(clash), ["spec.ports[0].nodePort"]);
    const internal = await api.patch(`${CORE}/services/first`, { spec: { type: "ClusterIP" } });
    assert.deepEqual(internal.at("spec.ports"), [{ port: 80, protocol: "TCP", targetPort: 80 }]);
  });

  it("reports the invalid field of a pod, and rejects security settings that cannot be enforced", async () => {
    const cases: readonly (readonly [container: object, field: string])[] = [
      [{ image: "" }, "image"],
      [{ imagePullPolicy: "never" }, "imagePullPolicy"],
      [{ livenessProbe: {} }, "livenessProbe"],
      [{ volumeMounts: [{ name: "absent", mountPath: "/a" }] }, "volumeMounts[0].name"],
      [{ resources: { requests: { cpu: 2 }, limits: { cpu: "1" } } }, "resources.requests"],
      [{ securityContext: { procMount: "Unmasked" } }, "securityContext.procMount"],
      [{ securityContext: { seLinuxOptions: { type: "a" } } }, "securityContext.seLinuxOptions"],
    ];
    for (const [container, field] of cases) {
      const pod = { metadata: { name: "invalid" }, spec: buildPodSpec(container) };
      const reply = await api.send("POST", `${CORE}/pods`, pod);
      assert.deepEqual(listInvalidFields(reply), [`spec.containers[0].${field}`]);
    }
  });

  it("marks a valid NetworkPolicy as enforced, and rejects an invalid one", async () => {
    const path = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";
    const created = await api.create(path, { metadata: { name: "deny" } });
    assert.doesNotMatch(created.warnings, /not restricted/);
    const from = [{}, { ipBlock: { cidr: "10.0.0.0/8", except: ["192.0.2.0/24"] } }];
    const spec = { ingress: [{ from, ports: [{ port: "http", endPort: 90 }] }] };
    const reply = await api.send("POST", path, { metadata: { name: "bad" }, spec });
    assert.deepEqual(
      listInvalidFields(reply).toSorted(),
      ["from[0]", "from[1].ipBlock.except[0]", "ports[0].endPort"].map(
        (field) => `spec.ingress[0].${field}`,
      ),
    );
  });

  it("warns about kinds and fields that have no effect, and about unknown fields [slow]", async () => {
    const path = "/apis/scheduling.k8s.io/v1/priorityclasses";
    const inert = await api.create(path, { metadata: { name: "q" }, value: 1, spek: {} });
    assert.match(inert.warnings, /unknown field \\"spek\\".*not preempted/);
    const spec = buildPodSpec({}, { priorityClassName: "high" });
    const deployment = await api.create(`${APPS}/deployments`, buildDeployment("warned", spec));
    assert.match(deployment.warnings, /spec\.template\.spec\.priorityClassName/);
  });

  it("accepts the lowest SELinux level with a warning, and sets a new pod's QoS class", async () => {
    const spec = buildPodSpec({}, { securityContext: { seLinuxOptions: { level: "s0" } } });
    const pod = await api.create(`${CORE}/pods`, { metadata: { name: "labeled" }, spec });
    assert.match(pod.warnings, /seLinuxOptions.*no effect/);
    assert.equal(pod.at("status.qosClass"), "BestEffort");
  });

  it("warns about a probe's host, but not about cluster DNS on the host network", async () => {
    const spec = buildPodSpec(
      { livenessProbe: { tcpSocket: { host: "127.0.0.1", port: 80 } } },
      { hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" },
    );
    const pod = await api.create(`${CORE}/pods`, { metadata: { name: "on-host" }, spec });
    assert.match(pod.warnings, /livenessProbe\.tcpSocket\.host(?!.*dnsPolicy)/);
  });

  it("includes the details field that kubectl debug needs in a 404 for an unknown subresource", async () => {
    const reply = await api.send("GET", `${CORE}/pods/any/ephemeralcontainers`);
    assert.deepEqual([reply.status, reply.at("details")], [404, {}]);
    assert.match(String(reply.at("message")), /does not support ephemeral containers/);
  });

  it("keeps an object until its finalizers are removed", async () => {
    const path = `${CORE}/configmaps/held`;
    await api.create(`${CORE}/configmaps`, { metadata: { name: "held", finalizers: ["a/b"] } });
    assert.equal((await api.send("DELETE", path, { preconditions: { uid: "x" } })).status, 409);
    const deleted = await api.send("DELETE", path, { propagationPolicy: "Foreground" });
    assert.deepEqual(deleted.at("metadata.finalizers"), ["a/b", "foregroundDeletion"]);
    await api.patch(path, { metadata: { finalizers: null } });
    assert.equal((await api.send("GET", path)).status, 404);
  });

  it("creates nothing in a missing or terminating namespace", async () => {
    const create = async (): Promise<number> =>
      (await api.send("POST", "/api/v1/namespaces/old/secrets", { metadata: { name: "a" } }))
        .status;
    assert.equal(await create(), 404);
    await api.create("/api/v1/namespaces", { metadata: { name: "old" } });
    const deleted = await api.send("DELETE", "/api/v1/namespaces/old");
    assert.equal(deleted.at("status.phase"), "Terminating");
    assert.equal(await create(), 403);
  });

  it("evicts only as many pods as their disruption budget allows", async () => {
    const budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
    const labels = { app: "db" };
    await api.create(budgets, {
      metadata: { name: "db" },
      spec: { selector: { matchLabels: labels } },
    });
    await api.patch(`${budgets}/db/status`, {
      status: { observedGeneration: 1, disruptionsAllowed: 1 },
    });
    const names = ["db-0", "db-1"];
    const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
    for (const name of names) {
      await api.create(`${CORE}/pods`, { metadata: { name, labels }, spec: buildPodSpec() });
      await api.patch(`${CORE}/pods/${name}/status`, { status });
    }
    const replies = await Promise.all(
      names.map((name) =>
        api.send("POST", `${CORE}/pods/${name}/eviction`, { metadata: { name } }),
      ),
    );
    assert.deepEqual(replies.map((reply) => reply.status).sort(), [201, 429]);
    const table = await api.send("GET", `${CORE}/pods?labelSelector=app%3Ddb`, undefined, TABLE);
    const shown = toArrayOrEmpty(table.at("rows")).map(
      (row) => toArrayOrEmpty(getNestedField(row, "cells"))[2],
    );
    assert.deepEqual(shown.sort(), ["Running", "Terminating"]);
  });

  it("stores an autoscaling/v1 autoscaler as v2", async () => {
    const path = (version: string): string =>
      `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`;
    const scaleTargetRef = { kind: "Deployment", name: "web" };
    const spec = { scaleTargetRef, maxReplicas: 3, targetCPUUtilizationPercentage: 70 };
    const created = await api.create(path("v1"), { metadata: { name: "web" }, spec });
    assert.deepEqual(created.at("spec"), { ...spec, minReplicas: 1 });
    const [metric] = toArrayOrEmpty(
      (await api.send("GET", `${path("v2")}/web`)).at("spec.metrics"),
    );
    assert.equal(getNestedField(metric, "resource.target.averageUtilization"), 70);
  });

  it("lists every kind as a table", async () => {
    for (const kind of KIND_NAMES) {
      const { group, version, plural } = RESOURCE_KINDS[kind];
      const path = `${group === "" ? "/api" : `/apis/${group}`}/${version}/${plural}`;
      assert.equal((await api.send("GET", path, undefined, TABLE)).at("kind"), "Table", kind);
    }
  });

  it("reports an object that enters or leaves a watch's selector as added or deleted", async () => {
    const path = `${CORE}/serviceaccounts`;
    const version = (await api.send("GET", path)).at("metadata.resourceVersion");
    await api.create(path, { metadata: { name: "one", labels: { tier: "a" } } });
    const next = await api.watch(
      path,
      `resourceVersion=${version}&labelSelector=tier+in+(a,b),!old`,
    );
    await api.create(path, { metadata: { name: "unselected" } });
    await api.patch(`${path}/one`, { metadata: { labels: { tier: "b" } } });
    await api.patch(`${path}/one`, { metadata: { labels: { old: "" } } });
    assert.deepEqual(
      [await next(), await next(), await next()],
      ["ADDED one", "MODIFIED one", "DELETED one"],
    );
    const initial = await api.watch(
      path,
      "sendInitialEvents=true&fieldSelector=metadata.name%3Done",
    );
    assert.deepEqual([await initial(), await initial()], ["ADDED one", "BOOKMARK"]);
  });

  it("refuses bodies and patches beyond the limits", async () => {
    const path = `${CORE}/configmaps`;
    const withData = (bytes: number): object => ({
      metadata: { name: "big" },
      data: { a: "x".repeat(bytes) },
    });
    assert.equal((await api.send("POST", path, withData(4 << 20))).status, 413);
    assert.equal((await api.send("POST", path, withData(1100 << 10))).status, 422);
    assert.equal(
      (await api.send("POST", path, `${"[".repeat(1e5)}${"]".repeat(1e5)}`)).status,
      400,
    );
    await api.create(path, withData(1000));
    const copies = Array.from({ length: 30 }, (_, at) => ({
      op: "copy",
      from: "/data",
      path: `/data/${at}`,
    }));
    assert.equal((await api.patch(`${path}/big`, copies, "json-patch+json")).status, 413);
  });
});

describe("Kubernetes watches in a cluster", () => {
  it("survive a leader change, and expire after a snapshot restore [slow]", async () => {
    await using cluster = await TestCluster.start(3, undefined, {
      orchestrator: createWithoutControllers,
    });
    const [follower] = cluster.followers;
    assert(follower !== undefined);
    await using api = await TestApi.start(follower);
    const path = `${CORE}/configmaps`;
    await api.create(path, { metadata: { name: "before" } });
    const next = await api.watch(path, "");
    assert.equal(await next(), "ADDED before");
    await cluster.stop(cluster.leader);
    await cluster.waitForVoters(3);
    const { chunks } = await follower.backend.saveSnapshot({ options: READ });
    const backup: Uint8Array[] = [];
    for await (const chunk of chunks) backup.push(chunk);
    await api.create(path, { metadata: { name: "after" } });
    assert.equal(await next(), "ADDED after");
    await follower.backend.restoreSnapshot({ options: WRITE, body: Readable.from(backup) });
    assert.equal(await next(), "ERROR 410");
    assert.equal(toArrayOrEmpty((await api.send("GET", path)).at("items")).length, 1);
  });
});
