import assert from "node:assert/strict";
import { after, afterEach, before, describe, it } from "node:test";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import {
  APPS,
  buildDeployment,
  buildPodSpec,
  CORE,
  type Reply,
  TestApi,
} from "../../../../support/kubernetes-api.ts";
import { until } from "../../../../support/until.ts";
import {
  ADMISSION,
  allowWithPatch,
  buildWebhook,
  WebhookServer,
} from "../../../../support/webhooks.ts";
import { TestCluster } from "../../../server/cluster.ts";

const POLICIES = `${ADMISSION}/validatingadmissionpolicies`;
const BINDINGS = `${ADMISSION}/validatingadmissionpolicybindings`;
const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations`;
const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations`;
const metadata = { name: "test" };

function buildRules(...resources: readonly string[]): object[] {
  const operations = ["CREATE", "UPDATE", "DELETE"];
  return [{ operations, apiGroups: ["*"], apiVersions: ["*"], resources }];
}

function assertRefused(reply: Reply, status: number, message: RegExp): void {
  assert.match(String(reply.at("message")), message);
  assert.equal(reply.status, status);
}

describe("admission [slow]", () => {
  let cluster: TestCluster;
  let api: TestApi;
  let hooks: WebhookServer;
  before(async () => {
    cluster = await TestCluster.start(1, undefined, { orchestrator: createOrchestrator });
    api = await TestApi.start(cluster.leader);
    hooks = await WebhookServer.start();
  });
  afterEach(async () => {
    for (const path of [POLICIES, BINDINGS, MUTATING, VALIDATING]) await api.send("DELETE", path);
  });
  after(async () => {
    hooks[Symbol.dispose]();
    await api[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function bind(resource: string, expression: string, policy = {}, binding = {}) {
    const matchConstraints = { resourceRules: buildRules(resource) };
    const validations = [{ expression }];
    await api.create(POLICIES, { metadata, spec: { matchConstraints, validations, ...policy } });
    const spec = { policyName: "test", validationActions: ["Deny"], ...binding };
    await api.create(BINDINGS, { metadata, spec });
  }
  const tryConfigMap = (data?: object, fields: object = {}): Promise<Reply> =>
    api.send("POST", `${CORE}/configmaps?dryRun=All`, { metadata: { name: "a", ...fields }, data });

  it("denies a request that violates a policy, with the computed message and the reason", async () => {
    const variables = [
      { name: "unused", expression: "object.absent" },
      { name: "size", expression: "int(object.data.size)" },
    ];
    const messageExpression = "'too large: ' + string(variables.size)";
    const validation = { expression: "variables.size < 5", messageExpression, reason: "Forbidden" };
    await bind("configmaps", "", { variables, validations: [validation] });
    assert.equal((await tryConfigMap({ size: "4" })).status, 201);
    assertRefused(await tryConfigMap({ size: "5" }), 403, /'test' denied request: too large: 5$/);
    await api.patch(`${BINDINGS}/test`, { spec: { validationActions: ["Warn"] } });
    const warned = await tryConfigMap({ size: "5" });
    assert.equal(warned.status, 201);
    assert.match(warned.warnings, /Validation failed for .* too large: 5/);
  });

  it("follows a policy's failurePolicy if an expression fails", async () => {
    await bind("configmaps", "object.data.size < 5");
    for (const data of [undefined, { size: "1" }])
      assertRefused(await tryConfigMap(data), 422, /resulted in error/);
    await api.patch(`${POLICIES}/test`, { spec: { failurePolicy: "Ignore" } });
    assert.equal((await tryConfigMap()).status, 201);
  });

  it("skips the requests that a policy or its binding excludes, and the policies themselves", async () => {
    const matchResources = {
      objectSelector: { matchExpressions: [{ key: "exempt", operator: "DoesNotExist" }] },
      excludeResourceRules: [{ ...buildRules("configmaps")[0], resourceNames: ["free"] }],
    };
    const matchConditions = [{ name: "empty", expression: "!has(object.data)" }];
    await bind("*", "false", { matchConditions }, { matchResources });
    assertRefused(await tryConfigMap(), 422, /failed expression: false/);
    assert.equal((await tryConfigMap({ a: "b" })).status, 201);
    for (const fields of [{ name: "free" }, { labels: { exempt: "" } }])
      assert.equal((await tryConfigMap(undefined, fields)).status, 201);
    assert.equal((await api.send("DELETE", `${BINDINGS}/test`)).status, 200);
  });

  it("evaluates a policy for each of its parameters", async () => {
    const paramKind = { apiVersion: "v1", kind: "ServiceAccount" };
    const labels = { reserves: "name" };
    const paramRef = { selector: { matchLabels: labels }, parameterNotFoundAction: "Deny" };
    await bind("configmaps", "request.name != params.metadata.name", { paramKind }, { paramRef });
    assertRefused(await tryConfigMap(), 422, /no params found/);
    for (const name of ["b", "c"])
      await api.create(`${CORE}/serviceaccounts`, { metadata: { name, labels } });
    assert.equal((await tryConfigMap()).status, 201);
    assertRefused(await tryConfigMap({}, { name: "c" }), 422, /failed expression/);
  });

  it("refuses a policy that it cannot evaluate", async () => {
    const expression = "authorizer.path('/').check('get').allowed()";
    await assert.rejects(bind("pods", expression), /compilation failed: .*authorizer/);
  });

  it("holds back a workload's pods until a policy allows them", async () => {
    await bind("pods", "!object.metadata.name.startsWith('held-')");
    await api.create(`${APPS}/deployments`, buildDeployment("held"));
    const read = async (plural: string) =>
      JSON.stringify(await api.send("GET", `${CORE}/${plural}`));
    await until("an event reports it", async () => /failed expression/.test(await read("events")));
    assert.doesNotMatch(await read("pods"), /held-/);
    await api.patch(`${POLICIES}/test`, { spec: { validations: [{ expression: "true" }] } });
    await until("the pod exists", async () => /held-/.test(await read("pods")));
  });

  it("asks webhooks about a token request and about finalizing a namespace", async () => {
    await api.create("/api/v1/namespaces", { metadata });
    const deny = hooks.serve((at) => ({ allowed: false, status: { message: at("kind.kind") } }));
    const webhook = buildWebhook(deny, ["serviceaccounts/token", "namespaces/finalize"]);
    await api.create(VALIDATING, { metadata, webhooks: [webhook] });
    const token = await api.send("POST", `${CORE}/serviceaccounts/default/token`, {});
    assertRefused(token, 400, /denied the request: TokenRequest/);
    const finalized = await api.send("PUT", "/api/v1/namespaces/test/finalize", { metadata });
    assertRefused(finalized, 400, /denied the request: Namespace/);
  });

  it("accepts a webhook's reply with the status 201", async () => {
    using server = await WebhookServer.start();
    server.statusCode = 201;
    const allow = server.serve(() => ({ allowed: true }));
    await api.create(VALIDATING, { metadata, webhooks: [buildWebhook(allow, ["configmaps"])] });
    assert.equal((await tryConfigMap()).status, 201);
  });

  it("shows the options of a deletion", async () => {
    await api.create(`${CORE}/secrets`, { metadata });
    await bind("secrets", "!has(request.options.propagationPolicy)");
    const path = `${CORE}/secrets/test`;
    assertRefused(await api.send("DELETE", `${path}?propagationPolicy=Orphan`), 422, /failed/);
    assert.equal((await api.send("DELETE", path)).status, 200);
  });

  it("shows a generated name only to validating webhooks, and refuses their patches", async () => {
    const names: unknown[] = [];
    const record = hooks.serve((at) => {
      names.push(at("object.metadata.name"));
      return allowWithPatch({ op: "add", path: "/data", value: { call: `${names.length}` } });
    });
    for (const path of [MUTATING, VALIDATING])
      await api.create(path, { metadata, webhooks: [buildWebhook(record, ["configmaps"])] });
    const reply = await tryConfigMap({}, { name: undefined, generateName: "a-" });
    assert.equal(names[0], undefined);
    assert.match(String(names[1]), /^a-\w+$/);
    assert.equal(reply.status, 500);
    assert.match(String(reply.at("message")), /validating webhook may not return a patch/);
  });

  it("refuses a new use of a Secret that the service account does not list", async () => {
    const buildSpec = (secretName: string) =>
      buildPodSpec(
        {},
        { serviceAccountName: "test", volumes: [{ name: "a", secret: { secretName } }] },
      );
    await api.create(`${APPS}/deployments`, buildDeployment("old", buildSpec("other")));
    const annotations = { "kubernetes.io/enforce-mountable-secrets": "true" };
    const account = { metadata: { ...metadata, annotations }, secrets: [{ name: "listed" }] };
    await api.create(`${CORE}/serviceaccounts`, account);
    const reply = await api.send("POST", `${CORE}/pods`, { metadata, spec: buildSpec("other") });
    assertRefused(reply, 403, /does not list the Secret "other"/);
    await api.create(`${CORE}/pods`, { metadata, spec: buildSpec("listed") });
    assert.equal(
      (await api.patch(`${APPS}/deployments/old`, { spec: { replicas: 0 } })).status,
      200,
    );
  });

  it("validates and stores the labels and annotations of a status write, except Kvorum's", async () => {
    await api.create(`${CORE}/pods`, { metadata: { name: "noted" }, spec: buildPodSpec() });
    const write = (fields: object) => api.patch(`${CORE}/pods/noted/status`, { metadata: fields });
    const reply = await write({ labels: { a: "b" }, annotations: { c: "d", "kvorum.io/e": "f" } });
    assert.deepEqual(
      [reply.at("metadata.labels.a"), reply.at("metadata.annotations.c")],
      ["b", "d"],
    );
    assert.doesNotMatch(JSON.stringify(reply.at("metadata.annotations")), /kvorum.io\/e"/);
    assertRefused(await write({ labels: { a: "b c" } }), 422, /metadata.labels/);
  });
});
