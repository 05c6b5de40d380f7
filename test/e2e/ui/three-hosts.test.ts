// Follows examples/compose through the web UI: deployment, load, autoscaling and an OOM kill.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import type { Page } from "playwright-core";
import { cannotRun } from "../../support/missing.ts";
import { sleep, until } from "../../support/until.ts";
import {
  EXAMPLE_FILE,
  ExampleCluster,
  missingForExample,
  requestShop,
  STAND_IN_OVERRIDE,
} from "../docker/example-cluster.ts";
import { useBrowser } from "./fixture.ts";

const STEP_TIMEOUT_MS = 240_000;
const POLL_MS = 500;
/** The example's lower bound of replicas, and its CPU target for each of them in cores. */
const MIN_REPLICAS = 3;
const TARGET_CORES = 0.08;

const { services } = STAND_IN_OVERRIDE;
const OVERRIDE = { services: { ...services, app: { ...services.app, mem_limit: "32m" } } };

async function readCpuCores(page: Page): Promise<number> {
  const latest = page.getByRole("figure", { name: "CPU usage" }).locator("data").first();
  return Number(await latest.getAttribute("value"));
}

async function readReplicas(page: Page): Promise<{ running: number; desired: number }> {
  const text = await page
    .getByText(/\d+ of \d+ running/)
    .first()
    .innerText();
  const [, running, desired] = /(\d+) of (\d+)/.exec(text) ?? [];
  return { running: Number(running), desired: Number(desired) };
}

function waitFor(what: string, condition: () => Promise<boolean>): Promise<boolean> {
  return until(what, condition, STEP_TIMEOUT_MS, POLL_MS);
}

describe("the Compose example in the web UI on three hosts", { timeout: 900_000 }, () => {
  const open = useBrowser();
  const cluster = new ExampleCluster();
  before(() => (missingForExample === undefined ? cluster.start({ servesUi: true }) : undefined));
  after(() => cluster[Symbol.asyncDispose]());

  async function deploy(page: Page): Promise<void> {
    await page.getByRole("link", { name: "Services", exact: true }).click();
    await page.getByRole("link", { name: "Deploy", exact: true }).click();
    await page
      .getByRole("textbox", { name: "Compose file" })
      .fill(readFileSync(EXAMPLE_FILE, "utf8"));
    const variables = `REGISTRY=${cluster.registryAddress}\nHTTP_PORT=8080\nDB_PASSWORD=x\nSCALE_WINDOW=20s`;
    await page.getByRole("textbox", { name: "Variables" }).fill(variables);
    await page.getByLabel("Files that it refers to").setInputFiles({
      name: "compose.override.yaml",
      mimeType: "text/yaml",
      buffer: Buffer.from(JSON.stringify(OVERRIDE)),
    });
    await page.getByRole("textbox", { name: "Path of compose.override.yaml" }).waitFor();
    await page.getByRole("button", { name: "Show plan" }).click();
    await page.getByRole("listitem").filter({ hasText: "Create service shop_app" }).waitFor();
    await page.getByRole("button", { name: "Deploy" }).click();
    await page.getByRole("link", { name: "shop_app" }).click();
  }

  /** Runs `action` while a client of each host sends requests that use CPU. */
  async function underLoad(action: () => Promise<void>): Promise<void> {
    let isLoading = true;
    const clients = cluster.hosts.map(async (host) => {
      while (isLoading) if ((await requestShop(host, "/cgi-bin/work")) !== "ok") await sleep(100);
    });
    try {
      await action();
    } finally {
      isLoading = false;
      await Promise.all(clients);
    }
  }

  it("scales with its load, and reports a task that runs out of memory", async (t) => {
    if (missingForExample !== undefined) return cannotRun(t, missingForExample);
    const page = await open(t, `http://${cluster.manager.address}:8500/ui/`);
    if (page === undefined) return;
    const hasMinReplicas = async (): Promise<boolean> => {
      const { running, desired } = await readReplicas(page);
      return running === MIN_REPLICAS && desired === MIN_REPLICAS;
    };
    const busyCores = MIN_REPLICAS * TARGET_CORES;

    await deploy(page);
    await waitFor("the shop responds", async () => (await requestShop(cluster.manager)) === "v1");
    await waitFor("the fewest replicas run", hasMinReplicas);
    await waitFor("the CPU chart is low", async () => (await readCpuCores(page)) < busyCores);

    await underLoad(async () => {
      await waitFor("the CPU chart rises", async () => (await readCpuCores(page)) > busyCores);
      await waitFor(
        "more replicas run",
        async () => (await readReplicas(page)).running > MIN_REPLICAS,
      );
    });
    await waitFor("the replicas shrink", hasMinReplicas);
    await page
      .getByText(/was scaled automatically from \d to 3/)
      .first()
      .waitFor();

    await page.getByRole("link", { name: "Kvorum dc1" }).click();
    await page.getByRole("heading", { name: "Overview" }).waitFor();
    const problem = page
      .getByRole("list", { name: "Problems" })
      .getByRole("listitem")
      .filter({ hasText: "Out of memory" });
    assert.equal(await problem.count(), 0);
    await waitFor(
      "a task starts to leak",
      async () => (await requestShop(cluster.manager, "/cgi-bin/leak")) === "ok",
    );
    const leakedAt = performance.now();
    await problem.waitFor();
    t.diagnostic(`The OOM kill appeared after ${Math.round(performance.now() - leakedAt)} ms`);
    await problem.getByRole("link", { name: "Last log lines" }).click();
    await page
      .getByRole("region", { name: "Logs" })
      .getByText("loading the whole catalog")
      .waitFor();
  });
});
