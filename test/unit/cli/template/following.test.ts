import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { createSeededRandom } from "../../../support/numbers.ts";
import { until } from "../../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../../api/consul/acl-agent.ts";
import { TemplateSite, writeKeys } from "./support.ts";

const TEMPLATE = `{{ service "web|any" | toJSON }} {{ service "blue.web" | toJSON }}
{{ nodes | toJSON }} {{ services | toJSON }} {{ tree "large/" | toJSON }} {{ tree "small/" | toJSON }}`;

/** Makes one random change to the catalog or to the keys. */
function changeStore(next: (below: number) => number): Promise<unknown> {
  const Node = `${next(2) === 0 ? "a" : "B"}${next(4)}`;
  const Service = ["web", "web", "db"][next(3)];
  const ID = `${Service}-${next(2)}`;
  const kind = next(8);
  if (kind === 0) return json("PUT catalog/deregister", { Node });
  if (kind === 1) return json("PUT catalog/deregister", { Node, ServiceID: ID });
  if (kind < 4) {
    const createValue = () => (next(3) === 0 ? undefined : `${next(100)}`);
    const folder = ["large", "small"][next(2)];
    return writeKeys({
      [`${folder}/${next(9)}`]: createValue(),
      [`large/${next(200)}`]: createValue(),
    });
  }
  const Status = ["passing", "passing", "warning", "critical"][next(4)];
  return json("PUT catalog/register", {
    Node,
    Address: `10.0.0.${1 + next(2)}`,
    Service: { ID, Service, Port: 80 + next(2), Tags: [["blue", "green"][next(2)]] },
    Check: { CheckID: ID, Name: ID, ServiceID: ID, Status, Output: '"},{\\' },
  });
}

describe("following large lists [slow]", () => {
  useAclAgent();

  for (const seed of [1, 2])
    it(`shows the rows of a full read in a template and a resolver, with seed ${seed}`, async (t) => {
      const next = createSeededRandom(seed);
      for (let from = 0; from < 200; from += 50) {
        const names = Array.from({ length: 50 }, (_, at) => `large/${from + at}`);
        await writeKeys(Object.fromEntries(names.map((name) => [name, "first"])));
      }
      const [following, fresh] = [new TemplateSite(t, TEMPLATE), new TemplateSite(t, TEMPLATE)];
      following.start();
      using client = agent.client({ token: ROOT });
      await using streaming = await client.resolve("web");
      await using polling = await client.resolve("web", { stream: false });
      await using mirror = await client.mirror("large/", { stream: false });
      for (let step = 0; step < 25; step++) {
        for (let count = next(4); count >= 0; count--) await changeStore(next);
        await using resolver = await client.resolve("web");
        const content = await fresh.render();
        const { value: entries } = await client.kv.list("large/");
        await until(`all agree at step ${step}`, () => {
          assert.equal(following.read(), content);
          assert.deepEqual(streaming.instances, resolver.instances);
          assert.deepEqual(polling.instances, resolver.instances);
          return isDeepStrictEqual(mirror.list(), entries);
        });
      }
    });

  it("keeps the unchanged rows of a resolver and a mirror that use blocking queries", async () => {
    using client = agent.client({ token: ROOT });
    const register = (Node: string) =>
      json("PUT catalog/register", { Node, Address: "10.0.0.1", Service: { Service: "kept" } });
    await register("kept-2");
    await writeKeys({ "kept/2": "2" });
    await using resolver = await client.resolve("kept", { stream: false });
    await using mirror = await client.mirror("kept/", { stream: false });
    const [instance, entry] = [resolver.instances[0], mirror.get("kept/2")];
    await register("kept-1");
    await writeKeys({ "kept/1": "1" });
    await until("both arrive", () => resolver.instances.length === 2 && mirror.size === 2);
    assert.equal(resolver.instances[1], instance);
    assert.equal(mirror.get("kept/2"), entry);
  });

  it("drops a template's modification of a row when the list changes", async (t) => {
    const register = (Node: string) =>
      json("PUT catalog/register", { Node, Address: "10.0.0.1", Service: { Service: "merged" } });
    await register("merged-2");
    const body = '{{ (mergeMap .ServiceMeta (sprig_dict "count" (len $all))).count }}';
    const site = new TemplateSite(
      t,
      `{{ $all := service "merged" }}{{ range $all }}${body}{{ end }}`,
    );
    site.start();
    await site.waitFor("1");
    await register("merged-1");
    await site.waitFor("22");
  });
});
