import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { realClock } from "../../../../../src/lib/platform/index.ts";
import { utf8ToByteString } from "../../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import type { RpcBackend } from "../../../../../src/model/index.ts";
import { createNotFoundError } from "../../../../../src/model/kubernetes/schema/index.ts";
import {
  createEngineAdapter,
  sendSwarmRequest,
} from "../../../../../src/workloads/api/docker/swarm/index.ts";
import { ResourceClient } from "../../../../../src/workloads/api/kubernetes/client.ts";
import { explainNotFound } from "../../../../../src/workloads/api/kubernetes/foreign-services.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { APPS, buildDeployment, TestApi } from "../../../../support/kubernetes-api.ts";
import { until } from "../../../../support/until.ts";
import { ADMISSION, buildWebhook, WebhookServer } from "../../../../support/webhooks.ts";
import { TestCluster, WRITE } from "../../../server/cluster.ts";

const DEPLOYMENTS = `${APPS}/deployments`;

describe("a Kubernetes workload with the name of another front end's service", () => {
  let cluster: TestCluster;
  let api: TestApi;
  before(async () => {
    cluster = await TestCluster.start(
      1,
      {},
      { orchestrator: (context) => createOrchestrator(context, {}, createEngineAdapter) },
    );
    api = await TestApi.start(cluster.leader);
    await until("the swarm exists", async () => (await sendToSwarm("GET", "/swarm")) === 200);
  });
  after(async () => {
    await api[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function sendToSwarm(method: string, path: string, body?: object): Promise<number> {
    const request = { method, path, body, query: "", version: "1.41", node: "", registryAuth: "" };
    return (await sendSwarmRequest(cluster.leader.backend, request, WRITE, realClock)).status;
  }

  async function createService(Name: string, Labels = {}): Promise<void> {
    const spec = { Name, Labels, TaskTemplate: { ContainerSpec: { Image: "busybox:1" } } };
    assert.equal(await sendToSwarm("POST", "/services/create", spec), 201);
  }

  it("is not found for reading, editing, scaling or deleting, and the error names the owner", async () => {
    await createService("shop_web", { "com.docker.stack.namespace": "shop" });
    const path = `${DEPLOYMENTS}/shop_web`;
    for (const { status, at } of [
      await api.send("GET", path),
      await api.patch(path, { spec: { paused: true } }),
      await api.patch(`${path}/scale`, { spec: { replicas: 2 } }),
      await api.send("DELETE", path),
    ]) {
      assert.deepEqual([status, at("reason"), at("details.name")], [404, "NotFound", "shop_web"]);
      assert.match(String(at("message")), /not found; service shop_web is .* Swarm stack shop:/);
    }
    const other = await api.send("GET", `${DEPLOYMENTS}/other`);
    assert.equal(other.at("message"), 'deployments.apps "other" not found');
  });

  it("does not see Swarm's secrets in a list", async () => {
    assert.equal(
      await sendToSwarm("POST", "/secrets/create", { Name: "theirs", Data: "YQ==" }),
      201,
    );
    await api.create("/api/v1/namespaces/default/secrets", { metadata: { name: "ours" } });
    const { at } = await api.send("GET", "/api/v1/secrets");
    const items = at("items") as { metadata: { name: string } }[];
    assert.deepEqual(
      items.map(({ metadata }) => metadata.name),
      ["ours"],
    );
  });

  it("has webhooks that see neither Swarm's objects nor the store", async (t) => {
    using hooks = await WebhookServer.start();
    const reviewed: unknown[] = [];
    const refuseAll = hooks.serve((at) => {
      reviewed.push(at("object.metadata.name"));
      return { allowed: false };
    });
    const rules = [{ operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"] }];
    const path = `${ADMISSION}/validatingwebhookconfigurations`;
    const webhooks = [buildWebhook(refuseAll, [], { rules })];
    await api.create(path, { metadata: { name: "all" }, webhooks });
    t.after(() => api.send("DELETE", `${path}/all`));

    await createService("unseen");
    const secret = { Name: "unseen", Data: "YQ==" };
    assert.equal(await sendToSwarm("POST", "/secrets/create", secret), 201);
    await cluster.leader.backend.call("KV.Apply", {
      write: { verb: "set", key: utf8ToByteString("unseen"), value: Buffer.of(), flags: 0n },
      options: WRITE,
    });
    await api.send("POST", DEPLOYMENTS, buildDeployment("seen"));
    assert.deepEqual([reviewed.includes("seen"), reviewed.includes("unseen")], [true, false]);
  });

  it("is created with a warning that names the owner", async () => {
    await createService("taken");
    const { warnings } = await api.create(DEPLOYMENTS, buildDeployment("taken"));
    assert.match(warnings, /service taken is managed by Swarm and was not changed/);
    assert.equal((await api.create(DEPLOYMENTS, buildDeployment("free"))).warnings, "");
  });

  describe("in the error for a missing workload", () => {
    const target = { kind: "Deployment", namespace: "default", name: "web" } as const;
    const notFound = createNotFoundError(target);
    const explain = (call: (method: string) => Promise<object>): Promise<unknown> =>
      explainNotFound(new ResourceClient({ call } as unknown as RpcBackend, ""), target, notFound);
    const respondWith = (FrontEnd: string) => async () => ({
      value: { Name: "web", Owner: { FrontEnd, Kind: "project", Name: "shop" } },
    });

    it("names a Compose project, but not another Kubernetes object", async () => {
      assert.match(String(await explain(respondWith("compose"))), /Compose project shop/);
      assert.equal(await explain(respondWith("kubernetes")), notFound);
    });

    it("reveals nothing to a token that may not read services", async () => {
      const denied = new KvorumError("permission-denied", "Permission denied");
      assert.equal(await explain(() => Promise.reject(denied)), notFound);
    });
  });
});
