import assert from "node:assert/strict";
import { type Api, defineScenario, select } from "../api.ts";
import { describeResult } from "../requests.ts";

const CORE = "/api/v1/namespaces";
const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const WITHIN_MS = 60_000;
const TENANT_RULES = `
  kubernetes_namespace "tenant" { policy = "write" }
  service_prefix "tenant" { policy = "write" }`;

/** Lists that show the objects of both namespaces to an operator. */
const LISTS = [
  "usage/services",
  "usage/tasks",
  "internal/ui/list/applications",
  "internal/ui/list/services",
  "internal/ui/list/deployments",
  "internal/ui/list/volumes",
  "volumes",
];

type Kubectl = (status: number, method: string, path: string, body?: object) => Promise<unknown>;

/** Checks that a tenant and its service accounts reach only their namespace, in every view. */
export const tenantsFeature = defineScenario(
  { name: "tenants", share: 0.3, requires: ["acls", "engine"] },
  checkTenant,
);

async function checkTenant(api: Api): Promise<void> {
  const enabled = await api.world.leader()?.http("PUT", "/v1/kubernetes/credentials");
  assert.equal(enabled?.status, 200, enabled?.text);
  const tenant = await api.withRules("tenant", TENANT_RULES);
  await deploy(connect(api), "neighbor");
  await deploy(connect(tenant), "tenant");
  await connect(tenant)(403, "GET", `${CORE}/neighbor/pods`);
  await checkViews(api, tenant);
  await checkServiceAccount(api);
}

function connect({ world, token }: Api): Kubectl {
  return async (status, method, path, body) => {
    const leader = world.leader() ?? assert.fail("there is no leader");
    const result = await leader.kubernetes(method, path, { body, token });
    assert.equal(result.status, status, `${method} ${path}: ${describeResult(result)}`);
    return result.json();
  };
}

async function deploy(kubectl: Kubectl, namespace: string): Promise<void> {
  const name = `${namespace}-app`;
  const metadata = { name, labels: { name } };
  await kubectl(201, "POST", CORE, { metadata: { name: namespace } });
  await kubectl(201, "POST", `${CORE}/${namespace}/persistentvolumeclaims`, {
    metadata,
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
  });
  const spec = {
    containers: [{ name, image: "sim/serve", volumeMounts: [{ name, mountPath: "/files" }] }],
    volumes: [{ name, persistentVolumeClaim: { claimName: name } }],
  };
  await kubectl(201, "POST", `/apis/apps/v1/namespaces/${namespace}/deployments`, {
    metadata,
    spec: { selector: { matchLabels: { name } }, template: { metadata, spec } },
  });
}

async function checkViews(api: Api, tenant: Api): Promise<void> {
  const { world } = api;
  for (const path of LISTS) {
    const showsBoth = async (): Promise<boolean> => {
      const text = JSON.stringify(await api.get(path));
      if (text.includes("neighbor") && text.includes("tenant")) return true;
      await world.scheduler.sleep(2_000);
      return false;
    };
    assert.ok(await world.until(showsBoth, WITHIN_MS), `${path} lacks a namespace`);
  }
  for (const path of [
    ...LISTS,
    "internal/ui/overview",
    "agent/journal",
    "usage/nodes",
    "internal/ui/list/configs",
    "workload/projects",
  ]) {
    const { status, text } = await tenant.send("GET", path);
    assert.ok(status === 200 || status === 403, `${path}: ${status} ${text}`);
    assert.doesNotMatch(text, /neighbor/, `${path} shows another namespace`);
  }
  assert.match(JSON.stringify(await api.get("workload/namespace/tenant")), /tenant-app/);
  const node = world.leader()?.name ?? "";
  for (const path of ["usage/nodes", `usage/node/${node}`])
    assert.ok(JSON.stringify(await api.get(path)).includes(node), `${path} lacks ${node}`);
  const id = await tenant.get("usage/services", "0.id");
  assert.match(JSON.stringify(await tenant.get(`usage/service/${id}`)), /tenant-app/);
}

/** An account gets what its bindings grant, but no more than its namespace's tenant has. */
async function checkServiceAccount(api: Api): Promise<void> {
  const operator = connect(api);
  const accounts = `${CORE}/tenant/serviceaccounts`;
  const buildBinding = (name: string): object => ({
    metadata: { name: `robot-${name}` },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name },
    subjects: [{ kind: "ServiceAccount", name: "robot", namespace: "tenant" }],
  });
  await operator(201, "POST", accounts, { metadata: { name: "robot" } });
  const issued = await operator(201, "POST", `${accounts}/robot/token`, { spec: {} });
  const robot = connect(api.withToken(String(select(issued, "status.token"))));
  await robot(403, "GET", `${CORE}/tenant/pods`);
  await operator(201, "POST", `${RBAC}/clusterrolebindings`, buildBinding("admin"));
  assert.equal(select(await robot(200, "GET", `${CORE}/tenant/pods`), "items.length"), 1);
  await robot(403, "GET", `${CORE}/neighbor/pods`);
  await robot(201, "POST", `${RBAC}/namespaces/tenant/rolebindings`, buildBinding("view"));
  await robot(403, "POST", `${RBAC}/namespaces/tenant/rolebindings`, buildBinding("cluster-admin"));
  await operator(200, "DELETE", `${accounts}/robot`);
  await robot(401, "GET", `${CORE}/tenant/pods`);
}
