import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Route } from "playwright-core";
import { until } from "../../support/until.ts";
import { AdminSite } from "./admin-site.ts";
import { click, useBrowser } from "./fixture.ts";
import { createScriptService } from "./requests.ts";

describe("health, counts and long lists in the web UI", { timeout: 600_000 }, () => {
  const open = useBrowser();
  const site = new AdminSite();
  const register = (Node: string, fields: object): Promise<unknown> =>
    site.send("PUT catalog/register", { Node, Address: "192.0.2.1", ...fields });

  it("shows a node's failing check on its instances, and on the overview", async (t) => {
    await register("full", {
      Service: { Service: "mail" },
      Check: { Name: "ping", ServiceID: "mail", Status: "passing" },
    });
    await register("full", { Check: { Name: "disk", Status: "critical", Output: "no space" } });
    const page = await open(t, site.getUrl("overview"));
    if (page === undefined) return;
    await page.getByRole("link", { name: /Nodes 2 1 with failing checks/ }).waitFor();
    await page.getByRole("article", { name: "full" }).getByText("Critical").waitFor();
    await page.goto(site.getUrl("nodes"));
    await page.getByRole("link", { name: /Critical full.*1 service, 1 unhealthy/ }).click();
    await page.getByRole("link", { name: /Critical mail disk: no space/ }).click();
    await page.getByRole("definition").getByText("Critical").waitFor();
  });

  it("counts the services of the catalog and the workloads together", async (t) => {
    await createScriptService(site.server, "idle", "true", {
      Mode: { Replicated: { Replicas: 0 } },
    });
    const { Total, Rows } = await site.send("GET internal/ui/list/services");
    assert.match(JSON.stringify(Rows), /"consul".*"idle"/);
    assert.equal((await site.send("GET internal/ui/overview?count")).Totals.AllServices, Total);
    const page = await open(t, site.getUrl("overview"));
    await page?.getByRole("link", { name: `Services ${Total} ` }).waitFor();
  });

  it("shows only an instance's own events, and the current output of its check", async (t) => {
    for (const ID of ["web-1", "web-2"]) {
      await site.send("PUT agent/service/register", {
        ID,
        Name: "web",
        Check: { TTL: "1h", Status: "passing" },
      });
      await site.send(`PUT agent/check/fail/service:${ID}?note=${ID}+is+down`);
    }
    const page = await open(t, site.getUrl("services/web/instances/s1/web-1/health-checks"));
    if (page === undefined) return;
    await page.getByRole("listitem").getByText("web-1 is down").waitFor();
    assert.doesNotMatch(await page.locator("main").innerText(), /web-2/);
    await site.send("PUT agent/check/fail/service:web-1?note=another+cause");
    await page.getByRole("article").getByText("another cause").waitFor();
  });

  it("gives the age of a check's output that comes from another node", async (t) => {
    for (const Status of ["passing", "critical"])
      await register("remote", { Check: { Name: "disk", Status, Output: `disk is ${Status}` } });
    const page = await open(t, site.getUrl("nodes/remote/health-checks"));
    await page
      ?.getByRole("article")
      .getByText(/This output was recorded at .* ago/)
      .waitFor();
  });

  it("ranks a node's services and the search before it cuts them", async (t) => {
    for (let count = 0; count < 120; count++)
      await register("busy", { Service: { Service: `app-${count}`, Tags: ["redis"] } });
    await register("busy", {
      Service: { Service: "redis" },
      Check: { Name: "ping", ServiceID: "redis", Status: "critical" },
    });
    const page = await open(t, site.getUrl("nodes/busy/health-checks"));
    if (page === undefined) return;
    const rows = page.getByRole("list", { name: "Services" }).getByRole("link");
    await rows.first().getByText("Critical").waitFor();
    await page.getByText("21 more are not shown").waitFor();
    await click(page, "Show more");
    await rows.nth(120).waitFor();
    await page.getByRole("searchbox").fill('"app-1"');
    await rows.nth(1).waitFor({ state: "detached" });
    assert.match(await rows.innerText(), /app-1\s/);

    await page.keyboard.press("Control+k");
    await page.getByRole("textbox", { name: "Find anything" }).fill("redis");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "redis", level: 1 }).waitFor();
  });

  it("says that a service does not exist", async (t) => {
    const page = await open(t, site.getUrl("services/typo/instances"));
    await page?.getByText("No service with this name is registered").waitFor();
  });

  it("asks before it scales to 0, and does not overwrite another scaling", async (t) => {
    const task = { Placement: { Constraints: ["node.labels.none==yes"] } };
    await createScriptService(site.server, "api", "true", { task });
    const page = await open(t, site.getUrl("services/api/instances"));
    if (page === undefined) return;
    const replicas = page.getByRole("spinbutton", { name: "Replicas" });
    await replicas.fill("2");
    const { Version, Spec } = await site.send("GET engine/services/api");
    const Mode = { Replicated: { Replicas: 3 } };
    await site.send(`POST engine/services/api/update?version=${Version.Index}`, { ...Spec, Mode });
    await page.locator(".subtitle").getByText("0 of 3").waitFor();
    await click(page, "Scale");
    await page.getByText("was scaled to 3 meanwhile").waitFor();
    await replicas.fill("0");
    await click(page, "Scale");
    await click(page.getByRole("dialog", { name: "Scale api to 0?" }), "Scale");
    await page.getByText("was scaled from 3 to 0").waitFor();
  });

  it("does not call a log empty before the nodes have answered", async (t) => {
    await createScriptService(
      site.server,
      "quiet",
      `while kill -0 ${process.pid}; do sleep 1; done`,
    );
    const page = await open(t, "about:blank");
    if (page === undefined) return;
    await page.route(/workload\/logs.*follow/, () => undefined);
    const checks: Route[] = [];
    await page.route(/workload\/logs\/[^&]*$/, (route) => void checks.push(route));
    await page.goto(site.getUrl("services/quiet/logs"));
    const held = await until("the page asks for the whole log", () => checks[0]);
    assert.match(await page.getByRole("region", { name: "Logs" }).innerText(), /Loading/);
    await held.continue();
    await page.getByText("No output yet").waitFor();
  });
});
