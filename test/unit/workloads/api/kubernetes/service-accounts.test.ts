import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { createLocalJWKSet, type JSONWebKeySet, jwtVerify } from "jose";
import { type RunningServer, startServerAgent } from "../../../../../src/daemon/roles/index.ts";
import { createRealPlatform } from "../../../../../src/lib/platform/index.ts";
import type { ByteString } from "../../../../../src/lib/util/byte-string.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import { checkToken } from "../../../../../src/server/workloads/service-accounts/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { buildPodSpec, type Reply, TestApi } from "../../../../support/kubernetes-api.ts";
import { until } from "../../../../support/until.ts";
import {
  ADMISSION,
  allowWithPatch,
  buildWebhook,
  DEFINITIONS,
  WebhookServer,
} from "../../../../support/webhooks.ts";
import { createServerConfig, READ, WRITE } from "../../../server/cluster.ts";

const ROOT = "00000000-0000-4000-8000-0000000000aa";
const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const TOKEN_REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews";
const HOST_POD = { metadata: { name: "host" }, spec: buildPodSpec({}, { hostPID: true }) };
const core = (namespace: string): string => `/api/v1/namespaces/${namespace}`;
const allow = (verbs: string, resources: string, more: object = {}): object => ({
  apiGroups: [""],
  verbs: verbs.split(" "),
  resources: resources.split(" "),
  ...more,
});

/** A server with the Kubernetes controllers. `api` has the administrator's token. */
class AccountCluster {
  readonly node: RunningServer;
  readonly api: TestApi;

  constructor(node: RunningServer, api: TestApi) {
    this.node = node;
    this.api = api;
  }

  static async start(scope: Scope, hasAcls: boolean): Promise<AccountCluster> {
    const base = createServerConfig(1);
    const tokens = { ...base.access.tokens, master: ROOT };
    const acls = { ...base.access, enabled: true, defaultPolicy: "deny", tokens } as const;
    const http = { ...base.http, listen: ["127.0.0.1:0"] };
    const config = { ...base, bootstrap: true, access: hasAcls ? acls : base.access, http };
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    const orchestrator = createOrchestrator;
    const node = scope.use(await startServerAgent({ config, platform, orchestrator }));
    await until("the API is enabled", async () =>
      node.backend.call("Kubernetes.Enable", { rotate: false, options: { ...WRITE, token: ROOT } }),
    );
    const api = scope.use(await TestApi.start(node, hasAcls ? ROOT : undefined));
    await until("the default roles exist", async () => {
      const { body } = await api.send("GET", `${RBAC}/clusterroles/admin`);
      return JSON.stringify(body).includes("pods/log");
    });
    return new AccountCluster(node, api);
  }

  send(token: string, method: string, path: string, body?: object, headers = {}): Promise<Reply> {
    return this.api.send(method, path, body, { authorization: `Bearer ${token}`, ...headers });
  }

  /** Returns the status of each request, which has the form `METHOD PATH`. */
  async probe(token: string, ...requests: readonly string[]): Promise<readonly number[]> {
    const replies = requests.map((request) => {
      const [method = "", path = ""] = request.split(" ");
      return this.send(token, method, path);
    });
    return (await Promise.all(replies)).map(({ status }) => status);
  }

  /** Creates a namespace with the account `app`, and returns a token for it. */
  async createAccount(name: string): Promise<string> {
    await this.api.create("/api/v1/namespaces", { metadata: { name } });
    await this.api.create(`${core(name)}/serviceaccounts`, { metadata: { name: "app" } });
    return this.requestToken(name);
  }

  async requestToken(namespace: string, spec: object = {}): Promise<string> {
    const reply = await this.api.create(`${core(namespace)}/serviceaccounts/app/token`, { spec });
    return String(reply.at("status.token"));
  }

  /** Binds a ClusterRole to the account of a namespace, in `scope` or else in the whole cluster. */
  async bind(namespace: string, role: string, scope?: string): Promise<void> {
    const path = scope ? `namespaces/${scope}/rolebindings` : "clusterrolebindings";
    await this.api.create(`${RBAC}/${path}`, buildBinding(namespace, role));
  }

  async grant(namespace: string, ...rules: readonly object[]): Promise<void> {
    await this.api.create(`${RBAC}/clusterroles`, { metadata: { name: namespace }, rules });
    await this.bind(namespace, namespace, namespace);
  }

