import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import type { Page } from "playwright-core";
import { buildDeployment, buildPodSpec } from "../../support/kubernetes-api.ts";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { assertAccessible } from "./accessibility.ts";
import { click, DevAgent, useBrowser } from "./fixture.ts";

const ROOT = "6f1d0c1e-3b7a-4c55-9d20-5a1e8b9c7d01";
const HELM = findCurrentProgram("helm");
/** A script that runs until it is stopped or this test exits. */
const IDLE = `while kill -0 ${process.pid}; do sleep 1; done`;

const buildService = (script: string) => ({ image: "process", command: ["sh", "-c", script] });

async function confirm(page: Page, action: string): Promise<void> {
  await click(page, action);
  await click(page.getByRole("dialog"), action);
  await page.getByRole("dialog").waitFor({ state: "hidden" });
}

describe("applications in the web UI", { timeout: 600_000 }, () => {
  const open = useBrowser();
  const agent = new DevAgent("n1", () => [
    "-engine=none",
    `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`,
  ]);
  const call = (method: string, path: string, body?: object): Promise<string> =>
    agent.call(method, path, body, ROOT);
  const deploy = (name: string, services: object): Promise<string> =>
    until("the project is deployed", () =>
      call("POST", "workload/compose/deploy", { name, compose: JSON.stringify({ services }) }),
    );
  const listObjects = async (id: string): Promise<readonly string[]> =>
    JSON.parse(await call("GET", `workload/application/${id}?objects`)).Objects.map(
      ({ Name }: { Name: string }) => Name,
    );

  async function logIn(t: TestContext, path: string, token = ROOT): Promise<Page | undefined> {
    const page = await open(t, `${agent.origin}/ui/dc1/${path}`, {
      viewport: { width: 360, height: 740 },
    });
    await page?.getByLabel("Token").fill(token);
    await page?.keyboard.press("Enter");
    return page;
  }

  it("show a project's state and merged logs, and edit, restart, stop and start it", async (t) => {
    const db = buildService(`echo db is up; ${IDLE}`);
    const api = {
      ...buildService(`echo mode $$MODE; test $$MODE = ok || exit 3; ${IDLE}`),
      environment: { MODE: "typo" },
    };
    await deploy("shop", { db, api });
    await deploy("blog", { db });
    const page = await logIn(t, "stacks");
    if (page === undefined) return;
    await page.getByRole("link", { name: /Failing shop shop_api and 1 more/ }).click();
    await page.getByRole("list", { name: "Problems" }).getByText("exit code 3").waitFor();
    await page.getByRole("heading", { name: "Services 2" }).waitFor();
    await assertAccessible(page);

    await page.getByRole("link", { name: "Configuration" }).click();
    await click(page, "Edit");
    await page.getByRole("textbox", { name: "Value of MODE" }).fill("ok");
    await click(page, "Show plan");
    await page.locator(".diff .added", { hasText: "MODE=ok" }).waitFor();
    await assertAccessible(page);
    await click(page, "Deploy");
    await page.getByText("2 of 2 running").waitFor();

    await page.getByRole("link", { name: "Logs" }).click();
    await page.getByText("shop_api.1 mode ok").waitFor();
    await confirm(page, "Restart");
    await page.getByText("shop_db.1 db is up").nth(1).waitFor();
    await confirm(page, "Stop");
    await page.getByText("Stopped").waitFor();
    await confirm(page, "Start");
    await page.getByText("2 of 2 running").waitFor();
  });

  it("remove only the objects that they have named, and volumes only on request", async (t) => {
    const owner = { FrontEnd: "compose", Kind: "project", Name: "crm" };
    const add = (objects: object): Promise<string> =>
      call("POST", "workload/apply", { namespace: "crm", owner, ...objects });
    await deploy("crm", { app: buildService(IDLE) });
    await add({ volumes: [{ Name: "crm_data" }] });
    const page = await logIn(t, "applications/compose/crm");
    if (page === undefined) return;
    const dialog = page.getByRole("dialog", { name: "Remove crm?" });
    await click(page, "Remove");
    await dialog.getByText("crm_app").waitFor();
    await assertAccessible(page);
    await add({ secrets: [{ Name: "crm_key", Data: "eA==" }] });
    await click(dialog, "Remove");
    await dialog.getByText("Nothing was deleted").waitFor();
    await dialog.getByText("crm_key").waitFor();
    await click(dialog, "Remove");
    await page.getByRole("heading", { name: "Applications" }).waitFor();
    assert.deepEqual((await call("GET", "workload/namespace/crm")).match(/crm_(key|data)/g), [
      "crm_data",
    ]);

    await deploy("crm", { app: buildService(IDLE) });
    await page.getByRole("link", { name: /crm/ }).click();
    await click(page, "Remove");
    await dialog.getByRole("checkbox", { name: "their data: crm_data" }).check();
    await dialog.getByLabel("Type crm to confirm").fill("crm");
    await click(dialog, "Remove");
    await until(
      "the volume is gone",
      async () => !(await call("GET", "workload/namespace/crm")).includes("crm_data"),
    );
  });

  it("show a stack to a reader, who cannot remove it", async (t) => {
    await call("POST", "engine/services/create", {
      Name: "mail_smtp",
      Labels: { "com.docker.stack.namespace": "mail" },
      TaskTemplate: { ContainerSpec: { Image: "process", Args: ["sh", "-c", IDLE] } },
    });
    await call("PUT", "acl/policy", { Name: "reader", Rules: 'operator = "read"' });
    const { SecretID } = JSON.parse(
      await call("PUT", "acl/token", { Policies: [{ Name: "reader" }] }),
    );
    const page = await logIn(t, "applications/stack/mail/summary", SecretID);
    if (page === undefined) return;
    await page.getByRole("link", { name: /mail_smtp/ }).waitFor();
    assert.equal(await page.getByRole("button", { name: /Remove|Restart|Stop/ }).count(), 0);
    await page
      .getByRole("link", { name: /mail_smtp/ })
      .first()
      .click();
    await page
      .getByRole("row", { name: /mail_smtp\.1.*Running/ })
      .first()
      .waitFor();
    await page.getByRole("link", { name: "Terminal" }).first().waitFor({ state: "detached" });
    await assert.rejects(
      agent.call("DELETE", "workload/application/stack/mail", undefined, SecretID),
      /403/,
    );
    assert.deepEqual(await listObjects("stack/mail"), ["mail_smtp"]);
    await assert.rejects(agent.call("GET", "internal/ui/list/applications"), /403/);
    await call("DELETE", "workload/application/stack/mail");
    await assert.rejects(listObjects("stack/mail"), /404/);
  });

  it("remove a Helm release except for what the chart keeps, and then its namespace", async (t) => {
    if (HELM === undefined) return cannotRun(t, "helm");
    const page = await logIn(t, "applications?filter=team");
    if (page === undefined) return;
    const { directory: HOME, address } = agent;
    const KUBECONFIG = join(HOME, "kubeconfig");
    const env = {
      PATH: process.env["PATH"],
      HOME,
      KUBECONFIG,
      KVORUM_HTTP_ADDR: `${address}:8500`,
      KVORUM_HTTP_TOKEN: ROOT,
    };
    const run = async (program: string, line: string): Promise<string> =>
      (await promisify(execFile)(program, line.split(" "), { env, cwd: HOME })).stdout;
    writeFileSync(KUBECONFIG, await until("a kubeconfig", () => run(PROGRAM, "kubeconfig")));
    const metadata = { name: "kept", annotations: { "helm.sh/resource-policy": "keep" } };
    const chart = {
      Chart: { apiVersion: "v2", name: "wiki", version: "1.0.0" },
      "templates/pages": buildDeployment("pages", buildPodSpec(buildService(IDLE))),
      "templates/kept": { apiVersion: "v1", kind: "ConfigMap", metadata },
    };
    mkdirSync(join(HOME, "chart/templates"), { recursive: true });
    for (const [name, object] of Object.entries(chart))
      writeFileSync(join(HOME, `chart/${name}.yaml`), JSON.stringify(object, null, 1));
    await run(HELM, "install wiki ./chart -n team --create-namespace");

    await page.getByRole("link", { name: /Running wiki/ }).click();
    await page.getByRole("link", { name: /Running .*pages/ }).waitFor();
    assert.deepEqual(await listObjects("helm/team/wiki"), ["pages", "sh.helm.release.v1.wiki.v1"]);

    const [reader, writer] = await Promise.all(
      ["read", "write"].map(async (Name) => {
        await call("PUT", "acl/policy", {
          Name,
          Rules: `kubernetes_namespace "team" { policy = "${Name}" }`,
        });
        return JSON.parse(await call("PUT", "acl/token", { Policies: [{ Name }] })).SecretID;
      }),
    );
    const read = (path: string) => agent.call("GET", path, undefined, reader);
    assert.deepEqual(
      (await read("internal/ui/list/applications")).match(/(?<="ID": ?")[^"]+/g)?.sort(),
      ["helm/team/wiki", "namespace/team"],
    );
    assert.doesNotMatch(await read("workload/application/helm/team/wiki?objects"), /sh\.helm/);
    for (const id of ["namespace/default", "compose/team"])
      await assert.rejects(read(`workload/application/${id}`), /403/);
    const tenantPage = (await logIn(t, "applications", writer)) ?? assert.fail("no browser");
    await tenantPage.getByRole("link", { name: /Running wiki/ }).click();
    await tenantPage.getByRole("row", { name: /pages Deployment Running/ }).waitFor();
    await assertAccessible(tenantPage);
    await confirm(tenantPage, "Restart");

    await confirm(page, "Remove");
    assert.equal(await run(HELM, "list -q -n team"), "");

    await page.getByRole("link", { name: /No services team/ }).click();
    await click(page, "Remove");
    await page.getByRole("dialog").getByText("kept").waitFor();
    await page.getByLabel("Type team to confirm").fill("team");
    await click(page.getByRole("dialog"), "Remove");
    await until(
      "the namespace is gone",
      async () => !(await call("GET", "internal/ui/list/applications")).includes("team"),
    );
    await assert.rejects(
      call("DELETE", "workload/application/namespace/default"),
      /may not be deleted/,
    );
  });
});
