// Sends every kind of change twice, and with a lost response.
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";
import type { Page, Request, Route } from "playwright-core";
import { CHANGES, type ChangeDefinition, type ChangeKind } from "../../../src/ui/changes/table.ts";
import { until } from "../../support/until.ts";
import { AdminSite } from "./admin-site.ts";
import { CHANGE_CASES, type PreparedChange } from "./change-cases.ts";
import { useBrowser } from "./fixture.ts";

const UNKNOWN_OUTCOME = /may or may not have been applied/;

/** Passes the requests of a change to `handle`, and returns the list to which they are added. */
async function interceptChange(
  page: Page,
  { method, route: start }: ChangeDefinition,
  handle: (route: Route, count: number) => Promise<void>,
): Promise<readonly Request[]> {
  const requests: Request[] = [];
  await page.route(
    ({ pathname }) => pathname.startsWith(`/${start}`),
    (route) =>
      route.request().method() === method
        ? handle(route, requests.push(route.request()))
        : route.fallback(),
  );
  return requests;
}

function respond(route: Route, change: PreparedChange): Promise<void> {
  return "stubbedResponse" in change
    ? route.fulfill({ json: change.stubbedResponse })
    : route.continue();
}

/** Waits until no action runs and the change has happened, and returns the errors on the page. */
async function settle(page: Page, change: PreparedChange): Promise<readonly string[]> {
  await page.locator("button[aria-busy]").first().waitFor({ state: "detached" });
  if ("hasHappenedOnce" in change)
    await until("the change has happened once", change.hasHappenedOnce);
  return (await page.locator('[role="alert"]:not(small)').allInnerTexts()).filter(Boolean);
}

describe("every change in the web UI", { timeout: 900_000 }, () => {
  const open = useBrowser();
  const site = new AdminSite();
  before(() =>
    until("the node runs tasks", async () => (await site.send("GET engine/nodes"))[0]?.Description),
  );

  async function prepare(t: TestContext, kind: ChangeKind, suffix: string) {
    const page = await open(t, "about:blank");
    if (page === undefined) return undefined;
    const cleanUp = (resource: Disposable): void => t.after(() => resource[Symbol.dispose]());
    const change = await CHANGE_CASES[kind]({ site, page, name: `${kind}-${suffix}`, cleanUp });
    await change.button.waitFor();
    return { page, change };
  }

  for (const [kind, definition] of Object.entries(CHANGES) as [ChangeKind, ChangeDefinition][]) {
    it(`${kind} shows that it is running, and is sent once however often it is pressed`, async (t) => {
      const prepared = await prepare(t, kind, "twice");
      if (prepared === undefined) return;
      const { page, change } = prepared;
      let isHeld = true;
      const requests = await interceptChange(page, definition, async (route) => {
        await until("the request is released", () => !isHeld);
        await respond(route, change);
      });
      await change.button.dblclick();
      await change.button.and(page.locator("[aria-busy]")).waitFor();
      await change.button.press("Enter");
      await until("the request is sent", () => requests.length > 0);
      isHeld = false;
      assert.deepEqual(await settle(page, change), []);
      assert.equal(requests.length, 1);
    });

    const outcome = definition.isKeyed ? "is repeated with its key" : "reports an unknown outcome";
    it(`${kind} ${outcome} if its response is lost`, async (t) => {
      const prepared = await prepare(t, kind, "lost");
      if (prepared === undefined) return;
      const { page, change } = prepared;
      const requests = await interceptChange(page, definition, async (route, count) => {
        if (count > 1) return respond(route, change);
        if ("hasHappenedOnce" in change) assert.ok((await route.fetch()).ok());
        await route.abort("connectionreset");
      });
      await change.button.click();
      if (definition.isKeyed) await until("the request is repeated", () => requests.length > 1);
      else await page.getByRole("alert").getByText(UNKNOWN_OUTCOME).waitFor();
      const errors = await settle(page, change);
      assert.equal(errors.length, definition.isKeyed ? 0 : 1, errors.join());
      assert.equal(requests.length, definition.isKeyed ? 2 : 1);
      const keys = new Set(requests.map((request) => request.headers()["idempotency-key"]));
      assert.equal(keys.size, 1);
    });
  }

  it("ignores the second click of a double click that outlasts the change", async (t) => {
    const prepared = await prepare(t, "receiver-test", "slow-click");
    if (prepared === undefined) return;
    const { page, change } = prepared;
    const requests = await interceptChange(page, CHANGES["receiver-test"], (route) =>
      route.continue(),
    );
    await change.button.click();
    await page.getByText("accepted the test message").waitFor();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    assert.deepEqual(await settle(page, change), []);
    assert.equal(requests.length, 1);
  });

  const FAILURES: Readonly<
    Record<string, readonly [RegExp, (route: Route) => Promise<void>, RegExp]>
  > = {
    "a rate limit": [
      /v1\/kv\/.*cas=/,
      (route) => route.fulfill({ status: 429 }),
      /there are too many/,
    ],
    "an agent that is down beforehand": [
      /idempotency/,
      (route) => route.abort(),
      /^Nothing was changed/,
    ],
    "the loss of every response": [/v1\/kv\/.*cas=/, (route) => route.abort(), UNKNOWN_OUTCOME],
    "a lost leader": [
      /v1\/kv\/.*cas=/,
      (route) =>
        route.fulfill({
          status: 500,
          body: "timed out",
          headers: { "X-Kvorum-Outcome": "unknown" },
        }),
      /may or may not have been applied \(timed out\)/,
    ],
  };
  for (const [at, [cause, [pattern, fail, message]]] of Object.entries(FAILURES).entries())
    it(`reports only what is known after ${cause}, and keeps the draft`, async (t) => {
      const prepared = await prepare(t, "key-save", `failure-${at}`);
      if (prepared === undefined) return;
      const { page, change } = prepared;
      await page.route(pattern, fail);
      await change.button.click();
      await page.getByRole("alert").getByText(message).waitFor();
      assert.equal(await page.getByRole("textbox", { name: "New value" }).innerText(), "new");
    });
});
