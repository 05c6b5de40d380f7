import assert from "node:assert/strict";
import { after, afterEach, before, describe, it } from "node:test";
import { getNestedField } from "../../../../../src/lib/util/objects.ts";
import {
  toArrayOrEmpty,
  toObjectOrEmpty,
} from "../../../../../src/model/kubernetes/schema/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { MAX_RUNNING_REVIEWS } from "../../../../../src/workloads/orchestrator/kubernetes/webhooks/limits.ts";
import {
  APPS,
  buildDeployment,
  buildPodSpec,
  CORE,
  TestApi,
} from "../../../../support/kubernetes-api.ts";
import { until } from "../../../../support/until.ts";
import {
  ADMISSION,
  allowWithPatch,
  buildWebhook,
  DEFINITIONS,
  WebhookServer,
} from "../../../../support/webhooks.ts";
import { TestCluster } from "../../../server/cluster.ts";

const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations`;
const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations`;
const OPEN_SCHEMA = {
  openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
};

let cluster: TestCluster;
let api: TestApi;
let hooks: WebhookServer;
before(async () => {
  cluster = await TestCluster.start(1, undefined, { orchestrator: createOrchestrator });
  api = await TestApi.start(cluster.leader);
  hooks = await WebhookServer.start();
});
after(async () => {
  hooks[Symbol.dispose]();
  await api[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

/** Defines a kind with the versions v1 and v2 in the group example.com, and returns its plural. */
async function define(kind: string, spec: object = {}): Promise<string> {
  const plural = `${kind.toLowerCase()}s`;
  const versions = ["v1", "v2"].map((name) => ({
    name,
    served: true,
    storage: name === "v1",
    schema: OPEN_SCHEMA,
  }));
  await api.create(DEFINITIONS, {
    metadata: { name: `${plural}.example.com` },
    spec: { group: "example.com", scope: "Namespaced", names: { plural, kind }, versions, ...spec },
  });
  return plural;
}

const getPath = (plural: string, version = "v1", namespace = "default"): string =>
  `/apis/example.com/${version}/namespaces/${namespace}/${plural}`;
const waitUntilGone = (path: string) =>
  until(`${path} is gone`, async () => (await api.send("GET", path)).status === 404);
const waitForText = (path: string, text: string) =>
  until(`${path} shows ${text}`, async () =>
    JSON.stringify((await api.send("GET", path)).body).includes(text),
  );
const listItems = async (path: string) => toArrayOrEmpty((await api.send("GET", path)).at("items"));

/** Creates an object that belongs to `owner`. */
async function createOwned(path: string, name: string, owner?: unknown): Promise<unknown> {
  const { apiVersion, kind, metadata } = toObjectOrEmpty(owner);
  const { name: ownerName, uid } = toObjectOrEmpty(metadata);
  const ownerReferences = owner ? [{ apiVersion, kind, name: ownerName, uid }] : [];
  return (await api.create(path, { metadata: { name, ownerReferences } })).body;
}

describe("custom resources", () => {
  it("appear in OpenAPI v2 without the keywords that it lacks", async () => {
    const properties = { not: { type: "string" }, note: { type: "string", nullable: true } };
    const spec = { type: "object", properties, anyOf: [{ required: ["not"] }] };
    const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
    await define("Leaflet", { versions: [{ name: "v1", served: true, storage: true, schema }] });
    const definitions = toObjectOrEmpty((await api.send("GET", "/openapi/v2")).at("definitions"));
    assert.deepEqual(getNestedField(definitions["com.example.v1.Leaflet"], "properties.spec"), {
      type: "object",
      properties: { not: { type: "string" }, note: {} },
    });
    for (const [, name = ""] of JSON.stringify(definitions).matchAll(/"\$ref":"([^"]+)"/g))
      assert.ok(name.replace("#/definitions/", "") in definitions, name);
  });

  it("may have the kind of a built-in resource, and are watched in any version", async () => {
    await define("Service");
    const next = await api.watchEvents(getPath("services", "v2"), "");
    await api.create(getPath("services"), { metadata: { name: "a" }, spec: { ports: "none" } });
    const { object } = await next();
    assert.deepEqual(
      ["apiVersion", "kind", "spec.ports"].map((path) => getNestedField(object, path)),
      ["example.com/v2", "Service", "none"],
    );
    assert.equal((await api.send("GET", `${CORE}/services/a`)).status, 404);
    assert.equal((await api.send("GET", "/apis/example.com")).at("preferredVersion.version"), "v2");
  });

  it("are served only once no other definition holds their names", async () => {
    await define("First", { names: { plural: "firsts", kind: "First", shortNames: ["x"] } });
    await define("Second", { names: { plural: "seconds", kind: "Second", shortNames: ["x"] } });
    assert.equal((await api.send("GET", getPath("seconds"))).status, 404);
    await api.send("DELETE", `${DEFINITIONS}/firsts.example.com`);
    await until(
      "it is served",
      async () => (await api.send("GET", getPath("seconds"))).status === 200,
    );
  });

  it("are collected through built-in and cluster-scoped owners when their definition is deleted", async () => {
    await define("Region", { scope: "Cluster" });
    await define("Leaf");
    const region = await createOwned("/apis/example.com/v1/regions", "root");
    const middle = await createOwned(`${CORE}/configmaps`, "middle", region);
    await createOwned(getPath("leafs"), "leaf", middle);
    await createOwned(getPath("leafs"), "kept");
    await api.send("DELETE", `${DEFINITIONS}/regions.example.com`);
    await waitUntilGone(`${getPath("leafs")}/leaf`);
    await waitUntilGone(`${DEFINITIONS}/regions.example.com`);
    assert.equal((await listItems(getPath("leafs"))).length, 1);
  });

  it("complete a foreground deletion when a dependent has another owner", async () => {
    const path = getPath(await define("Parent"));
    const ownerReferences: object[] = [];
    for (const name of ["deleted", "kept"]) {
      const uid = getNestedField(await createOwned(path, name), "metadata.uid");
      const owner = { apiVersion: "example.com/v1", kind: "Parent", name, uid };
      ownerReferences.push({ ...owner, blockOwnerDeletion: true });
    }
    await api.create(`${CORE}/configmaps`, { metadata: { name: "shared", ownerReferences } });
    await api.send("DELETE", `${path}/deleted`, { propagationPolicy: "Foreground" });
    await waitUntilGone(`${path}/deleted`);
    const shared = await api.send("GET", `${CORE}/configmaps/shared`);
    assert.deepEqual(shared.at("metadata.ownerReferences"), ownerReferences.slice(1));
  });

  it("hold back their namespace and definition until their finalizers are removed", async () => {
    const path = getPath(await define("Lock"), "v1", "locked");
    const holders = ["/api/v1/namespaces/locked", `${DEFINITIONS}/locks.example.com`];
    await api.create("/api/v1/namespaces", { metadata: { name: "locked" } });
    await api.create(path, { metadata: { name: "a", finalizers: ["example.com/hold"] } });
    for (const holder of holders) await api.send("DELETE", holder);
    await until("the object is terminating", async () =>
      Boolean((await api.send("GET", `${path}/a`)).at("metadata.deletionTimestamp")),
    );
    assert.equal(
      (await api.send("POST", getPath("locks"), { metadata: { name: "b" } })).status,
      405,
    );
    for (const holder of holders) assert.equal((await api.send("GET", holder)).status, 200);
    await api.patch(`${path}/a`, { metadata: { finalizers: null } });
    for (const holder of holders) await waitUntilGone(holder);
  });

  it("are converted by their webhook, whose failure affects only the other versions", async () => {
    let isBroken = false;
    const clientConfig = hooks.serve((at) => ({
      result: isBroken ? { status: "Failure", message: "broken" } : { status: "Success" },
      convertedObjects: toArrayOrEmpty(at("objects"))
        .map(toObjectOrEmpty)
        .map(({ cm, mm, ...rest }) => ({
          ...rest,
          apiVersion: at("desiredAPIVersion"),
          ...(cm === undefined ? { cm: Number(mm) / 10 } : { mm: Number(cm) * 10 }),
        })),
    }));
    const webhook = { clientConfig, conversionReviewVersions: ["v1"] };
    await define("Rod", { conversion: { strategy: "Webhook", webhook } });
    await api.create(getPath("rods", "v2"), { metadata: { name: "a" }, mm: 20 });
    assert.equal(
      (await api.patch(`${getPath("rods", "v2")}/a`, { mm: 30 })).at("metadata.generation"),
      2,
    );
    assert.equal(getNestedField((await listItems(getPath("rods", "v2")))[0], "mm"), 30);
    isBroken = true;
    for (const suffix of ["/a", ""])
      assert.match(
        String((await api.send("GET", getPath("rods", "v2") + suffix)).at("message")),
        /conversion webhook .* broken/,
      );
    assert.equal((await api.send("GET", `${getPath("rods")}/a`)).at("cm"), 3);
  });
});

describe("admission webhooks [slow]", () => {
  const configure = (path: string, ...webhooks: readonly object[]) =>
    api.create(path, { metadata: { name: "test" }, webhooks });
  const createMap = (name: string, labels: object = {}, query = "") =>
    api.send("POST", `${CORE}/configmaps${query}`, { metadata: { name, labels }, data: { n: "" } });
  afterEach(async () => {
    for (const path of [MUTATING, VALIDATING]) await api.send("DELETE", path);
  });

  it("mutate in order, are reinvoked if needed, and validate the result", async () => {
    const append = (text: string) =>
      hooks.serve((at) =>
        allowWithPatch({ op: "add", path: "/data/n", value: at("object.data.n") + text }),
      );
    await configure(
      MUTATING,
      buildWebhook(append("a"), ["configmaps"], {
        name: "a.example.com",
        reinvocationPolicy: "IfNeeded",
      }),
      buildWebhook(append("b"), ["configmaps"]),
    );
    const judge = hooks.serve((at) => ({
      allowed: at("dryRun"),
      status: { code: 403, message: `saw ${at("object.data.n")}` },
      warnings: ["careful"],
    }));
    await configure(VALIDATING, buildWebhook(judge, ["configmaps"]));
    const dryRun = await createMap("order", {}, "?dryRun=All");
    assert.deepEqual([dryRun.at("data.n"), dryRun.warnings], ["aba", '299 - "careful"']);
    const denied = await createMap("order");
    assert.deepEqual(
      [denied.status, denied.at("message")],
      [403, 'admission webhook "hook.example.com" denied the request: saw aba'],
    );
  });

  it("see only what their rules, selectors and conditions match", async () => {
    const deny = hooks.serve(() => ({ allowed: false }));
    await configure(
      VALIDATING,
      buildWebhook(deny, ["configmaps"], {
        objectSelector: { matchLabels: { checked: "yes" } },
        namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "default" } },
        matchConditions: [{ name: "not-exempt", expression: "request.name != 'exempt'" }],
      }),
    );
    const replies = [
      await createMap("plain"),
      await createMap("exempt", { checked: "yes" }),
      await createMap("checked", { checked: "yes" }),
    ];
    assert.deepEqual(
      replies.map(({ status }) => status),
      [201, 201, 400],
    );
    assert.equal((await api.send("DELETE", `${CORE}/configmaps/exempt`)).status, 200);
  });

  it("follow their failure policy, and can be removed even if they match everything", async () => {
    await createMap("guarded");
    const rules = [{ operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"] }];
    const { url } = hooks.serve(() => ({ allowed: true }));
    await configure(VALIDATING, buildWebhook({ url }, [], { rules }));
    const untrusted = await api.send("DELETE", `${CORE}/configmaps/guarded`);
    assert.match(String(untrusted.at("message")), /failed calling webhook .*certificate/);
    assert.equal((await api.send("DELETE", `${VALIDATING}/test`)).status, 200);
    const silent = hooks.serve(() => undefined);
    await configure(
      VALIDATING,
      buildWebhook(silent, ["configmaps"], { failurePolicy: "Ignore", timeoutSeconds: 1 }),
    );
    assert.equal((await createMap("ignored")).status, 201);
  });

  it("protect an object from the deletion of its owner and of its namespace", async () => {
    const namespace = "/api/v1/namespaces/guarded";
    const maps = `${namespace}/configmaps`;
    const vaults = getPath(await define("Vault"), "v1", "guarded");
    await api.create("/api/v1/namespaces", { metadata: { name: "guarded" } });
    await createOwned(vaults, "precious", await createOwned(maps, "owner"));
    await api.create(maps, { metadata: { name: "precious" } });
    await api.create(maps, { metadata: { name: "held", finalizers: ["example.com/hold"] } });
    for (let at = 0; at < 2 * MAX_RUNNING_REVIEWS; at++) await createOwned(maps, `plain-${at}`);
    const guard = hooks.serve((at) => ({ allowed: at("oldObject.metadata.name") !== "precious" }));
    const rules = [
      { operations: ["DELETE"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"] },
    ];
    await configure(VALIDATING, buildWebhook(guard, [], { rules }));

    await api.send("DELETE", `${maps}/owner`);
    await waitForText(`${namespace}/events`, "FailedDelete");
    await api.send("DELETE", namespace);
    for (const text of ["configmaps: admission webhook", "vaults.example.com", "example.com/hold"])
      await waitForText(namespace, text);
    await until("the other objects are gone", async () => (await listItems(maps)).length === 2);
    for (const path of [maps, vaults])
      assert.equal((await api.send("GET", `${path}/precious`)).status, 200);

    await api.patch(`${maps}/held`, { metadata: { finalizers: null } });
    await api.send("DELETE", `${VALIDATING}/test`);
    await waitUntilGone(namespace);
  });

  const refuseDeletions = (...resources: readonly string[]) => {
    const rules = [{ operations: ["DELETE"], apiGroups: ["*"], apiVersions: ["*"], resources }];
    return configure(
      VALIDATING,
      buildWebhook(
        hooks.serve(() => ({ allowed: false })),
        [],
        { rules },
      ),
    );
  };

  it("protect the workloads, pods and Services of a deleted namespace, even if it is finalized", async () => {
    const namespace = "/api/v1/namespaces/kept";
    await api.create("/api/v1/namespaces", { metadata: { name: "kept" } });
    await api.create("/apis/apps/v1/namespaces/kept/deployments", buildDeployment("web"));
    await api.create(`${namespace}/pods`, { metadata: { name: "alone" }, spec: buildPodSpec() });
    await api.create(`${namespace}/services`, {
      metadata: { name: "web" },
      spec: { selector: { app: "web" }, ports: [{ port: 80 }] },
    });
    await api.create(`${namespace}/configmaps`, {
      metadata: { name: "held", finalizers: ["example.com/hold"] },
    });
    const listUids = async () =>
      [
        ...(await listItems(`${namespace}/pods`)),
        ...(await listItems(`${namespace}/endpoints`)),
      ].map((each) => getNestedField(each, "metadata.uid"));
    await until("the pods and endpoints exist", async () => (await listUids()).length === 3);
    const uids = await listUids();
    await refuseDeletions("deployments", "pods", "services");
    await api.send("DELETE", namespace);
    for (const plural of ["deployments", "pods", "services"])
      await waitForText(namespace, `${plural}: admission webhook`);
    await api.send("PUT", `${namespace}/finalize`, {
      metadata: { name: "kept" },
      spec: { finalizers: [] },
    });
    await waitUntilGone(`${namespace}/configmaps/held`);
    assert.deepEqual(await listUids(), uids);
    await api.send("DELETE", `${VALIDATING}/test`);
    await waitUntilGone(namespace);
  });

  it("protect a released volume, an expired Job and an old revision", async () => {
    await refuseDeletions("persistentvolumes", "jobs", "replicasets");
    const volumes = "/api/v1/persistentvolumes";
    await api.create(volumes, {
      metadata: { name: "released" },
      spec: {
        capacity: { storage: "1Gi" },
        accessModes: ["ReadWriteOnce"],
        hostPath: { path: "/srv/data" },
        persistentVolumeReclaimPolicy: "Delete",
        claimRef: { namespace: "default", name: "gone", uid: "gone" },
      },
    });
    const jobs = "/apis/batch/v1/namespaces/default/jobs";
    const template = { spec: buildPodSpec({}, { restartPolicy: "Never" }) };
    await api.create(jobs, {
      metadata: { name: "expired" },
      spec: { template, completions: 0, ttlSecondsAfterFinished: 0 },
    });
    const sets = `${APPS}/replicasets?labelSelector=app=pruned`;
    await api.create(
      `${APPS}/deployments`,
      buildDeployment("pruned", buildPodSpec(), { replicas: 0, revisionHistoryLimit: 0 }),
    );
    await waitForText(sets, "pruned-");
    await api.patch(`${APPS}/deployments/pruned`, {
      spec: { template: { spec: buildPodSpec({ image: "busybox:2" }) } },
    });
    await waitForText(`${volumes}/released`, "denied the request");
    for (const name of ["expired", "pruned-"])
      await waitForText(`${CORE}/events?fieldSelector=reason=FailedDelete`, name);
    assert.equal((await listItems(sets)).length, 2);
    await api.patch(
      `${VALIDATING}/test`,
      [
        {
          op: "replace",
          path: "/webhooks/0/clientConfig",
          value: hooks.serve(() => ({ allowed: true })),
        },
      ],
      "json-patch+json",
    );
    for (const path of [`${volumes}/released`, `${jobs}/expired`]) await waitUntilGone(path);
    await until("the old revision is gone", async () => (await listItems(sets)).length === 1);
  });

  it("inject a container into each of a workload's pods, even if they skipped its revision", async () => {
    let calls = 0;
    let isDown = true;
    const injector = hooks.serve(() => {
      if (isDown) return { allowed: true };
      calls += 1;
      return allowWithPatch({
        op: "add",
        path: "/spec/containers/-",
        value: { name: "agent", image: `agent:${calls}` },
      });
    });
    await configure(MUTATING, buildWebhook(injector, ["pods"]));
    await api.create(
      `${APPS}/deployments`,
      buildDeployment("injected", buildPodSpec(), { replicas: 2 }),
    );
    const path = `${CORE}/pods?labelSelector=app=injected`;
    await until("both pods exist", async () => (await listItems(path)).length === 2);
    isDown = false;
    await api.patch(`${APPS}/deployments/injected/scale`, { spec: { replicas: 4 } });
    await until("four pods exist", async () => (await listItems(path)).length === 4);
    const sizes = (await listItems(path)).map(
      (pod) => toArrayOrEmpty(getNestedField(pod, "spec.containers")).length,
    );
    assert.deepEqual(sizes.sort(), [1, 1, 2, 2]);
    const tasks = [...cluster.leader.state.workloads.view().tasks.entries()];
    const images = tasks.flatMap(([, { spec }]) => spec.Sidecars?.[0]?.Image ?? []);
    assert.equal(new Set(images).size, 2);
  });

  it("cannot give a workload's pods host access, and stop blocking it once they are removed", async () => {
    const escalate = hooks.serve(() =>
      allowWithPatch({ op: "add", path: "/spec/hostPID", value: true }),
    );
    await configure(MUTATING, buildWebhook(escalate, ["pods"]));
    await api.create(`${APPS}/deployments`, buildDeployment("confined"));
    await until("the refusal is reported", async () =>
      JSON.stringify(await listItems(`${CORE}/events`)).includes("a webhook added hostPID"),
    );
    const path = `${CORE}/pods?labelSelector=app=confined`;
    assert.deepEqual(await listItems(path), []);
    await api.send("DELETE", `${MUTATING}/test`);
    await until("the pod exists", async () => (await listItems(path)).length === 1);
  });

  it("leave the running revision scalable, with its own image, while they refuse a new one", async () => {
    const set = `${APPS}/replicasets/refused`;
    const pods = `${CORE}/pods?labelSelector=app=refused`;
    const { metadata, spec } = toObjectOrEmpty(
      buildDeployment("refused", buildPodSpec({ image: "old" })),
    );
    const waitForPods = (count: number) =>
      until(`${count} pods exist`, async () => (await listItems(pods)).length === count);
    await api.create(`${APPS}/replicasets`, { metadata, spec });
    await waitForPods(1);
    const deny = hooks.serve((at) => ({ allowed: at("operation") === "UPDATE" }));
    await configure(VALIDATING, buildWebhook(deny, ["pods"]));
    const edit = { spec: buildPodSpec({ image: "forbidden" }) };
    await api.patch(set, { spec: { replicas: 2, template: edit } });
    await waitForPods(2);
    const items = await listItems(pods);
    assert.doesNotMatch(JSON.stringify(items), /forbidden/);
    const pod = `${CORE}/pods/${getNestedField(items[0], "metadata.name")}`;
    const edited = await api.patch(pod, edit, "strategic-merge-patch+json");
    assert.match(edited.warnings, /keeps running its previous image/);
    await api.patch(set, { spec: { replicas: 0 } });
    await waitForPods(0);
  });

  it("run before Pod Security admission checks a pod or a template", async () => {
    const namespace = "/api/v1/namespaces/strict";
    const labels = { "pod-security.kubernetes.io/enforce": "baseline" };
    await api.create("/api/v1/namespaces", { metadata: { name: "strict", labels } });
    const confine = hooks.serve(() =>
      allowWithPatch({ op: "add", path: "/spec/hostPID", value: false }),
    );
    await configure(MUTATING, buildWebhook(confine, ["pods"]));
    for (const [name, fields, status] of [
      ["fixed", { hostPID: true }, 201],
      ["held", { hostIPC: true }, 403],
    ] as const) {
      const spec = buildPodSpec({}, fields);
      const pod = await api.send("POST", `${namespace}/pods?dryRun=All`, {
        metadata: { name },
        spec,
      });
      assert.equal(pod.status, status);
      const reply = await api.create(
        "/apis/apps/v1/namespaces/strict/deployments",
        buildDeployment(name, spec),
      );
      assert.match(reply.warnings, /would violate PodSecurity/);
    }
    await until("the refusal is reported", async () =>
      JSON.stringify(await listItems(`${namespace}/events`)).includes("hostIPC must not be true"),
    );
    const countPods = async () => (await listItems(`${namespace}/pods`)).length;
    await until("the fixed pod exists", async () => (await countPods()) === 1);
    await api.patch(namespace, { metadata: { labels: null } });
    await until("both pods exist", async () => (await countPods()) === 2);
  });
});

describe("the audit log", () => {
  it("names the caller and object of writes and denied reads, but omits other reads", async () => {
    api.auditRecords.length = 0;
    const path = `${CORE}/secrets`;
    await api.create(path, { metadata: { name: "audited" } });
    await api.send("GET", path);
    await api.send("GET", path, undefined, { "impersonate-user": "eve" });
    await api.send("GET", path, undefined, { authorization: "Bearer wrong" });
    assert.deepEqual(
      api.auditRecords.map((each) => [
        each.status,
        each.user,
        each.object ?? each.impersonatedUser,
      ]),
      [
        [201, "kvorum:admin", "audited"],
        [403, "kvorum:admin", "eve"],
        [401, undefined, undefined],
      ],
    );
  });
});

describe("the controllers of charts", () => {
  it("can discover, list and watch APIService, but not write it", async () => {
    const path = "/apis/apiregistration.k8s.io/v1";
    assert.match(JSON.stringify((await api.send("GET", path)).body), /"get","list","watch"/);
    const list = await api.send("GET", `${path}/apiservices`);
    assert.deepEqual([list.at("kind"), list.at("items")], ["APIServiceList", []]);
    const initial = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan";
    const next = await api.watch(`${path}/apiservices`, `${initial}&allowWatchBookmarks=true`);
    assert.equal(await next(), "BOOKMARK");
    const write = await api.send("POST", `${path}/apiservices`, { metadata: { name: "v1.a.io" } });
    assert.match(String(write.at("message")), /does not support APIService/);
  });

  it("find their default class in a new Ingress", async () => {
    const path = "/apis/networking.k8s.io/v1";
    const annotations = { "ingressclass.kubernetes.io/is-default-class": "true" };
    await api.create(`${path}/ingressclasses`, {
      metadata: { name: "nginx", annotations },
      spec: { controller: "k8s.io/ingress-nginx" },
    });
    const ingress = await api.create(`${path}/namespaces/default/ingresses`, {
      metadata: { name: "web" },
      spec: { defaultBackend: { service: { name: "web", port: { number: 80 } } } },
    });
    assert.equal(ingress.at("spec.ingressClassName"), "nginx");
  });

  it("provision a storage class only if it names a provisioner in the cluster", async () => {
    const metadata = { name: "files", annotations: { "meta.helm.sh/release-name": "files" } };
    const isExternal = async (provisioner: string): Promise<boolean> => {
      const path = "/apis/storage.k8s.io/v1/storageclasses?dryRun=All";
      const created = await api.create(path, { metadata, provisioner });
      return (
        "kvorum.io/external-provisioner" in toObjectOrEmpty(created.at("metadata.annotations"))
      );
    };
    assert.equal(await isExternal("cluster.local/files"), true);
    assert.equal(await isExternal("ebs.csi.aws.com"), false);
  });
});

it("lists the tolerations of a workload's pod, and removes it at once if its deletion is forced [slow]", async () => {
  await api.create(`${APPS}/deployments`, buildDeployment("forced"));
  const pod = await until(
    "the pod exists",
    async () => (await listItems(`${CORE}/pods?labelSelector=app=forced`))[0],
  );
  assert.equal(toArrayOrEmpty(getNestedField(pod, "spec.tolerations")).length, 2);
  const path = `${CORE}/pods/${getNestedField(pod, "metadata.name")}`;
  assert.equal((await api.patch(path, { spec: { activeDeadlineSeconds: 600 } })).status, 200);
  assert.equal((await api.send("DELETE", path, { gracePeriodSeconds: 0 })).at("kind"), "Pod");
  assert.equal((await api.send("GET", path)).status, 404);
});