  async callAcl(method: string, path: string, body?: object, token = ROOT): Promise<string> {
    const init = { method, headers: { "X-Consul-Token": token }, body: JSON.stringify(body) };
    return (await fetch(`http://${this.node.httpAddresses[0]}/v1/acl/${path}`, init)).text();
  }

  async createAclToken(Name: string, Rules: string): Promise<string> {
    await this.callAcl("PUT", "policy", { Name, Rules });
    return JSON.parse(await this.callAcl("PUT", "token", { Policies: [{ Name }] })).SecretID;
  }
}

function buildBinding(namespace: string, role: string): object {
  return {
    metadata: { generateName: "binding-" },
    roleRef: { kind: "ClusterRole", name: role },
    subjects: [{ kind: "ServiceAccount", namespace, name: "app" }],
  };
}

describe("service accounts without ACLs", { timeout: 120_000 }, () => {
  const scope = new Scope();
  let cluster: AccountCluster;
  before(async () => {
    cluster = await AccountCluster.start(scope, false);
  });
  after(() => scope[Symbol.asyncDispose]());

  it("allows only discovery without a binding, and refuses the rest in Kubernetes' words", async () => {
    const token = await cluster.createAccount("bare");
    const requests = ["GET /apis/apps/v1", "POST /apis", "GET /metrics", "GET /api/v1/nodes"];
    assert.deepEqual(await cluster.probe(token, ...requests), [200, 403, 403, 403]);
    const reply = await cluster.send(
      token,
      "GET",
      "/apis/apps/v1/namespaces/bare/deployments/a/scale",
    );
    assert.equal(
      reply.at("message"),
      'deployments.apps "a" is forbidden: User "system:serviceaccount:bare:app" cannot get resource "deployments/scale" in API group "apps" in the namespace "bare"',
    );
    assert.deepEqual(await cluster.probe(`${token.slice(0, -4)}AAAA`, "GET /api"), [401]);
  });

  it("authorizes each path of a kubelet port by its own subresource", async () => {
    const bearer = await cluster.createAccount("stats");
    await cluster.grant("stats", allow("get", "nodes/stats"));
    await cluster.bind("stats", "stats");
    const request = { nodeId: "node", bearer, options: WRITE };
    const decisions = (["stats", "metrics", "proxy"] as const).map((subresource) =>
      cluster.node.backend.call("Kubelet.Authorize", { ...request, subresource }),
    );
    assert.deepEqual(await Promise.all(decisions), ["allowed", "forbidden", "forbidden"]);
  });

  it("shows a webhook the token's mount in a standalone pod", async () => {
    using hooks = await WebhookServer.start();
    const injector = hooks.serve((at) => {
      const [first] = at("object.spec.containers") as readonly object[];
      const value = { ...first, name: "agent" };
      return allowWithPatch({ op: "add", path: "/spec/initContainers", value: [value] });
    });
    const metadata = { name: "injected", labels: { inject: "yes" } };
    const objectSelector = { matchLabels: metadata.labels };
    const webhooks = [buildWebhook(injector, ["pods"], { objectSelector })];
    await cluster.api.create(`${ADMISSION}/mutatingwebhookconfigurations`, { metadata, webhooks });
    const [path, spec] = [`${core("default")}/pods?dryRun=All`, buildPodSpec()];
    const injected = await cluster.api.create(path, { metadata, spec });
    assert.match(JSON.stringify(injected.at("spec.initContainers")), /io\/serviceaccount/);
    const plain = await cluster.api.create(path, { metadata: { name: "plain" }, spec });
    assert.equal(plain.at("spec.volumes"), undefined);
  });

  it("distinguishes verbs, names, subresources and namespaces", async () => {
    const token = await cluster.createAccount("rules");
    const named = allow("get list patch", "configmaps", { resourceNames: ["a"] });
    await cluster.grant(
      "rules",
      named,
      allow("get", "pods/exec pods/attach pods/portforward */status"),
      allow("delete", "secrets"),
    );
    const [maps, pod] = [`${core("rules")}/configmaps`, `${core("rules")}/pods/p`];
    const expected = {
      [`GET ${maps}/a`]: 404,
      [`GET ${maps}/b`]: 403,
      [`GET ${maps}`]: 403,
      [`GET ${maps}?fieldSelector=metadata.name=a`]: 200,
      [`GET ${maps}?fieldSelector=metadata.namespace=rules,metadata.name=a`]: 200,
      [`GET ${maps}?fieldSelector=metadata.name!=b%5C,metadata.name=a`]: 403,
      [`GET ${maps}/a?watch=true`]: 403,
      [`GET ${core("default")}/configmaps/a`]: 403,
      [`GET ${pod}`]: 403,
      [`GET ${pod}/status`]: 404,
      [`GET ${pod}/exec`]: 403,
      [`GET ${pod}/attach`]: 403,
      [`GET ${pod}/portforward`]: 403,
      [`DELETE ${core("rules")}/secrets/s`]: 404,
      [`DELETE ${core("rules")}/secrets`]: 403,
    };
    assert.deepEqual(await cluster.probe(token, ...Object.keys(expected)), Object.values(expected));
    const headers = { "content-type": "application/apply-patch+yaml" };
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" } };
    const apply = () => cluster.send(token, "PATCH", `${maps}/a?fieldManager=m`, object, headers);
    assert.match(String((await apply()).at("message")), /the verb create/);
    await cluster.api.create(maps, object);
    assert.equal((await apply()).status, 200);
  });

  it("keeps the signing key when the administrator's token is rotated", async () => {
    const token = await cluster.createAccount("rotated");
    await cluster.node.backend.call("Kubernetes.Enable", { rotate: true, options: WRITE });
    assert.deepEqual(await cluster.probe(token, "GET /api"), [200]);
  });

  it("reviews the administrator's token, but only for the API's own audience", async () => {
    const review = async (audiences?: string[]) => {
      const spec = { token: cluster.api.token, audiences };
      return (await cluster.api.create(TOKEN_REVIEWS, { spec })).at("status.user.username");
    };
    assert.deepEqual([await review(), await review(["vault"])], ["kvorum:admin", undefined]);
  });

  it("revokes a token a minute after the deletion of an object that a finalizer holds", async () => {
    await cluster.createAccount("held");
    await cluster.api.create(`${core("held")}/secrets`, { metadata: { name: "app" } });
    const { key } = await cluster.node.loadKubernetesAuthority();
    assert.ok(key);
    const specs = {
      secrets: { boundObjectRef: { kind: "Secret", name: "app" } },
      serviceaccounts: {},
    };
    for (const [plural, spec] of Object.entries(specs)) {
      const [token, path] = [
        await cluster.requestToken("held", spec),
        `${core("held")}/${plural}/app`,
      ];
      await cluster.api.patch(path, { metadata: { finalizers: ["example.com/hold"] } });
      const deleted = await cluster.api.send("DELETE", path);
      const at = Date.parse(String(deleted.at("metadata.deletionTimestamp")));
      const view = cluster.node.state.workloads.view();
      assert.equal(typeof checkToken({ key, view, now: at + 59_000 }, token), "object");
      assert.match(String(checkToken({ key, view, now: at + 61_000 }, token)), /invalidated/);
    }
  });

  it("shows a webhook the account's UID, and applies its patch to a token request", async (t) => {
    const token = await cluster.createAccount("asks");
    await cluster.grant("asks", allow("create", "serviceaccounts/token"));
    using hooks = await WebhookServer.start();
    const hook = hooks.serve((at) =>
      allowWithPatch({ op: "add", path: "/spec/audiences", value: [at("userInfo.uid")] }),
    );
    const path = `${ADMISSION}/mutatingwebhookconfigurations`;
    const webhooks = [buildWebhook(hook, ["serviceaccounts/token"])];
    await cluster.api.create(path, { metadata: { name: "asks" }, webhooks });
    t.after(() => cluster.api.send("DELETE", `${path}/asks`));
    const account = `${core("asks")}/serviceaccounts/app`;
    const reply = await cluster.send(token, "POST", `${account}/token`, {});
    assert.deepEqual(reply.at("spec.audiences"), [
      (await cluster.api.send("GET", account)).at("metadata.uid"),
    ]);
  });

  it("lets an account use only parameters that it can read in an admission policy", async () => {
    const token = await cluster.createAccount("params");
    const apiGroups = ["admissionregistration.k8s.io"];
    await cluster.grant("params", allow("create", "*", { apiGroups }), allow("get", "configmaps"));
    await cluster.bind("params", "params");
    const rule = {
      operations: ["CREATE"],
      apiGroups: [""],
      apiVersions: ["v1"],
      resources: ["pods"],
    };
    const fields = {
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression: "true" }],
    };
    const path = `${ADMISSION}/validatingadmissionpolicies?dryRun=All`;
    for (const [kind, status] of Object.entries({ ConfigMap: 201, Secret: 403 })) {
      const spec = { ...fields, paramKind: { apiVersion: "v1", kind } };
      const reply = await cluster.send(token, "POST", path, { metadata: { name: "p" }, spec });
      assert.equal(reply.status, status);
    }
  });

  it("refuses to create a broader role if the escalate permission has resourceNames", async () => {
    const token = await cluster.createAccount("named");
    const apiGroups = ["rbac.authorization.k8s.io"];
    const escalate = allow("escalate", "roles", { apiGroups, resourceNames: ["r"] });
    await cluster.grant("named", allow("create update", "roles", { apiGroups }), escalate);
    const path = `${RBAC}/namespaces/named/roles`;
    const role = { metadata: { name: "r" }, rules: [allow("get", "secrets")] };
    assert.equal((await cluster.send(token, "POST", path, role)).status, 403);
    await cluster.api.create(path, { ...role, rules: [] });
    assert.equal((await cluster.send(token, "PUT", `${path}/r`, role)).status, 200);
  });

  it("refuses an aggregation rule, which could collect any rule, from a limited account", async () => {
    const token = await cluster.createAccount("collect");
    const rules = [allow("create", "clusterroles", { apiGroups: ["rbac.authorization.k8s.io"] })];
    await cluster.grant("collect", ...rules);
    await cluster.bind("collect", "collect");
    const create = async (fields: object) => {
      const role = { metadata: { name: "collector" }, ...fields };
      return (await cluster.send(token, "POST", `${RBAC}/clusterroles?dryRun=All`, role)).status;
    };
    const aggregationRule = { clusterRoleSelectors: [{ matchLabels: { team: "shop" } }] };
    assert.deepEqual([await create({ rules }), await create({ aggregationRule })], [201, 403]);
  });

  it("aggregates a labeled role into view, edit and admin, until it is deleted", async () => {
    const token = await cluster.createAccount("sum");
    await cluster.bind("sum", "admin");
    const labels = { "rbac.authorization.k8s.io/aggregate-to-view": "true" };
    const role = { metadata: { name: "sum", labels }, rules: [allow("list", "nodes")] };
    const untilStatus = (status: number) =>
      until(
        "the rules change",
        async () => (await cluster.probe(token, "GET /api/v1/nodes"))[0] === status,
      );
    await cluster.api.create(`${RBAC}/clusterroles`, role);
    await untilStatus(200);
    await cluster.api.send("DELETE", `${RBAC}/clusterroles/sum`);
    await untilStatus(403);
    // Each role is reconciled separately, and other tests need `view` to be a subset of `admin`.
    await until("view has lost the rule too", async () => {
      const view = await cluster.api.send("GET", `${RBAC}/clusterroles/view`);
      return !JSON.stringify(view.at("rules")).includes('["nodes"]');
    });
  });

  it("lets an account grant only what it holds, unless it may bind or escalate", async () => {
    const token = await cluster.createAccount("climb");
    await cluster.bind("climb", "admin", "climb");
    const create = (plural: string, body: object) =>
      cluster.send(token, "POST", `${RBAC}/namespaces/climb/${plural}?dryRun=All`, body);
    const createRole = (rule: object) =>
      create("roles", { metadata: { name: "r" }, rules: [rule] });
    const probe = async () => [
      (await createRole(allow("get", "pods"))).status,
      (await create("rolebindings", buildBinding("climb", "view"))).status,
      (await createRole(allow("*", "pods"))).status,
      (await create("rolebindings", buildBinding("climb", "cluster-admin"))).status,
      (await create("rolebindings", buildBinding("climb", "created-later"))).status,
    ];
    assert.deepEqual(await probe(), [201, 201, 403, 403, 403]);
    assert.match(
      String((await createRole(allow("get", "nodes"))).at("message")),
      /not currently held:\n\{APIGroups:\[""\], Resources:\["nodes"\], Verbs:\["get"\]\}$/,
    );
    const apiGroups = ["rbac.authorization.k8s.io"];
    const bind = allow("bind", "clusterroles", { apiGroups, resourceNames: ["cluster-admin"] });
    await cluster.grant("climb", bind, allow("escalate", "roles", { apiGroups }));
    assert.deepEqual(await probe(), [201, 201, 201, 201, 403]);
  });

  it("issues tokens that a JWT library verifies, without writing to the log", async () => {
    const { api, node } = cluster;
    await cluster.createAccount("jwt");
    // The controllers may still be filling the new namespace.
    await until("a request leaves the log unchanged", async () => {
      const index = node.state.lastIndex;
      await cluster.requestToken("jwt");
      return node.state.lastIndex === index;
    });
    const token = await cluster.requestToken("jwt", {
      audiences: ["vault"],
      expirationSeconds: 600,
    });
    const keys = createLocalJWKSet(
      (await api.send("GET", "/openid/v1/jwks")).body as JSONWebKeySet,
    );
    const issuer = String(
      (await api.send("GET", "/.well-known/openid-configuration")).at("issuer"),
    );
    const { payload } = await jwtVerify(token, keys, { issuer, audience: "vault" });
    assert.equal(payload.sub, "system:serviceaccount:jwt:app");
    assert.equal((payload.exp ?? 0) - (payload.iat ?? 0), 600);
    assert.deepEqual(await cluster.probe(token, "GET /api"), [401]);
    const review = async (spec: object) => (await api.create(TOKEN_REVIEWS, { spec })).at;
    assert.match(String((await review({ token }))("status.error")), /audiences/);
    const at = await review({ token, audiences: ["other", "vault"] });
    assert.deepEqual(
      [at("status.user.username"), at("status.audiences")],
      [payload.sub, ["vault"]],
    );
  });

  it("ends a token with its bound object or account, also in an open watch", async () => {
    const { api } = cluster;
    const plain = await cluster.createAccount("ends");
    await cluster.bind("ends", "view", "ends");
    await api.create(`${core("ends")}/secrets`, { metadata: { name: "s" } });
    const bound = await cluster.requestToken("ends", {
      boundObjectRef: { kind: "Secret", name: "s" },
    });
    const admin = api.token;
    api.token = bound;
    const next = await api
      .watch(`${core("ends")}/serviceaccounts/app`, "")
      .finally(() => (api.token = admin));
    assert.equal(await next(), "ADDED app");
    await api.send("DELETE", `${core("ends")}/secrets/s`);
    await assert.rejects(next());
    assert.deepEqual(await cluster.probe(bound, "GET /api"), [401]);
    assert.deepEqual(await cluster.probe(plain, "GET /api"), [200]);
    await api.send("DELETE", `${core("ends")}/serviceaccounts/app`);
    await api.create(`${core("ends")}/serviceaccounts`, { metadata: { name: "app" } });
    assert.deepEqual(await cluster.probe(plain, "GET /api"), [401]);
  });

  it("fills a token Secret, which ends with its account, and keeps a foreign token", async () => {
    const { api } = cluster;
    await cluster.createAccount("legacy");
    const secrets = `${core("legacy")}/secrets`;
    const create = (name: string, data: object) =>
      api.create(secrets, {
        metadata: { name, annotations: { "kubernetes.io/service-account.name": "app" } },
        type: "kubernetes.io/service-account-token",
        data,
      });
    const read = async (name: string) =>
      (await api.send("GET", `${secrets}/${name}`)).at("data.token");
    await create("foreign", { token: btoa("copied") });
    await create("own", {});
    const token = atob(String(await until("the Secret is filled", () => read("own"))));
    assert.deepEqual(await cluster.probe(token, "GET /api"), [200]);
    await api.send("DELETE", `${core("legacy")}/serviceaccounts/app`);
    assert.deepEqual(await cluster.probe(token, "GET /api"), [401]);
    await until("the Secret is deleted", async () => (await read("own")) === undefined);
    assert.equal(await read("foreign"), btoa("copied"));
  });

  it("answers access reviews, and impersonates only with permission", async () => {
    const token = await cluster.createAccount("ask");
    await cluster.bind("ask", "view", "ask");
    const user = "system:serviceaccount:ask:app";
    const ask = (bearer: string, path: string, verb: string, headers = {}) => {
      const spec = { user, resourceAttributes: { verb, resource: "pods", namespace: "ask" } };
      return cluster.send(
        bearer,
        "POST",
        `/apis/authorization.k8s.io/v1/${path}`,
        { spec },
        headers,
      );
    };
    const admin = cluster.api.token;
    for (const [bearer, path, headers] of [
      [token, "selfsubjectaccessreviews", {}],
      [admin, "selfsubjectaccessreviews", { "impersonate-user": user }],
      [admin, "subjectaccessreviews", {}],
      [admin, "namespaces/ask/localsubjectaccessreviews", {}],
    ] as const)
      for (const verb of ["list", "delete"])
        assert.equal(
          (await ask(bearer, path, verb, headers)).at("status.allowed"),
          verb === "list",
        );
    assert.equal((await ask(token, "subjectaccessreviews", "list")).status, 403);
    const masters = { "impersonate-user": "jane", "impersonate-group": "system:masters" };
    assert.equal(
      (await cluster.send(admin, "GET", "/api/v1/nodes", undefined, masters)).status,
      200,
    );
    const refused = await cluster.send(token, "GET", "/api/v1/nodes", undefined, masters);
    assert.match(String(refused.at("message")), /cannot impersonate resource "users"/);
  });
});

