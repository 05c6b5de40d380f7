import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { type RunningServer, startServerAgent } from "../../../../src/daemon/roles/index.ts";
import { createRealPlatform, type Platform } from "../../../../src/lib/platform/index.ts";
import { getErrorMessage } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { getResource } from "../../../../src/model/index.ts";
import { KIND_NAMES, type Kind, RESOURCE_KINDS } from "../../../../src/model/kubernetes/index.ts";
import { createOrchestrator } from "../../../../src/workloads/orchestrator/index.ts";
import { allowsAnyAddress } from "../../../../src/workloads/orchestrator/kubernetes/network/address-trust.ts";
import { buildDeployment, buildPodSpec } from "../../../support/kubernetes-api.ts";
import { until } from "../../../support/until.ts";
import { buildWebhook } from "../../../support/webhooks.ts";
import { createServerConfig, WRITE } from "../cluster.ts";
import { listTenantFields, OUTWARD_FIELDS, readLocalFields, TENANT_KINDS } from "./tenant-reach.ts";

const ROOT = "00000000-0000-4000-8000-0000000000aa";
const SHOP = 'kubernetes_namespace "shop" { policy = "write" }';

it("every field that a namespace's token can write is classified by its reach", () => {
  const outward = Object.values(OUTWARD_FIELDS).flatMap((text) => text.trim().split(/\s+/));
  assert.deepEqual(
    listTenantFields(new Set(outward)).toSorted(),
    [...outward, ...readLocalFields()].sort(),
    "Add each new field to OUTWARD_FIELDS with a guard, or to tenant-local-fields.txt",
  );
});

