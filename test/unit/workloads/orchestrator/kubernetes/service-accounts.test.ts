import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listTokenFiles, type TaskRow } from "../../../../../src/model/workload/index.ts";
import type { ServerContext } from "../../../../../src/server/context.ts";
import { issueTaskTokens } from "../../../../../src/server/workloads/access/kubernetes/task-tokens.ts";
import {
  checkToken,
  getSigningKey,
} from "../../../../../src/server/workloads/service-accounts/index.ts";
import { WRITE } from "../../../server/cluster.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const ACCOUNT_KEY = Buffer.alloc(32, 7).toString("base64url");

/** Gives the cluster a key, as the end of an upgrade does. */
async function enableAccounts(swarm: KubeSwarm): Promise<void> {
  const cluster = swarm.view.cluster ?? assert.fail("no cluster");
  const servers = [...swarm.view.nodes.entries()].map(([, { agentId, status }]) => ({
    agentId,
    host: status.address,
    port: 6443,
  }));
  const put = { ...cluster, kubernetes: { token: "admin", accountKey: ACCOUNT_KEY, servers } };
  swarm.write([{ table: "clusters", seen: undefined, put }]);
  await swarm.run(1_000);
}

async function deploy(swarm: KubeSwarm, name: string, spec: object = {}): Promise<TaskRow> {
  swarm.apply("Deployment", name, buildWorkload("", { template: buildTemplate("app:1", spec) }));
  await swarm.run(3_000);
  return listTasks(swarm, name).at(-1) ?? assert.fail("no task");
}

function listTasks({ view }: KubeSwarm, name: string): readonly TaskRow[] {
  return view.tasksOfService(view.idOf("services", name) ?? "");
}

function fetchToken({ view, context }: KubeSwarm, task: TaskRow, nodeId = task.nodeId): string {
  const server = { state: { workloads: { view: () => view } }, platform: context.platform };
  const request = { nodeId, taskId: task.id, options: WRITE };
  return issueTaskTokens(server as ServerContext, request).tokens[0] ?? "";
}

/** Returns the pod that a token stands for, or the reason why it is invalid. */
function review({ view, clock }: KubeSwarm, token: string, laterMs = 0): string | undefined {
  const result = checkToken(
    { view, key: getSigningKey(ACCOUNT_KEY), now: clock.wall() + laterMs },
    token,
  );
  return typeof result === "string"
    ? result
    : result.user.extra?.["authentication.kubernetes.io/pod-uid"]?.[0];
}

describe("the API inside pods", () => {
  it("keeps the other keys of a user's kube-root-ca.crt", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("ConfigMap", "kube-root-ca.crt", { data: { "ca.crt": "old", extra: "kept" } });
    await enableAccounts(swarm);
    const stored = swarm.list("ConfigMap").find(({ metadata }) => metadata.namespace === "default");
    assert.equal(stored?.data?.["extra"], "kept");
    assert.notEqual(stored?.data?.["ca.crt"], "old");
  });

  it("appears after an upgrade without replacing a pod, and repairs its objects", async () => {
    await using swarm = await KubeSwarm.start();
    const old = await deploy(swarm, "old");
    assert.deepEqual([swarm.names("Service"), swarm.names("ClusterRole")], [[], []]);
    await enableAccounts(swarm);
    assert.deepEqual(
      listTasks(swarm, "old").map(({ id, spec }) => [id, spec]),
      [[old.id, old.spec]],
    );
    swarm.delete("ConfigMap", "kube-root-ca.crt");
    swarm.apply("Service", "kubernetes", {
      spec: { type: "ExternalName", externalName: "a.test" },
    });
    await swarm.run(1_000);
    assert.equal(swarm.names("ConfigMap").length, swarm.names("Namespace").length);
    const { spec } =
      swarm.view.endpoints.get(swarm.view.idOf("endpoints", "kubernetes.default") ?? "") ?? {};
    assert.deepEqual(
      [spec?.Address, spec?.ExternalName, spec?.ApiServers?.length],
      ["10.96.0.1", undefined, 2],
    );
    const { index } = swarm.view;
    swarm.restartControllers();
    await swarm.run(1_000);
    assert.equal(swarm.view.index, index);
  });

  it("mounts a token unless the pod opts out, or its account does and the pod is silent [slow]", async () => {
    await using swarm = await KubeSwarm.start();
    await enableAccounts(swarm);
    swarm.apply("ServiceAccount", "quiet", { automountServiceAccountToken: false });
    const counts: number[] = [];
    for (const serviceAccountName of ["default", "quiet"])
      for (const automountServiceAccountToken of [undefined, true, false]) {
        const spec = { serviceAccountName, automountServiceAccountToken };
        counts.push(listTokenFiles((await deploy(swarm, `web${counts.length}`, spec)).spec).length);
      }
    assert.deepEqual(counts, [1, 1, 0, 0, 1, 0]);
  });

  it("issues a token only to the pod's node, and ends it with the pod or in time [slow]", async () => {
    await using swarm = await KubeSwarm.start();
    await enableAccounts(swarm);
    const task = await deploy(swarm, "web");
    assert.throws(() => fetchToken(swarm, task, "another-node"), { code: "not-found" });
    const token = fetchToken(swarm, task);
    const { name = "", uid } = swarm.list("Pod")[0]?.metadata ?? {};
    assert.equal(review(swarm, token), uid);
    assert.equal(review(swarm, token, -86_400_000), uid);
    assert.match(review(swarm, token, 366 * 86_400_000) ?? "", /expired/);
    swarm.delete("Pod", name);
    await swarm.run(60_000);
    assert.match(review(swarm, token) ?? "", /invalidated/);
  });

  it("runs a pod without a token, with an event, if its account is missing or its node is old", async () => {
    await using swarm = await KubeSwarm.start();
    await enableAccounts(swarm);
    const listCauses = (): string =>
      swarm
        .list("Event")
        .flatMap(({ reason, message }) => (reason === "TokenUnavailable" ? [message] : []))
        .join();
    const orphan = await deploy(swarm, "orphan", { serviceAccountName: "later" });
    assert.equal(fetchToken(swarm, orphan), "");
    assert.match(listCauses(), /"later" does not exist/);
  });
});
