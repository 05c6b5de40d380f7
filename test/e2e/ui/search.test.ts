import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { Page } from "playwright-core";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { Cluster } from "../../support/cluster.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { assertAccessible } from "./accessibility.ts";
import { useBrowser } from "./fixture.ts";
import { createScriptService, getUiUrl, send } from "./requests.ts";

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.keyboard.press("Control+k");
  await page.getByRole("textbox", { name: "Find anything" }).fill(text);
}

describe("the search of the web UI", { timeout: 300_000 }, () => {
  const open = useBrowser();
  let cluster: Cluster;
  let server: ServerProcess;

  before(async () => {
    cluster = await Cluster.form({ servers: 1, config: { ui: true, engine: "none" } });
    server = await cluster.leader();
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("finds keys in a large store, and leaves the orchestrator inactive", async (t) => {
    const page = await open(t, getUiUrl(server, "dc1/applications"));
    if (page === undefined) return;
    for (let batch = 0; batch < 40; batch++) {
      const keys = Array.from({ length: 60 }, (_, at) => `many/${batch}/${at}`);
      await send(
        server,
        "PUT /v1/txn",
        keys.map((Key) => ({ KV: { Verb: "set", Key } })),
      );
    }
    for (const key of ["app/motd", "zone/motd"]) await send(server, `PUT /v1/kv/${key}`);
    await search(page, "zone/m");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "zone/motd" }).waitFor();

    await search(page, "MOTD");
    await page.getByRole("link", { name: "app/motd Keys" }).waitFor();
    await assertAccessible(page);
    // The other key lies beyond those that are scanned, so the second result is the full search.
    for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await page.keyboard.press(key);
    await page.getByRole("heading", { name: "Keys 2" }).waitFor();
    const overview = (await send(server, "GET /v1/internal/ui/overview")) as ClusterOverview;
    assert.equal(overview.Orchestrated, false);
  });

  it("opens the page of each kind of object", async (t) => {
    await createScriptService(server, "shop_web", "true", {
      Labels: { "com.docker.stack.namespace": "shop", "kvorum.route": "shop.test:8080" },
      Mode: { Replicated: { Replicas: 0 } },
    });
    await send(server, "PUT /v1/catalog/register", { Node: "shop-host", Address: "192.0.2.1" });
    await send(server, "POST /v1/workload/apply", {
      volumes: [{ Name: "shop_data" }],
      secrets: [{ Name: "shop_key", Data: "eA==" }],
    });
    const page = await open(t, getUiUrl(server));
    if (page === undefined) return;
    const names = {
      Stack: "shop",
      Services: "shop_web",
      Nodes: "shop-host",
      Volumes: "shop_data",
      Routes: "shop.test",
      Secrets: "shop_key",
    };
    for (const [kind, name] of Object.entries(names)) {
      await search(page, "shop");
      await page
        .getByRole("dialog")
        .getByRole("link", { name: `${name} ${kind}` })
        .click();
      await page.getByRole("heading", { name, level: 1 }).waitFor();
    }
  });
});