describe("a namespace's token", { timeout: 120_000 }, () => {
  const scope = new Scope();
  let node: RunningServer;
  let platform: Platform;
  let tenant = "";

  async function call(path: string, token: string, body?: object): Promise<string> {
    const response = await fetch(`http://${node.httpAddresses[0]}/v1/${path}`, {
      headers: { "X-Consul-Token": token },
      ...(body && { method: "PUT", body: JSON.stringify(body) }),
    });
    return response.text();
  }

  async function createToken(Name: string, Rules: string): Promise<string> {
    await call("acl/policy", ROOT, { Name, Rules });
    return JSON.parse(await call("acl/token", ROOT, { Policies: [{ Name }] })).SecretID;
  }

  /** Creates or replaces the object `NAMESPACE/NAME`. Returns the error, or an empty string. */
  async function write(token: string, kind: Kind, id: string, object: object): Promise<string> {
    const [namespace = "", name = ""] = id.split("/");
    const seen = getResource(
      node.state.workloads.view().resources,
      kind,
      namespace,
      name,
    )?.modifyIndex;
    try {
      const result = await node.backend.call("Kubernetes.Write", {
        target: { kind, namespace, name },
        object,
        seen: seen ?? 0,
        status: "status" in object,
        dryRun: false,
        options: { ...WRITE, token },
      });
      if (result.kind !== "failed") return "";
      // A controller has written the object meanwhile.
      return result.failure.code === 409 ? write(token, kind, id, object) : result.failure.message;
    } catch (error) {
      return getErrorMessage(error);
    }
  }

  before(async () => {
    const base = createServerConfig(1);
    const tokens = { ...base.access.tokens, master: ROOT };
    const access = { ...base.access, enabled: true, defaultPolicy: "deny", tokens } as const;
    const http = { ...base.http, listen: ["127.0.0.1:0"] };
    const config = { ...base, bootstrap: true, access, http };
    platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    const orchestrator = createOrchestrator;
    node = scope.use(await startServerAgent({ config, platform, orchestrator }));
    await until(
      "a namespace is stored",
      async () => (await write(ROOT, "Namespace", "/other", {})) === "",
    );
    tenant = await createToken("tenant", SHOP);
    assert.equal(await write(tenant, "Namespace", "/shop", {}), "");
  });
  after(() => scope[Symbol.asyncDispose]());

  it("writes no kind outside its namespace", async () => {
    for (const kind of KIND_NAMES) {
      const id = RESOURCE_KINDS[kind].namespaced
        ? "other/a"
        : `/${TENANT_KINDS.includes(kind) ? "other" : "shop"}`;
      assert.match(await write(tenant, kind, id, {}), /^Permission denied/, kind);
    }
  });

  it("opens only free ports of the node port range, and keeps those that an operator opened", async () => {
    const balancer = (port: number, more = {}) => ({
      spec: { type: "LoadBalancer", ports: [{ port, ...more }] },
    });
    const pod = { spec: buildPodSpec({ ports: [{ containerPort: 80, hostPort: 2377 }] }) };
    assert.match(await write(tenant, "Pod", "shop/p", pod), /hostPort 2377 requires/);
    assert.match(await write(tenant, "Service", "shop/a", balancer(22)), /port 22 requires/);
    assert.equal(await write(ROOT, "Service", "other/a", balancer(80, { nodePort: 30_001 })), "");
    assert.match(await write(tenant, "Service", "shop/a", balancer(30_001)), /already allocated/);
    const free = { spec: { ...balancer(30_002).spec, allocateLoadBalancerNodePorts: false } };
    assert.equal(await write(tenant, "Service", "shop/a", free), "");
    assert.equal(await write(ROOT, "Service", "shop/a", balancer(53)), "");
    assert.equal(await write(tenant, "Service", "shop/a", balancer(53, { targetPort: 5353 })), "");
  });

  it("cannot route a Service to any address, or change the addresses of an operator", async () => {
    const isTrusted = async (token: string, ip: string, field = "addresses") => {
      const metadata = { generation: 1, annotations: { "kvorum.io/any-address": "true" } };
      const subsets = [{ [field]: [{ ip }] }];
      assert.equal(await write(token, "Endpoints", "shop/db", { metadata, subsets }), "");
      const row = getResource(node.state.workloads.view().resources, "Endpoints", "shop", "db");
      return allowsAnyAddress(row?.object ?? assert.fail());
    };
    assert.equal(await isTrusted(tenant, "192.0.2.1"), false);
    assert.equal(await isTrusted(ROOT, "192.0.2.1"), true);
    assert.equal(await isTrusted(tenant, "192.0.2.1"), true);
    assert.equal(await isTrusted(tenant, "192.0.2.1", "notReadyAddresses"), true);
    assert.equal(await isTrusted(tenant, "192.0.2.2"), false);
  });

  it("cannot assign itself route hosts, or a label that another namespace's policy selects", async () => {
    const edit = (metadata: object) => write(tenant, "Namespace", "/shop", { metadata });
    assert.match(
      await edit({ annotations: { "kvorum.io/hosts": "a.test" } }),
      /requires.*operator/,
    );
    const ingress = [{ from: [{ namespaceSelector: { matchLabels: { tier: "trusted" } } }] }];
    const policy = { spec: { podSelector: {}, ingress } };
    assert.equal(await write(ROOT, "NetworkPolicy", "other/a", policy), "");
    assert.match(await edit({ labels: { tier: "trusted" } }), /label tier requires/);
    assert.equal(await edit({ labels: { color: "red" } }), "");
  });

  const setLabels = (token: string, labels: object, metadata: object = {}) =>
    write(token, "Namespace", "/shop", { metadata: { labels, ...metadata } });

  async function configureWebhook(namespaceSelector: object): Promise<void> {
    const service = { namespace: "other", name: "policy" };
    const webhooks = [buildWebhook({ service }, ["leases"], { namespaceSelector })];
    assert.equal(await write(ROOT, "ValidatingWebhookConfiguration", "/policy", { webhooks }), "");
  }

  /** Returns why the tenant cannot delete an object, by default its namespace, or an empty string. */
  async function tryDeletion(kind: Kind = "Namespace", id = "/shop"): Promise<string> {
    const [namespace = "", name = ""] = id.split("/");
    const result = await node.backend.call("Kubernetes.Delete", {
      target: { kind, namespace, name },
      deletion: {},
      evict: false,
      dryRun: true,
      options: { ...WRITE, token: tenant },
    });
    return result.kind === "failed" ? result.failure.message : "";
  }

  for (const kind of ["ResourceQuota", "LimitRange"] as const)
    it(`can lift its own ${kind}, but not an operator's`, async () => {
      const set = (token: string, size: string, more: object = {}) => {
        const limits = [{ type: "PersistentVolumeClaim", max: { storage: size } }];
        const spec = kind === "LimitRange" ? { limits } : { hard: { "requests.storage": size } };
        return write(token, kind, "shop/limit", { spec, ...more });
      };
      const marked = { metadata: { annotations: { "kvorum.io/self-imposed": "true" } } };
      for (const size of ["1", "2"]) assert.equal(await set(tenant, size), "");
      assert.equal(await tryDeletion(kind, "shop/limit"), "");

      assert.equal(await set(ROOT, "3", marked), "");
      assert.equal(await set(tenant, "3", marked), "");
      assert.match(await set(tenant, "4", marked), /changing an operator's/);
      const ownerReferences = [{ apiVersion: "v1", kind: "Secret", name: "gone", uid: "gone" }];
      assert.match(await set(tenant, "3", { metadata: { ownerReferences } }), /an operator's/);
      if (kind === "ResourceQuota")
        assert.match(await set(tenant, "3", { status: { used: { pods: "0" } } }), /an operator's/);
      const pod = `shop/${kind.toLowerCase()}`;
      assert.equal(await write(tenant, "Pod", pod, { spec: buildPodSpec() }), "");
      assert.match(await write(tenant, "Pod", pod, { status: { phase: "Succeeded" } }), /usage/);
      assert.match(await tryDeletion(kind, "shop/limit"), /deleting an operator's/);
      assert.match(await tryDeletion(), /could be recreated/);

      assert.equal(await set(ROOT, "3", marked), "");
      assert.equal(await tryDeletion(), "");
    });

  it("cannot give a new or existing namespace a label that exempts it from a webhook", async () => {
    await configureWebhook({ matchExpressions: [{ key: "exempt", operator: "DoesNotExist" }] });
    const labels = { exempt: "yes" };
    assert.match(await setLabels(tenant, labels), /would exempt/);
    const token = await createToken("fresh", SHOP.replace("shop", "fresh"));
    assert.match(
      await write(token, "Namespace", "/fresh", { metadata: { labels } }),
      /would exempt/,
    );
    assert.equal(await setLabels(ROOT, labels), "");
    assert.equal(await setLabels(tenant, { ...labels, color: "blue" }), "");
    assert.equal(await tryDeletion(), "");
  });

  it("cannot exempt its namespace from the binding of an admission policy", async () => {
    const namespaceSelector = { matchExpressions: [{ key: "unbound", operator: "DoesNotExist" }] };
    const spec = {
      policyName: "a",
      validationActions: ["Deny"],
      matchResources: { namespaceSelector },
    };
    assert.equal(await write(ROOT, "ValidatingAdmissionPolicyBinding", "/a", { spec }), "");
    assert.match(await setLabels(tenant, { unbound: "yes" }), /would exempt .*PolicyBinding "a"/);
  });

  it("can undo its own opt-in to a webhook, but not an operator's", async () => {
    const labels = { checked: "yes" };
    await configureWebhook({ matchLabels: labels });
    assert.equal(await setLabels(tenant, labels), "");
    assert.equal(await tryDeletion(), "");
    assert.equal(await setLabels(tenant, {}), "");

    assert.equal(await setLabels(ROOT, labels), "");
    const annotations = { "kvorum.io/self-imposed-labels": "checked" };
    assert.equal(await setLabels(tenant, labels, { annotations }), "");
    assert.match(await setLabels(tenant, {}), /would exempt/);
    assert.match(await tryDeletion(), /webhook "hook.example.com" selects/);
    const ownerReferences = [{ apiVersion: "v1", kind: "Namespace", name: "gone", uid: "gone" }];
    assert.match(await setLabels(tenant, labels, { ownerReferences }), /changing the owners/);
  });

  it("cannot delete its namespace to lose a label that another namespace's policy excludes", async () => {
    assert.equal(await setLabels(ROOT, { untrusted: "yes" }), "");
    const matchExpressions = [{ key: "untrusted", operator: "DoesNotExist" }];
    const spec = {
      podSelector: {},
      ingress: [{ from: [{ namespaceSelector: { matchExpressions } }] }],
    };
    assert.equal(await write(ROOT, "NetworkPolicy", "other/b", { spec }), "");
    assert.match(await tryDeletion(), /NetworkPolicy excludes/);
  });

  it("gets a catalog name without a suffix only if it may register that name", async () => {
    const token = await createToken("web", `${SHOP} service "web-shop" { policy = "write" }`);
    for (const name of ["web", "payments", "payments"]) {
      const deployment = buildDeployment(name, buildPodSpec(), { replicas: 0 });
      assert.equal(await write(token, "Deployment", `shop/${name}`, deployment), "");
    }
    const names = await until("both workloads have services", () => {
      const rows = [...node.state.workloads.view().services.entries()].filter(
        ([, { spec }]) => spec.Owner?.Kind === "Deployment",
      );
      return rows.length === 2 && rows.map(([, { spec }]) => spec.Name).sort();
    });
    assert.match(names.join(), /^payments-shop-\w+,web-shop$/);
  });

  it("sees the metrics of only the services that it may read, in both formats", async () => {
    for (const service of ["mine", "theirs"])
      platform.metrics.counter("traffic.connections", "Connections", { service }).add(1);
    const rules = 'agent_prefix "" { policy = "read" } service "mine" { policy = "read" }';
    const token = await createToken("scraper", `${SHOP} ${rules}`);
    for (const query of ["", "?format=prometheus"]) {
      const text = await call(`agent/metrics${query}`, token);
      assert.deepEqual([text.includes("mine"), text.includes("theirs")], [true, false], query);
    }
  });
});
