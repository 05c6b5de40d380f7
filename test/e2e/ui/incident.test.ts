// Follows an incident from its notification to its repair in the browser.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { Page } from "playwright-core";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import { missingForEngine } from "../docker/daemon.ts";
import { click, useBrowser } from "./fixture.ts";
import { SecuredCluster } from "./secured-cluster.ts";
import { startWebhook } from "./webhook.ts";

const MESSAGE_TIMEOUT_MS = 240_000;
/** The browser uses a follower, and the task that crashes runs on yet another node. */
const PROJECT = `name: shop
services:
  db:
    image: base:1
    pull_policy: never
    command: [sh, -c, "echo 42 orders > /tmp/index.html; httpd -f -h /tmp"]
    deploy: { placement: { constraints: [node.hostname==node-1] } }
  api:
    image: base:1
    pull_policy: never
    restart: always
    depends_on: [db]
    environment: { DB_HOST: bd }
    deploy: { placement: { constraints: [node.hostname==node-3] } }
    command:
      - sh
      - -c
      - |
        timeout 3 wget -qO- http://$$DB_HOST/ && exec sleep 1000
        echo "FATAL cannot reach the database at $$DB_HOST"
        seq 600 | sed 's/^/closing worker /'
        exit 3
`;

async function findError(page: Page): Promise<void> {
  const log = page.getByRole("region", { name: "Logs" });
  await log.getByText("closing worker 600").first().waitFor();
  await page.getByRole("searchbox", { name: "Search the log" }).fill("fatal");
  await log.getByText("cannot reach the database at bd").first().waitFor();
  assert.doesNotMatch(await log.innerText(), /closing worker/);
}

async function correctVariable(page: Page): Promise<void> {
  await page.getByRole("link", { name: "Configuration" }).click();
  await click(page, "Edit");
  await page.getByRole("textbox", { name: "Value of DB_HOST" }).fill("db");
  await click(page, "Show plan");
  await page.getByRole("listitem").filter({ hasText: "Update service shop_api" }).waitFor();
  assert.match(await page.locator(".diff").innerText(), /− +- DB_HOST=bd\s+\+ +- DB_HOST=db/);
  await click(page, "Deploy");
  await page.getByText("The change is deployed").waitFor();
}

async function checkInTerminal(page: Page): Promise<void> {
  await page.getByRole("link", { name: "shop", exact: true }).click();
  await page.getByRole("link", { name: /Running shop_api base:1/ }).click();
  await page.getByRole("link", { name: "Terminal" }).first().click();
  await click(page, "Connect");
  await page.getByText(/Connected to shop_api\.1.*node-3/).waitFor();
  await page.keyboard.type("wget -qO- http://$DB_HOST/\n");
  await page.getByRole("region", { name: "Terminal" }).getByText("42 orders").first().waitFor();
}

describe("a Compose service with a wrong variable on three hosts", { timeout: 900_000 }, () => {
  const open = useBrowser();

  it("is reported once, repaired in the browser, and reported once as resolved", async (t) => {
    const missing = missingForEngine();
    if (missing !== undefined) return cannotRun(t, missing);
    const page = await open(t, "about:blank");
    if (page === undefined) return;
    await using cluster = new SecuredCluster(3);
    await cluster.start();
    const follower = cluster.getHost(1);
    using webhook = await startWebhook(cluster.network.outside);
    await cluster.run(
      ["notify", "set", "ops", "--type=webhook", `--url=${webhook.url}`, "--delay=15s"],
      follower,
    );
    const file = join(cluster.directory, "compose.yaml");
    writeFileSync(file, PROJECT);
    await cluster.run(["compose", "-f", file, "up", "-d"]);

    const problem = await until(
      "a problem is sent",
      () => webhook.messages[0]?.Problems[0],
      MESSAGE_TIMEOUT_MS,
    );
    assert.match(problem.Headline, /^shop_api: .*on node-3, exit code 3/);
    await page.goto(problem.URL);
    await page.getByLabel("Token").fill(cluster.token);
    await click(page, "Log in");
    await findError(page);
    await correctVariable(page);
    await checkInTerminal(page);

    await until("its end is sent", () => webhook.messages.at(-1)?.Resolved[0], MESSAGE_TIMEOUT_MS);
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByText("No problems found").waitFor();
    await page.getByRole("link", { name: "Notifications" }).click();
    await page.getByRole("row", { name: /ops webhook .* Waiting to be sent: 0/ }).waitFor();
    const sent = webhook.messages.map(({ Problems, Resolved }) => ({
      started: Problems.map(({ ID }) => ID),
      ended: Resolved.map(({ ID }) => ID),
    }));
    assert.deepEqual(sent, [
      { started: [problem.ID], ended: [] },
      { started: [], ended: [problem.ID] },
    ]);
    assert.match(cluster.readAuditLog(follower), /\/v1\/workload\/apply.*\/v1\/workload\/streams/s);
  });
});
