import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Locator, Page } from "playwright-core";
import { buildBenchService } from "../../../scripts/bench/simulated-agents/services.ts";
import { SwarmRun } from "../../../scripts/bench/simulated-agents/swarm-run.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { useBrowser } from "./fixture.ts";
import { getUiUrl } from "./requests.ts";

const NODES = 500;
/** 10,000 tasks: one large service and many small ones. */
const REPLICAS = [5_000, ...Array.from({ length: 50 }, () => 100)];
const MAX_ELEMENTS = 2_500;
const MAX_RESPONSE_BYTES = 500_000;

/** Maps each page's path to an element that appears once the page's data has loaded. */
const PAGES: Readonly<Record<string, (page: Page) => Locator>> = {
  overview: (page) => page.getByText(`1–12 of ${NODES + 1}`),
  "overview?filter=n499": (page) => page.getByRole("article", { name: "n499" }),
  services: (page) => page.getByRole("link", { name: /service0 .* of 5,000 running/ }),
  "services/service0/instances": (page) => page.getByRole("link", { name: /more tasks/ }),
  "services/service1/instances": (page) => page.getByRole("link", { name: /more tasks/ }),
  applications: (page) => page.getByRole("link", { name: /all Stack/ }),
  "applications/stack/all/summary": (page) => page.getByRole("list", { name: "Services" }),
  nodes: (page) => page.getByRole("list", { name: "Nodes" }),
  "nodes/n7/health-checks": (page) => page.getByRole("figure", { name: "CPU usage" }),
  cluster: (page) => page.getByText("is suspected of failure").first(),
  "all-tasks": (page) => page.getByRole("list", { name: "Tasks" }),
};

describe("the web UI with 500 nodes and 10,000 tasks", { timeout: 900_000 }, () => {
  const open = useBrowser();

  it("bounds the size of its pages and responses", async (t) => {
    const page = await open(t, "about:blank");
    if (page === undefined) return;
    const directory = createTempDirectory("large-cluster");
    t.after(() => removeDirectory(directory));
    await using run = await SwarmRun.start({ servers: 1, directory });
    await run.join(NODES);
    for (const [at, replicas] of REPLICAS.entries())
      await run.request("POST", "services/create", {
        Name: `service${at}`,
        ...buildBenchService(at, replicas),
        Labels: { "com.docker.stack.namespace": "all" },
      });
    await run.waitForAllTasks();
    // During a partition, an agent can suspect every other member.
    const json = Array.from({ length: NODES }, (_, at) => ({
      Node: `n${at}`,
      ForMs: 1_000,
      Accusers: ["s1"],
    }));
    await page.route("**/v1/agent/suspicions*", (route) => route.fulfill({ json }));

    for (const [path, findContent] of Object.entries(PAGES)) {
      const startedAt = performance.now();
      await page.goto(getUiUrl(await run.leader(), `dc1/${path}`));
      await findContent(page).waitFor();
      const elapsedMs = Math.round(performance.now() - startedAt);
      // Wait for follow-up requests, so that they are measured too. Ignore the timeout, because a
      // page with a blocking query never becomes idle.
      await page.waitForLoadState("networkidle", { timeout: 2_000 }).catch(() => undefined);
      const elements = await page.locator("*").count();
      const [bytes, url] = await page.evaluate<[number, string]>(`performance
      .getEntriesByType("resource")
      .map(({ decodedBodySize, name }) => [decodedBodySize, name])
      .filter(([, name]) => name.includes("/v1/"))
      .sort(([a], [b]) => b - a)[0]`);
      t.diagnostic(
        `${path}: ${elapsedMs} ms, ${elements} elements, largest response ${bytes} bytes`,
      );
      assert.ok(elements <= MAX_ELEMENTS, `${path} has ${elements} elements`);
      assert.ok(bytes <= MAX_RESPONSE_BYTES, `${url} has ${bytes} bytes`);
    }
  });
});