describe("service accounts when ACLs deny by default [slow]", { timeout: 120_000 }, () => {
  const scope = new Scope();
  let cluster: AccountCluster;
  before(async () => {
    cluster = await AccountCluster.start(scope, true);
  });
  after(() => scope[Symbol.asyncDispose]());
  const own = (name: string): string => `kubernetes_namespace "${name}" { policy = "write" }\n`;
  const createHostPod = async (token: string, namespace: string): Promise<number> =>
    (await cluster.send(token, "POST", `${core(namespace)}/pods?dryRun=All`, HOST_POD)).status;

  it("gives a token no access to the store, and accepts no unsigned delegation", async () => {
    const token = await cluster.createAccount("store");
    await cluster.bind("store", "cluster-admin");
    assert.deepEqual(await cluster.probe(token, "GET /api/v1/secrets"), [200]);
    const user = { username: "a", groups: [] };
    const delegation = Buffer.from(JSON.stringify({ user, namespace: "" })).toString("base64url");
    for (const secret of [token, `kubernetes-delegation.${delegation}.`]) {
      const options = { ...READ, token: secret };
      const { backend } = cluster.node;
      const target = { kind: "Secret", namespace: "", name: "" } as const;
      await assert.rejects(
        async () => backend.call("KV.Get", { key: "a" as ByteString, options }),
        /ACL not found/,
      );
      await assert.rejects(
        async () => backend.call("Kubernetes.List", { target, options }),
        /ACL not found/,
      );
    }
  });

  it("limits every account of a namespace to what its tenants may do", async () => {
    const token = await cluster.createAccount("shop");
    await cluster.bind("shop", "cluster-admin");
    const paths = ["shop", "depot", "default"].map((name) => `GET ${core(name)}/secrets`);
    const probe = () => cluster.probe(token, ...paths, "GET /api/v1/secrets", "GET /api/v1/nodes");
    assert.deepEqual(await probe(), [200, 200, 200, 200, 200]);
    const tenant = await cluster.createAclToken("both", own("shop") + own("depot"));
    assert.deepEqual(await probe(), [200, 200, 403, 403, 403]);
    await cluster.createAclToken("one", own("shop"));
    assert.deepEqual(await probe(), [200, 403, 403, 403, 403]);
    const binding = await cluster.send(token, "POST", `${RBAC}/clusterrolebindings`, {});
    assert.match(
      String(binding.at("message")),
      /an ACL token with the policy (both|one) can write to the account's namespace/,
    );
    const annotated = { metadata: { name: "shop", annotations: { "kvorum.io/hosts": "*" } } };
    const edit = await cluster.send(token, "PUT", core("shop"), annotated);
    assert.match(String(edit.at("message")), /operator = "write"/);

    const cannot = {
      spec: { resourceAttributes: { verb: "list", resource: "nodes", namespace: "shop" } },
    };
    const review = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
    assert.equal((await cluster.send(tenant, "POST", review, cannot)).at("status.allowed"), false);
    const { warnings } = await cluster.api.create(
      `${RBAC}/clusterrolebindings`,
      buildBinding("shop", "view"),
    );
    assert.match(warnings, /subjects\[0\] gets no more access than an ACL token/);
    const request = (namespace: string) => `POST ${core(namespace)}/serviceaccounts/app/token`;
    for (const namespace of ["shop", "store"]) {
      const path = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews";
      const headers = { "impersonate-user": "system:serviceaccount:shop:app" };
      const rules = await cluster.api.send("POST", path, { spec: { namespace } }, headers);
      const listsPods = JSON.stringify(rules.at("status.resourceRules")).includes('"pods"');
      assert.equal(listsPods, namespace === "shop");
    }
    const requests = [request("shop"), request("store"), `POST ${TOKEN_REVIEWS}`];
    assert.deepEqual(await cluster.probe(tenant, ...requests), [201, 403, 403]);
    for (const namespace of ["shop", "store"]) {
      const headers = { "impersonate-user": `system:serviceaccount:${namespace}:app` };
      const reply = await cluster.send(tenant, "GET", "/api/v1/nodes", undefined, headers);
      assert.equal(reply.status, 403);
    }
  });

  it("applies the rights of each kind of caller to each kind of endpoint", async () => {
    const spec = buildPodSpec({ ports: [{ containerPort: 80 }] });
    const unbound = await cluster.createAccount("target");
    await cluster.api.create(`${core("target")}/pods`, { metadata: { name: "web" }, spec });
    const createBound = async (namespace: string, role: string, scope?: string) => {
      const token = await cluster.createAccount(namespace);
      await cluster.bind(namespace, role, scope);
      return token;
    };
    const requests = Object.entries({
      discovery: "GET /apis",
      pods: `GET ${core("target")}/pods`,
      events: "GET /apis/events.k8s.io/v1/namespaces/target/events",
      log: `GET ${core("target")}/pods/web/log`,
      secrets: `GET ${core("target")}/secrets`,
      exec: `GET ${core("target")}/pods/web/exec`,
      proxy: `GET ${core("target")}/pods/web/proxy/`,
      token: `POST ${core("target")}/serviceaccounts/app/token`,
      kubelet: "GET /api/v1/nodes/a/proxy/metrics",
      review: `POST ${TOKEN_REVIEWS}`,
      definitions: `DELETE ${DEFINITIONS}/a.example.com`,
      webhooks: `DELETE ${ADMISSION}/mutatingwebhookconfigurations/a`,
    });
    const reader = "discovery pods events log";
    const writer = `${reader} secrets exec proxy token`;
    const all = requests.map(([name]) => name).join(" ");
    const readRules = `${own("guest")} kubernetes_namespace "target" { policy = "read" }`;
    const callers = [
      ["an unknown token", "unknown", ""],
      ["an unbound account", unbound, "discovery"],
      ["a viewing account", await createBound("viewer", "view", "target"), reader],
      ["an editing account", await createBound("editor", "edit", "target"), writer],
      ["an operator's account", await createBound("system", "cluster-admin"), all],
      ["a reading tenant", await cluster.createAclToken("guest", readRules), reader],
      ["that tenant's account", await createBound("guest", "cluster-admin"), reader],
      ["a writing tenant", await cluster.createAclToken("target", own("target")), writer],
      ["an operator", ROOT, all],
    ] as const;
    for (const [caller, token, expected] of callers) {
      const statuses = await cluster.probe(token, ...requests.map(([, request]) => request));
      const admitted = requests.filter((_, at) => statuses[at] !== 401 && statuses[at] !== 403);
      assert.equal(
        `${caller}: ${admitted.map(([name]) => name).join(" ")}`,
        `${caller}: ${expected}`,
      );
    }
  });

  it("keeps the limit while a tenant's policy exists, even without tokens", async () => {
    const token = await cluster.createAccount("left");
    await cluster.bind("left", "cluster-admin");
    const probe = async () => (await cluster.probe(token, "GET /api/v1/nodes"))[0];
    const tenant = await cluster.createAclToken("left", own("left"));
    assert.equal(await probe(), 403);
    const { AccessorID, Policies } = JSON.parse(
      await cluster.callAcl("GET", "token/self", undefined, tenant),
    );
    await cluster.callAcl("DELETE", `token/${AccessorID}`);
    assert.equal(await probe(), 403);
    await cluster.callAcl("DELETE", `policy/${Policies[0].ID}`);
    assert.equal(await probe(), 200);
  });

  it("gives host access only if all who control the namespace have the host rule", async () => {
    const token = await cluster.createAccount("agents");
    await cluster.bind("agents", "cluster-admin");
    assert.equal(await createHostPod(token, "agents"), 403);
    await cluster.createAclToken("hosts", `${own("agents")} host = "write"`);
    assert.equal(await createHostPod(token, "agents"), 201);
    await cluster.createAclToken("no-hosts", 'operator = "write"\nhost = "deny"');
    assert.equal(await createHostPod(token, "agents"), 403);
  });
});
