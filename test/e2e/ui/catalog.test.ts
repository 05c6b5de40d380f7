import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { until } from "../../support/until.ts";
import { assertAccessible } from "./accessibility.ts";
import { click, DevAgent, useBrowser } from "./fixture.ts";

describe("nodes, keys and URLs in the web UI", { timeout: 300_000 }, () => {
  const open = useBrowser();
  const agent = new DevAgent("n1");
  const remote = new DevAgent("far", () => ["-datacenter=dc2", `-retry-join-wan=${agent.address}`]);
  const url = (path: string): string => `${agent.origin}/ui/${path}`;

  it("derives a node's status from its own checks, and counts its unhealthy services", async (t) => {
    const page = await open(t, url("dc1/nodes"));
    if (page === undefined) return;
    await agent.call("PUT", "agent/service/register", { Name: "orders", Check: { TTL: "1h" } });
    await page.getByRole("link", { name: /Passing n1.*2 services, 1 unhealthy/ }).click();
    await page.getByRole("definition").getByText("Passing").waitFor();
    await page
      .getByRole("listitem")
      .filter({ hasText: /Critical orders/ })
      .waitFor();

    await page.goBack();
    await agent.call("PUT", "agent/check/register", { Name: "disk", TTL: "1h" });
    await page.getByRole("link", { name: /Critical n1.*disk/ }).waitFor();
    await agent.call("PUT", "agent/check/deregister/disk");
  });

  it("shows a folder's values, and undoes a picked change in part only on request", async (t) => {
    const page = await open(t, url("dc1/kv/shop/"));
    if (page === undefined) return;
    const undo = page.getByRole("button", { name: "Undo a change" });
    await undo.click();
    await page.getByText("The history has no changes").waitFor();
    await page.getByRole("button", { name: "Close" }).click();
    for (const name of ["a", "b"]) await agent.call("PUT", `kv/shop/${name}`, { v: "<b>old" });
    await agent.call("DELETE", "kv/shop/?recurse");
    await agent.call("PUT", "kv/shop/b", { v: "new" });
    const pickDelete = async (): Promise<void> => {
      await undo.click();
      await page.getByRole("radio", { name: /Recursive delete shop/ }).check();
      assert.equal(await page.getByRole("radio").count(), 4);
      await assertAccessible(page);
      await click(page, "Show difference");
    };
    await pickDelete();
    await page.getByText("shop/b · written again since, which prevents the undo").waitFor();
    await click(page, "Undo");
    await page.getByText("Keys reverted: 0").waitFor();
    await page.getByText("Nothing was undone").waitFor();
    await click(page, "Close");
    await pickDelete();
    await page.getByRole("checkbox", { name: "Revert the other keys" }).check();
    await page.getByText("shop/a · will be created again").click();
    await page.getByText("shop/b · written again since").waitFor();
    await assertAccessible(page);
    await page.getByRole("button", { name: "Undo", exact: true }).click();
    await page.getByRole("dialog").getByRole("listitem").getByText("shop/b").waitFor();
    await page.getByRole("button", { name: "Close" }).click();
    await page.getByRole("link", { name: /^a .*<b>old/ }).waitFor();
    await page.getByRole("link", { name: /^b .*new/ }).waitFor();
  });

  it("keeps a key's 64-bit flags, and its draft if the key is deleted", async (t) => {
    const flags = "3304740253564472344";
    await agent.call("PUT", `kv/elected?flags=${flags}`, "first");
    const page = await open(t, url("dc1/kv/elected/edit"));
    if (page === undefined) return;
    for (const value of ["edited", "recreated"]) {
      await click(page, "Edit");
      await page.getByRole("textbox", { name: "New value" }).fill(value);
      if (value === "recreated") {
        await agent.call("DELETE", "kv/elected");
        await page.getByText("deleted while you were editing").waitFor();
      }
      await click(page, "Save");
      await page.locator("pre.value").getByText(value, { exact: true }).waitFor();
      assert.match(await agent.call("GET", "kv/elected"), new RegExp(`"Flags": ?${flags}`));
    }
  });

  it("marks only the leader in the node list", async (t) => {
    const page = await open(t, url("dc1/nodes"));
    if (page === undefined) return;
    await agent.call("PUT", "catalog/register", { Node: "external", Address: agent.address });
    await page.getByRole("link", { name: /Not checked external/ }).waitFor();
    await page.getByRole("link", { name: /n1.*Leader/ }).waitFor();
    assert.equal(await page.getByRole("link", { name: /Leader/ }).count(), 1);
  });

  it("leads with the store, folds the workload pages, and shows why a check fails", async (t) => {
    const page = await open(t, url("dc1/overview"));
    if (page === undefined) return;
    await agent.call("PUT", "agent/service/register", { Name: "mail", Check: { TTL: "1h" } });
    await page.getByRole("link", { name: "mail" }).waitFor();
    await agent.call("PUT", "agent/check/fail/service:mail?note=queue+full");
    await page.getByText("queue full").waitFor();
    const menu = page.getByRole("navigation");
    const links = await menu.getByRole("link").allInnerTexts();
    assert.deepEqual(links.slice(0, 3), ["Keys", "Services", "Nodes"]);
    assert.ok(!links.includes("Volumes"));
    await menu.getByText("Workloads").click();
    await menu.getByRole("link", { name: "Volumes" }).waitFor();
    await assertAccessible(page);
  });

  it("shows the holder of a lock, even if the session has no name", async (t) => {
    const page = await open(t, url("dc1/kv/lock/edit"));
    if (page === undefined) return;
    for (const Name of ["billing-worker", ""]) {
      const { ID } = JSON.parse(await agent.call("PUT", "session/create", { Name }));
      await agent.call("PUT", `kv/lock?acquire=${ID}`);
      const description = Name || `Unnamed session ${ID.slice(0, 8)}`;
      await page.getByRole("link", { name: `${description} on node n1` }).click();
      await page.getByRole("listitem").getByText(description).waitFor();
      await page.goBack();
      await agent.call("PUT", `kv/lock?release=${ID}`);
    }
    await page.getByText("nobody").waitFor();
  });

  it("creates a key from Consul's create URL, and refuses to overwrite an existing key", async (t) => {
    const page = await open(t, url("dc1/kv/config/create"));
    if (page === undefined) return;
    const create = async (value: string): Promise<void> => {
      await page.getByRole("textbox", { name: "Name" }).fill("motd");
      await page.getByRole("textbox", { name: "Value" }).fill(value);
      await page.getByRole("button", { name: "Create" }).click();
    };
    await create("привет\n<b>two</b>");
    await page.getByRole("heading", { name: "config/motd" }).waitFor();
    await page.goBack();
    await create("other");
    await page.getByText("This key already exists.").waitFor();
    assert.equal(await agent.call("GET", "kv/config/motd?raw"), "привет\n<b>two</b>");
  });

  const PAGES = {
    Settings: ["setting", "settings", "settings/", "dc1/setting", "dc1/settings"],
    Intentions: [
      "dc1/intentions",
      "dc1/intentions/create",
      "dc1/intentions/0b6e",
      "dc1/services/orders/intentions",
      "dc1/services/orders/intentions/create",
    ],
    "Page not found": ["dc9", "dc9/nodes", "dc1/nothing", "dc1/cluster/x", "dc1/acls/x"],
  };
  for (const [name, paths] of Object.entries(PAGES))
    it(`shows "${name}" under the local datacenter for ${paths.join(", ")}`, async (t) => {
      const page = await open(t, url(""));
      if (page === undefined) return;
      for (const path of paths) {
        await page.goto(url(path));
        await page.getByRole("heading", { name, level: 1 }).waitFor();
        await page.getByRole("link", { name: "Kvorum dc1" }).waitFor();
        if (name === "Intentions") await page.getByText("Intentions are not supported").waitFor();
        if (path.startsWith("dc9")) await page.getByText("no datacenter named “dc9”").waitFor();
      }
      await assertAccessible(page);
    });

  it("uses the datacenter from the URL, and shows no local data for a remote datacenter", async (t) => {
    await until("dc2 is reachable", () => agent.call("GET", "catalog/nodes?dc=dc2"));
    const page = await open(t, url("dc2/nodes"));
    if (page === undefined) return;
    await page.getByRole("link", { name: /far.*Leader/ }).waitFor();
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await click(page, "New key");
    await page.getByRole("textbox", { name: "Name" }).fill("region");
    await page.getByRole("textbox", { name: "Value" }).fill("south");
    await page.getByRole("button", { name: "Create" }).click();
    await page.getByRole("heading", { name: "region" }).waitFor();
    assert.equal(await remote.call("GET", "kv/region?raw"), "south");
    for (const name of ["Cluster", "Events"]) {
      await page.getByRole("link", { name }).click();
      await page.getByRole("heading", { name, level: 1 }).waitFor();
      await page.getByText("only for its own datacenter, dc1").waitFor();
    }
  });
});
