import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildResourcePutChange } from "../../../../../src/model/index.ts";
import type { AnyKubeObject } from "../../../../../src/model/kubernetes/index.ts";
import type { OrchestratorContext } from "../../../../../src/server/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { APPS, buildDeployment, CORE, TestApi } from "../../../../support/kubernetes-api.ts";
import { TestCluster, WRITE } from "../../../server/cluster.ts";

/** Returns the names and versions of the next events of a watch. */
async function readEvents(api: TestApi, path: string, version: unknown, count: number) {
  const next = await api.watchEvents(path, `resourceVersion=${version}`);
  const events: { readonly name?: string; readonly resourceVersion?: string }[] = [];
  while (events.length < count) {
    const { name = "", resourceVersion = "" } = (await next()).object.metadata;
    events.push({ name, resourceVersion });
  }
  return events;
}

describe("a watch that resumes from an event's version", () => {
  it("gets all later events on any server, also of objects that were written together [slow]", async () => {
    const contexts: OrchestratorContext[] = [];
    await using cluster = await TestCluster.start(2, undefined, {
      orchestrator: (context) => {
        contexts.push(context);
        return createOrchestrator(context);
      },
    });
    await cluster.leader.backend.call("Kubernetes.Enable", { rotate: false, options: WRITE });
    await using leader = await TestApi.start(cluster.leader);
    await using follower = await TestApi.start(cluster.followers[0] ?? assert.fail());
    const pods = `${CORE}/pods`;
    const start = (await leader.send("GET", pods)).at("metadata.resourceVersion");
    await leader.create(`${APPS}/deployments`, buildDeployment("web", undefined, { replicas: 4 }));
    const events = await readEvents(leader, pods, start, 4);
    for (const [at, { resourceVersion }] of events.entries())
      assert.deepEqual(
        await readEvents(follower, pods, resourceVersion, 3 - at),
        events.slice(at + 1),
      );

    // A leader of an earlier version writes such objects in one log entry.
    const maps = `${CORE}/configmaps`;
    const changes = ["a", "b"].map((name) => {
      const metadata = { name, namespace: "default", uid: name, creationTimestamp: "" };
      return buildResourcePutChange({ kind: "ConfigMap", metadata } as AnyKubeObject, 0);
    });
    const { index } = await (contexts[0] ?? assert.fail()).write(changes, { atomic: true });
    const names = (await readEvents(leader, maps, index, 2)).map(({ name }) => name);
    assert.deepEqual(names, ["a", "b"]);
  });
});
