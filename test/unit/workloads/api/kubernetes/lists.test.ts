import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { getNestedField } from "../../../../../src/lib/util/objects.ts";
import { toArrayOrEmpty } from "../../../../../src/model/kubernetes/schema/index.ts";
import { createOrchestrator } from "../../../../../src/workloads/orchestrator/index.ts";
import { CORE, type Reply, TestApi } from "../../../../support/kubernetes-api.ts";
import { TestCluster } from "../../../server/cluster.ts";

const MAPS = `${CORE}/configmaps`;
const EVENTS = "/apis/events.k8s.io/v1/namespaces/default/events";
const pluck = (reply: Reply, field = "metadata.name"): readonly unknown[] =>
  toArrayOrEmpty(reply.at("items")).map((item) => getNestedField(item, field));

describe("Kubernetes lists", () => {
  let cluster: TestCluster;
  let api: TestApi;
  before(async () => {
    cluster = await TestCluster.start(1, undefined, {
      orchestrator: (context) => ({ ...createOrchestrator(context), start() {} }),
    });
    api = await TestApi.start(cluster.leader);
  });
  after(async () => {
    await api[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });
  const list = (query: string): Promise<Reply> => api.send("GET", `${MAPS}?${query}`);
  const create = (name: string, labels = {}): Promise<Reply> =>
    api.create(MAPS, { metadata: { name, labels }, data: { value: "old" } });

  it("show every page as of the first, whatever changes between pages", async () => {
    for (const name of "abdefg") await create(name, { odd: String("adf".includes(name)) });
    const first = await list("limit=2");
    assert.deepEqual([pluck(first), first.at("metadata.remainingItemCount")], [["a", "b"], 4]);
    await create("c");
    await api.patch(`${MAPS}/d`, { data: { value: "new" } });
    await api.patch(`${MAPS}/d`, { data: { value: "newer" } });
    for (const name of "aeg") await api.send("DELETE", `${MAPS}/${name}`);
    const second = await list(`limit=2&continue=${first.at("metadata.continue")}`);
    assert.deepEqual([pluck(second), second.at("metadata.remainingItemCount")], [["d", "e"], 2]);
    assert.deepEqual(pluck(second, "data.value"), ["old", "old"]);
    const resourceVersion = first.at("metadata.resourceVersion");
    const third = await list(`limit=2&continue=${second.at("metadata.continue")}`);
    assert.deepEqual([pluck(third), third.at("metadata")], [["f", "g"], { resourceVersion }]);
    const exact = await list(`resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`);
    assert.deepEqual(pluck(exact), [..."abdefg"]);
  });

  it("apply a selector before the limit, and then give no count", async () => {
    const first = await list("limit=1&labelSelector=odd%3Dtrue");
    assert.deepEqual([pluck(first), first.at("metadata.remainingItemCount")], [["d"], undefined]);
    await api.patch(`${MAPS}/f`, { metadata: { labels: { odd: null } } });
    const token = first.at("metadata.continue");
    assert.deepEqual(pluck(await list(`labelSelector=odd%3Dtrue&continue=${token}`)), ["f"]);
  });

  it("refuse a malformed token, and expire one from another cluster", async () => {
    assert.equal((await list("continue=nonsense")).status, 400);
    const foreign = Buffer.from("999999  ConfigMap/default/a").toString("base64url");
    assert.equal((await list(`continue=${foreign}`)).status, 410);
  });

  it("have only metadata if the client asks for that", async () => {
    const accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
    const reply = await api.send("GET", `${MAPS}?limit=1`, undefined, { accept });
    assert.deepEqual(pluck(reply, "kind"), ["PartialObjectMetadata"]);
    assert.deepEqual(pluck(reply, "data"), [undefined]);
    assert.notEqual(reply.at("metadata.continue"), undefined);
  });

  it("end a watch with a bookmark beyond the changes that it does not select", async () => {
    const version = (await list("limit=1")).at("metadata.resourceVersion");
    const created = await create("unselected");
    const options = "labelSelector=none&allowWatchBookmarks=true&timeoutSeconds=1";
    const next = await api.watchEvents(MAPS, `resourceVersion=${version}&${options}`);
    const { type, object } = await next();
    assert.equal(type, "BOOKMARK");
    assert.equal(object.metadata.resourceVersion, created.at("metadata.resourceVersion"));
  });

  it("serve the same events in both API groups", async () => {
    const regarding = { kind: "Pod", namespace: "default", name: "web" };
    const eventTime = "2026-01-02T03:04:05.000000Z";
    await api.create(EVENTS, { metadata: { name: "e" }, regarding, eventTime, note: "Started" });
    await api.patch(`${EVENTS}/e`, { series: { count: 2, lastObservedTime: eventTime } });
    const core = await api.send("GET", `${CORE}/events/e`);
    assert.deepEqual(["apiVersion", "message", "involvedObject", "series.count"].map(core.at), [
      "v1",
      "Started",
      regarding,
      2,
    ]);
    const selected = await api.send("GET", `${EVENTS}?fieldSelector=regarding.name%3Dweb`);
    assert.deepEqual(pluck(selected, "note"), ["Started"]);
  });
});
