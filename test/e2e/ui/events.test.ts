import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { assertAccessible } from "./accessibility.ts";
import { click, DevAgent, useBrowser } from "./fixture.ts";
import { startWebhook } from "./webhook.ts";

describe("the event and notification pages of the web UI", { timeout: 300_000 }, () => {
  const open = useBrowser();
  const agent = new DevAgent("n1");
  const deploy = (name: string, service: object): Promise<string> =>
    agent.call("POST", "workload/compose/deploy", {
      name,
      compose: JSON.stringify({ services: { app: { image: "process", ...service } } }),
    });

  it("adds, tests and removes a receiver, and adds and ends a silence", async (t) => {
    const page = await open(t, `${agent.origin}/ui/dc1/notifications`);
    if (page === undefined) return;
    using webhook = await startWebhook(agent.address);
    const dialog = page.getByRole("dialog");
    await click(page, "Add receiver");
    await dialog.getByLabel("Name").fill("ops");
    await dialog.getByLabel("URL").fill(webhook.url);
    await assertAccessible(page);
    await click(dialog, "Add receiver");
    await click(page, "Send test");
    await page.getByText("ops accepted the test message").waitFor();
    assert.equal(webhook.messages.length, 1);
    assert.equal(
      JSON.parse(await agent.call("GET", "notify")).Receivers[0].UIURL,
      `${agent.origin}/ui/`,
    );

    await click(page, "Add silence");
    await dialog.getByLabel("node or volume").fill("service/web");
    await click(dialog, "Add silence");
    await dialog.waitFor({ state: "detached" });
    await page.getByRole("rowheader", { name: "service/web" }).waitFor();
    await assertAccessible(page);
    await click(page, "End now");
    await page.getByText("Nothing is silenced").waitFor();
    await click(page, "Remove");
    await click(dialog, "Remove");
    await page.getByText("Problems are not sent anywhere").waitFor();
  });

  it("shows the registrations and changes of health on a service's page", async (t) => {
    const Check = { TTL: "1h", Status: "passing" };
    for (const ID of ["pay-1", "pay-2"])
      await agent.call("PUT", "agent/service/register", { ID, Name: "pay", Check });
    const page = await open(t, `${agent.origin}/ui/dc1/services/pay/instances`);
    if (page === undefined) return;
    await page.getByText("was registered (pay-2").waitFor();
    await agent.call("PUT", "agent/check/fail/service:pay-2");
    await page.getByText(/became critical.*pay-2/).waitFor();
    await page.getByRole("list", { name: "Problems" }).getByText("1 of 2").waitFor();
    await agent.call("PUT", "agent/service/deregister/pay-2");
    await page.getByText("was deregistered (pay-2").waitFor();
  });

  it("shows a scaling event in every supported language", async (t) => {
    for (const scale of [1, 2]) await deploy("shop", { command: ["sleep", "600"], scale });
    const texts = {
      "en-US": "was scaled from 1 to 2",
      "ru-RU": "число реплик изменено с 1 на 2",
      "zh-CN": "副本数从 1 调整为 2",
    };
    for (const [locale, text] of Object.entries(texts)) {
      const page = await open(t, `${agent.origin}/ui/dc1/events?show=scaling`, { locale });
      if (page === undefined) return;
      await page.getByText(`shop_app ${text}`).waitFor();
    }
  });

  it("updates one line for a task that keeps failing, and links to its logs", async (t) => {
    const page = await open(t, `${agent.origin}/ui/dc1/events?show=tasks`);
    if (page === undefined) return;
    // Every task but the first waits for the file `resume`.
    const pause = `cd ${agent.directory}; mkdir first || until [ -e resume ]; do sleep 0.1; done`;
    await deploy("crm", {
      command: ["sh", "-c", `${pause}; echo no database; exit 3`],
      deploy: { restart_policy: { delay: "500ms", max_attempts: 3 } },
    });
    const failures = page.getByRole("listitem").filter({ hasText: "crm_app had a task fail" });
    const link = failures.getByRole("link", { name: "Last log lines" });
    await link.focus();
    writeFileSync(join(agent.directory, "resume"), "");
    await failures.getByText(/[3-9] times/).waitFor();
    assert(await link.evaluate((element) => element.matches(":focus")), "the link keeps the focus");
    assert.equal(await failures.count(), 1);
    assert.match(await failures.innerText(), /node n1.*exit code 3/);
    await assertAccessible(page);
    await link.click();
    await page.getByRole("region", { name: "Logs" }).getByText("no database").waitFor();
  });
});
