import assert from "node:assert/strict";
import { join } from "node:path";
import { after, afterEach, before, type TestContext } from "node:test";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";
import { freeLoopback } from "../../support/addresses.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { openBrowser } from "./browser.ts";

const PAGE_TIMEOUT_MS = 90_000;

/**
 * Opens a URL. Reports that the test cannot run, and returns `undefined`, if Chromium is missing.
 */
type OpenPage = (
  t: TestContext,
  url: string,
  options?: BrowserContextOptions,
) => Promise<Page | undefined>;

/**
 * Runs a browser for the current suite. A test fails if one of its pages throws an error or
 * violates the content security policy.
 */
export function useBrowser(): OpenPage {
  let browser: Browser | undefined;
  const errors: string[] = [];
  before(async () => {
    browser = await openBrowser();
  });
  afterEach(async () => {
    for (const context of browser?.contexts() ?? []) {
      // A route's handler that is still forwarding a request fails when its page closes.
      for (const page of context.pages()) await page.unrouteAll({ behavior: "ignoreErrors" });
      await context.close();
    }
    assert.deepEqual(errors.splice(0), []);
  });
  after(() => browser?.close());
  return async (t, url, options = {}) => {
    if (browser === undefined) {
      cannotRun(t, "Chromium, for the web UI tests");
      return undefined;
    }
    const page = await (await browser.newContext({ locale: "en-US", ...options })).newPage();
    page.setDefaultTimeout(PAGE_TIMEOUT_MS);
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("console", (message) => {
      if (message.text().includes("Content Security Policy")) errors.push(message.text());
    });
    await page.goto(url);
    return page;
  };
}

/** A development agent that serves the UI. It runs for the duration of the current suite. */
export class DevAgent {
  readonly directory: string = createTempDirectory("ui");
  address = "";
  #program: RunningProgram | undefined;

  /** `getArgs` returns additional flags when the agent starts. */
  constructor(node: string, getArgs: () => readonly string[] = () => []) {
    before(async () => {
      this.address = `${await freeLoopback()}.1`;
      const addresses = [`-bind=${this.address}`, `-client=${this.address}`];
      this.#program = new RunningProgram({
        command: PROGRAM,
        args: ["agent", "-dev", "-ui", `-node=${node}`, ...addresses, ...getArgs()],
        logFile: join(this.directory, "agent.log"),
      });
      await until("the agent has a leader", async () =>
        (await (await fetch(`${this.origin}/v1/status/leader`)).text()).includes(this.address),
      );
    });
    after(async () => {
      await this.#program?.terminate();
      removeDirectory(this.directory);
    });
  }

  get origin(): string {
    return `http://${this.address}:8500`;
  }

  /** Sends a request below `/v1/` that must succeed, and returns the response's text. */
  async call(method: string, path: string, body?: string | object, token = ""): Promise<string> {
    const response = await fetch(`${this.origin}/v1/${path}`, {
      method,
      headers: token === "" ? {} : { "X-Consul-Token": token },
      body: typeof body === "object" ? JSON.stringify(body) : (body ?? null),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return text;
  }
}

/** Presses the button with exactly this name. */
export function click(scope: Page | Locator, name: string): Promise<void> {
  return scope.getByRole("button", { name, exact: true }).click();
}

/** Opens the change that follows a key's creation, and waits for the value that it has replaced. */
export async function openFirstChange(page: Page, replaced: string): Promise<Locator> {
  const changes = page.locator("details.version");
  await changes.last().getByText("created").waitFor();
  const change = changes.nth(-2);
  await change.locator("summary").click();
  await change.getByText(`− ${replaced}`).waitFor();
  return change;
}

export async function logIn(page: Page, token: string): Promise<void> {
  await page.getByLabel("Token", { exact: true }).fill(token);
  await click(page, "Log in");
}

/** Presses Tab until the target has focus. Fails if it is unreachable by keyboard. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let pressed = 0; pressed < 60; pressed++) {
    if (await target.evaluate((element) => element.matches(":focus"))) return;
    await page.keyboard.press("Tab");
  }
  assert.fail(`Tab does not lead to ${target}`);
}
