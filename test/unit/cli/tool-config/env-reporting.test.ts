import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ClusterProblem } from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { json, kvorum, useAclAgent } from "../../api/consul/acl-agent.ts";
import { createReader, waitForConsumer } from "../consumer-listing.ts";
import { writeKeys } from "../template/support.ts";
import { ToolSite } from "./support.ts";

const PROGRAM = `exec { command = ["/bin/sh", "-c", "echo $a >@DIR/out; exec sleep 600"] }`;

describe("the reports of kvorum env with the settings of envconsul", () => {
  useAclAgent();

  it("follows its prefix, and a service of which only a check changes", async (t) => {
    const register = (Status: string): Promise<unknown> => {
      const Check = { Name: "alive", ServiceID: "db", Status };
      const node = { Node: "n1", Address: "192.0.2.1" };
      return json("PUT catalog/register", { ...node, Service: { Service: "db" }, Check });
    };
    await writeKeys({ "good/a": "1" });
    await register("passing");
    const site = new ToolSite(t, PROGRAM);
    site.startTool("env", "-prefix=good/", "-service-query=db", "-name=shop");
    const { Kind, Name } = await waitForConsumer("key=good/a", "current");
    assert.deepEqual([Kind, Name], ["env", "shop"]);
    await writeKeys({ "good/a": "2" });
    await waitForConsumer("key=good/a", "current");
    await site.waitFor("2\n");
    await register("critical");
    await waitForConsumer("service=db", "current");
  });

  it("reports invalid variables and a denial, which status shows under its name", async (t) => {
    await writeKeys({ "bad/a": "1" });
    const token = await createReader("bad", 'key_prefix "bad/" { policy = "read" }');
    const site = new ToolSite(t, PROGRAM);
    site.env["KVORUM_HTTP_TOKEN"] = token.SecretID;
    site.startTool("env", "-prefix=bad/", "-name=shop");
    await waitForConsumer("key=bad/a", "current");
    await writeKeys({ "bad/LD_PRELOAD": "hunter2" });
    const { Problem } = await waitForConsumer("key=bad/a", "invalid");
    assert.match(Problem?.Message ?? "", /^Cannot set LD_PRELOAD/);

    const id = "consumer/shop/consumer-behind";
    const { ID, Headline } = await until("it is a problem", async () => {
      const { Problems } = await json("GET health/problems");
      return Problems.find(({ Code }: ClusterProblem) => Code === "consumer-behind");
    });
    assert.deepEqual([ID, Headline], [id, "shop: Program does not follow the store"]);
    for (const match of [id, "shop"])
      assert.doesNotMatch(await kvorum(`notify silence ${match} --for 1h`), /Warning/);

    await json(`DELETE acl/token/${token.AccessorID}`);
    await writeKeys({ "bad/LD_PRELOAD": undefined });
    await waitForConsumer("key=bad/a", "denied");
  });
});
