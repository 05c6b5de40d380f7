import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Locator, Page } from "playwright-core";
import type { Deployment } from "../../../src/model/kubernetes/index.ts";
import { Cluster } from "../../support/cluster.ts";
import {
  APPS,
  buildDeployment,
  buildPodSpec,
  CORE,
  TestApi,
} from "../../support/kubernetes-api.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { assertAccessible } from "./accessibility.ts";
import { useBrowser } from "./fixture.ts";
import { createScriptService, getUiUrl, send } from "./requests.ts";

const PHONE = { viewport: { width: 360, height: 740 } };
/** A script that runs until it is stopped or this test exits. */
const IDLE = `while kill -0 ${process.pid}; do sleep 1; done`;

function findProblem(page: Page, subject: string): Locator {
  const problems = page.getByRole("list", { name: "Problems" }).getByRole("listitem");
  return problems.filter({ has: page.getByRole("link", { name: subject, exact: true }) });
}

describe("the overview and the service page", { timeout: 600_000 }, () => {
  const open = useBrowser();
  let cluster: Cluster;
  let server: ServerProcess;

  before(async () => {
    cluster = await Cluster.form({
      servers: 1,
      config: { ui: true, engine: "none", enable_process_tasks: true },
    });
    server = await cluster.leader();
    await until("the swarm is initialized", () => send(server, "GET /v1/engine/swarm"));
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("shows quorum, nodes and failing checks when nothing is deployed", async (t) => {
    const page = await open(t, getUiUrl(server));
    if (page === undefined) return;
    await page.getByText("No problems found").waitFor();
    await page.getByRole("link", { name: /Quorum 1 voter/ }).waitFor();
    await page.getByRole("article", { name: "s1" }).getByText("Leader").waitFor();

    await send(server, "PUT /v1/catalog/register", {
      Node: "legacy",
      Address: "192.0.2.1",
      Service: { Service: "billing" },
      Check: { Name: "disk", ServiceID: "billing", Status: "critical", Output: "<b>full</b>" },
    });
    await findProblem(page, "billing").getByText("<b>full</b>").waitFor();
    // This node has no agent, so its usage is unknown rather than zero.
    assert.equal(
      await page.getByRole("article", { name: "legacy" }).getByText("No data").count(),
      2,
    );
    await assertAccessible(page);

    await findProblem(page, "billing").getByRole("link").click();
    await page.getByRole("link", { name: /Critical billing.*192\.0\.2\.1/ }).waitFor();
    assert.equal(await page.getByRole("figure").count(), 0);
  });

  it("reports services that cannot run, and links to a failed task's last log lines", async (t) => {
    const page = await open(t, getUiUrl(server), PHONE);
    if (page === undefined) return;
    await createScriptService(server, "gpu", IDLE, {
      task: { Placement: { Constraints: ["node.labels.gpu==yes"] } },
    });
    await createScriptService(server, "broken", "echo no such table; exit 3", {
      task: { RestartPolicy: { Condition: "none" } },
    });
    await findProblem(page, "gpu").getByText("Cannot be scheduled").waitFor();
    await findProblem(page, "broken").getByText("exit code 3").waitFor();
    await assertAccessible(page);

    await findProblem(page, "broken").getByRole("link", { name: "Last log lines" }).click();
    await page.getByRole("combobox", { name: "Task" }).waitFor();
    await page.getByRole("region", { name: "Logs" }).getByText("no such table").waitFor();
    await assertAccessible(page);

    await page.goto(getUiUrl(server, "dc1/services"));
    await page.getByRole("link", { name: /Failing gpu Cannot be scheduled/ }).waitFor();
    await page.getByRole("link", { name: /Failing broken/ }).waitFor();
  });

  it("charts the usage of a service and of a node, and loads the library on demand", async (t) => {
    const page = await open(t, getUiUrl(server), PHONE);
    if (page === undefined) return;
    await createScriptService(server, "busy", `while kill -0 ${process.pid}; do :; done`);
    const link = page.getByRole("article", { name: "s1" }).getByRole("link", { name: /busy/ });
    await link.waitFor();
    const chunks: string[] = [];
    page.on(
      "request",
      (request) => request.url().includes("/chunk-") && chunks.push(request.url()),
    );

    await link.click();
    for (const name of ["CPU usage", "Memory usage"]) {
      const chart = page.getByRole("figure", { name });
      await chart.locator("canvas").waitFor();
      await until(
        `${name} is above zero`,
        async () => Number(await chart.locator("data").getAttribute("value")) > 0,
      );
    }
    assert.ok(chunks.length > 0);
    await page
      .getByRole("row", { name: /busy\.1 Running s1 [\d.]+ cores? [\d.]+ [KM]iB/ })
      .waitFor();
    await page.getByRole("button", { name: "60 min" }).click();
    assert.match(page.url(), /window=60m/);
    await assertAccessible(page);
    await send(server, "DELETE /v1/engine/services/busy");

    await page.goto(getUiUrl(server, "dc1/nodes/s1/health-checks"));
    await page.getByRole("figure", { name: "Memory usage" }).locator("data").waitFor();
  });

  it("shows a rollout in progress, and rolls back to a listed version", async (t) => {
    const page = await open(t, getUiUrl(server));
    if (page === undefined) return;
    await createScriptService(server, "shop_web", IDLE, {
      Labels: { "com.docker.stack.namespace": "shop", "kvorum.route": "shop.test/api:8080" },
      Mode: { Replicated: { Replicas: 2 } },
      UpdateConfig: { Parallelism: 1, Delay: 3_600e9 },
    });
    await page.goto(getUiUrl(server, "dc1/tasks/shop_web"));
    await page.getByText("2 of 2 running").waitFor();
    await page.getByText("Stack shop").waitFor();
    await page.getByRole("row", { name: "shop.test/api HTTP route 8080" }).waitFor();

    const path = "/v1/engine/services/shop_web";
    await untilSucceeds("the service is updated", async () => {
      const { Spec, Version } = (await send(server, `GET ${path}`)) as EngineService;
      Spec.TaskTemplate.ContainerSpec.Env = ["RELEASE=2"];
      return send(server, `POST ${path}/update?version=${Version.Index}`, Spec);
    });
    await page.getByRole("link", { name: "Overview" }).click();
    const rollouts = page.getByRole("list", { name: "Rollouts" });
    await page.getByRole("heading", { name: "Rollouts" }).waitFor();
    await rollouts.getByText("1 of 2 updated").waitFor();

    await rollouts.getByRole("link", { name: "shop_web" }).click();
    await page.getByRole("row", { name: "process Env Current" }).waitFor();
    await assertAccessible(page);
    await page.getByRole("button", { name: "Roll back to 1" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Roll back to 1" }).click();
    await until("the first version is restored", async () => {
      const { Spec } = (await send(server, `GET ${path}`)) as EngineService;
      return Spec.TaskTemplate.ContainerSpec.Env === undefined;
    });
  });

  it("explains autoscaling, and does not offer to set the replicas", async (t) => {
    const page = await open(t, getUiUrl(server));
    if (page === undefined) return;
    await createScriptService(server, "elastic", IDLE, {
      Labels: { "kvorum.autoscale.max": "4", "kvorum.autoscale.cpu": "0.5" },
    });
    await page.goto(getUiUrl(server, "dc1/services/elastic/instances"));
    await page.getByText("1 to 4 replicas", { exact: true }).waitFor();
    assert.equal(await page.getByRole("spinbutton", { name: "Replicas" }).count(), 0);
  });

  it("shows the previous run of a Kubernetes workload, and restarts, rolls back and scales it", async (t) => {
    const page = await open(t, getUiUrl(server));
    if (page === undefined) return;
    const { Server, CertificateAuthority, Token } = (await until("credentials", () =>
      send(server, "PUT /v1/kubernetes/credentials"),
    )) as Readonly<Record<"Server" | "CertificateAuthority" | "Token", string>>;
    await using api = TestApi.connect(Server, CertificateAuthority, Token);
    await until(
      "the API listens",
      async () => (await api.send("GET", `${CORE}/pods`)).status === 200,
    );
    const marker = join(server.directory, "started");
    const script = `if mkdir "${marker}"; then echo first run; exit 3; fi; ${IDLE}`;
    const pod = buildPodSpec({ image: "process", command: ["sh", "-c", script] });
    await api.create(`${APPS}/deployments`, buildDeployment("cart", pod));
    await api.create(`${CORE}/services`, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "cart" },
      spec: { selector: { app: "cart" }, ports: [{ port: 80, targetPort: 8080 }] },
    });

    await page.goto(getUiUrl(server, "dc1/services/cart/instances"));
    await page.getByText("Kubernetes Deployment default/cart").waitFor();
    await page
      .getByRole("row", { name: /cart\.default\.svc\.cluster\.local:80 .* 8080/ })
      .waitFor();
    assert.equal(await page.getByRole("button", { name: /Remove|Roll back/ }).count(), 0);

    await page.getByText("1 of 1 running").waitFor();
    // The page may still list a second problem from before the restart, with its own link.
    await findProblem(page, "cart")
      .getByRole("link", { name: "Last log lines" })
      .and(page.locator('[href*="previous=1"]'))
      .first()
      .click();
    await page.getByRole("region", { name: "Logs" }).getByText("first run").waitFor();

    const readSpec = async (): Promise<Deployment["spec"]> =>
      ((await api.send("GET", `${APPS}/deployments/cart`)).body as Deployment).spec;
    const { template } = await readSpec();
    await page.getByRole("link", { name: "Summary" }).click();
    for (const name of ["Restart", "Roll back"]) {
      await page.getByRole("button", { name }).click();
      await page.getByRole("dialog").getByRole("button", { name }).click();
      await page.getByRole("dialog").waitFor({ state: "hidden" });
      assert.equal(isDeepStrictEqual((await readSpec()).template, template), name === "Roll back");
    }
    await page.getByRole("spinbutton", { name: "Replicas" }).fill("2");
    await page.getByRole("button", { name: "Scale" }).click();
    await until("the Deployment is scaled", async () => (await readSpec()).replicas === 2);
  });
});

interface EngineService {
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly TaskTemplate: { readonly ContainerSpec: { Env?: string[] } } };
}
