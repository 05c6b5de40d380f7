import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import type { Page } from "playwright-core";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { assertAccessible } from "./accessibility.ts";
import { DevAgent, tabTo, useBrowser } from "./fixture.ts";

const WORKER = `  worker:
    image: process
    command: [sleep, "600"]
`;
const PROJECT = `name: shop
services:
  app:
    image: process
    command: [sleep, "600"]
    env_file: conf/app.env
    environment:
      COLOR: \${COLOR}
`;

const toUpload = (name: string, buffer: Buffer) => ({ name, mimeType: "text/plain", buffer });

async function showPlan(page: Page, project: string): Promise<string> {
  await page.getByRole("button", { name: "Show plan" }).click();
  return page.getByRole("list", { name: `Plan for ${project}` }).innerText();
}

describe("deploying a Compose file from the web UI", { timeout: 300_000 }, () => {
  const open = useBrowser();
  const agent = new DevAgent("n1");
  const url = (): string => `${agent.origin}/ui/dc1/compose`;
  const listServices = async (): Promise<readonly string[]> =>
    JSON.parse(await agent.call("GET", "engine/services"))
      .map(({ Spec }: { Spec: { Name: string } }) => Spec.Name)
      .sort();
  const compose = async (...args: readonly string[]): Promise<string> => {
    const env = { PATH: process.env["PATH"], KVORUM_HTTP_ADDR: `${agent.address}:8500` };
    const options = { cwd: agent.directory, env };
    return (await promisify(execFile)(PROGRAM, ["compose", ...args], options)).stdout;
  };

  it("reports errors by line, and deploys only after the plan is confirmed", async (t) => {
    const page = await open(t, url(), { viewport: { width: 360, height: 740 } });
    if (page === undefined) return;
    const windowsText = Buffer.from(`\uFEFF${PROJECT.replaceAll("\n", "\r\n")}`, "utf16le");
    await page.getByLabel("Or open a file").setInputFiles(toUpload("shop.yml", windowsText));
    await page.getByRole("textbox", { name: "Compose file" }).getByText("env_file").waitFor();
    await page.getByRole("button", { name: "Show plan" }).click();
    const errors = page.getByRole("list", { name: "Errors" });
    await errors.getByText("conf/app.env was not uploaded").waitFor();
    await errors.getByText("the variable COLOR is not set").waitFor();
    await assertAccessible(page);
    await errors.getByRole("button", { name: "compose.yaml:6" }).click();
    const selected = await page.evaluate(
      "document.activeElement.shadowRoot.getSelection().toString()",
    );
    assert.equal(selected, "    env_file: conf/app.env");

    await page.getByRole("textbox", { name: "Variables" }).fill("COLOR=red");
    const envFile = toUpload("app.env", Buffer.from("SIZE=2\n"));
    await page.getByLabel("Files that it refers to").setInputFiles(envFile);
    await page.getByRole("textbox", { name: "Path of app.env" }).fill("conf/app.env");
    assert.match(await showPlan(page, "shop"), /Create service shop_app/);
    assert.deepEqual(await listServices(), []);
    await tabTo(page, page.getByRole("button", { name: "Deploy" }));
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "shop_app" }).waitFor();
    assert.match(await agent.call("GET", "engine/services/shop_app"), /"COLOR=red",\s*"SIZE=2"/);

    await page.getByRole("textbox", { name: "Variables" }).fill("COLOR=blue");
    assert.match(await showPlan(page, "shop"), /Update.*Env: COLOR=red.*Env: COLOR=blue/s);
    await assertAccessible(page);
    await page.getByRole("textbox", { name: "Variables" }).fill("COLOR=red");
    await page.getByRole("button", { name: "Deploy" }).waitFor({ state: "hidden" });

    await compose("-p", "shop", "down");
    assert.deepEqual(await listServices(), []);
  });

  it("rejects cross-origin requests", async () => {
    for (const action of ["plan", "deploy"]) {
      const response = await fetch(`${agent.origin}/v1/workload/compose/${action}`, {
        method: "POST",
        headers: { Origin: "http://other.example" },
        body: JSON.stringify({ name: "other", compose: `services:\n${WORKER}` }),
      });
      assert.equal(response.status, 403);
    }
  });

  it("updates a project deployed by `kvorum compose`, and rejects an outdated plan", async (t) => {
    const page = await open(t, url());
    if (page === undefined) return;
    const up = (text: string): Promise<string> => {
      writeFileSync(join(agent.directory, "compose.yaml"), text);
      return compose("up", "-d");
    };
    const text = `name: jobs\nservices:\n${WORKER}`;
    await up(text);
    await page.getByRole("textbox", { name: "Compose file" }).fill(text);
    assert.match(await showPlan(page, "jobs"), /Unchanged service jobs_worker/);
    await page.getByText("already matches").waitFor();

    await page.getByRole("textbox", { name: "Compose file" }).fill(`${text}    scale: 2\n`);
    await page.getByRole("checkbox", { name: "Remove orphans" }).check();
    assert.match(await showPlan(page, "jobs"), /Replicas: 1.*Replicas: 2/s);
    await up(text + WORKER.replace("worker", "extra"));
    await page.getByRole("button", { name: "Deploy" }).click();
    await page.getByText("nothing was deployed").waitFor();
    await page.getByRole("listitem").filter({ hasText: "Remove service jobs_extra" }).waitFor();
    assert.deepEqual(await listServices(), ["jobs_extra", "jobs_worker"]);
    await page.getByRole("button", { name: "Deploy" }).click();
    await page.getByRole("heading", { name: "jobs was deployed" }).waitFor();
    assert.deepEqual(await listServices(), ["jobs_worker"]);
    assert.match(await up(`${text}    scale: 2\n`), /jobs_worker is up to date/);
    await compose("down");
  });
});

describe("the routes that deploy a Compose file", { timeout: 300_000 }, () => {
  const ROOT = "9f1c2d3e-0000-4000-8000-000000000001";
  const agent = new DevAgent("n1", () => [
    `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`,
  ]);
  const send = async (action: string, body: object, token = ROOT) => {
    const response = await fetch(`${agent.origin}/v1/workload/compose/${action}`, {
      method: "POST",
      headers: { "X-Consul-Token": token },
      body: JSON.stringify({ name: "p", ...body }),
    });
    return { status: response.status, text: await response.text() };
  };
  const createToken = async (Name: string, Rules: string): Promise<string> => {
    await until("ACLs are initialized", () =>
      agent.call("PUT", "acl/policy", { Name, Rules }, ROOT),
    );
    return JSON.parse(await agent.call("PUT", "acl/token", { Policies: [{ Name }] }, ROOT))
      .SecretID;
  };
  const container = "services: { app: { image: idle:1 } }";

  it("require operator:write, and the host rule for a bind mount", async () => {
    const reader = await createToken("reader", 'operator = "read"');
    const writer = await createToken("writer", 'operator = "write"\nhost = "deny"');
    const mounting = "services: { app: { image: idle:1, volumes: ['/srv:/srv'] } }";
    for (const action of ["plan", "deploy"]) {
      assert.equal((await send(action, { compose: container }, reader)).status, 403);
      assert.equal((await send(action, { compose: mounting }, writer)).status, 403);
      assert.equal((await send(action, { compose: container }, writer)).status, 200);
    }
  });

  it("reject an oversized body and a malformed one", async () => {
    assert.equal((await send("plan", { compose: "#".repeat(2_200_000) })).status, 413);
    assert.equal((await send("plan", { compose: container, files: { a: "%" } })).status, 400);
  });

  it("use neither the files nor the environment of the agent", async () => {
    const file = join(agent.directory, "private.env");
    writeFileSync(file, "A=1\n");
    const compose = `services:\n  app:\n    image: idle:1\n    env_file: ${file}\n    user: $PATH\n`;
    const { status, text } = await send("plan", { compose });
    assert.equal(status, 400);
    assert.match(text, /compose.yaml:4: .*was not uploaded.*compose.yaml:5: .*PATH is not set/);
  });

  it("report an error from the leader at the line that defines the service", async () => {
    const compose =
      "services:\n  app:\n    image: idle:1\n    secrets: [s]\nsecrets:\n  s: { external: true }";
    assert.match((await send("plan", { compose })).text, /compose.yaml:2: .*secret not found: s/);
  });

  it("plan the removal of a secret once no rollback needs it", async () => {
    const compose =
      "services: { app: { image: idle:1, secrets: [s] } }\nsecrets: { s: { file: s } }";
    const listSecretActions = async (action: string, value: string): Promise<unknown> => {
      const { text } = await send(action, { name: "q", compose, files: { s: btoa(value) } });
      const objects: { kind: string; action: string }[] = JSON.parse(text).objects;
      return objects.filter(({ kind }) => kind === "secret").map(({ action }) => action);
    };
    assert.deepEqual(await listSecretActions("deploy", "1"), ["create"]);
    // A version without tasks counts as healthy, so a rollback would still need its secret.
    await until("a task exists", async () =>
      /"q_s-/.test(await agent.call("GET", "engine/tasks", undefined, ROOT)),
    );
    assert.deepEqual(await listSecretActions("deploy", "2"), ["create"]);
    assert.deepEqual(await listSecretActions("plan", "2"), ["unchanged"]);
    assert.deepEqual(await listSecretActions("plan", "3"), ["create", "remove"]);
    assert.deepEqual(await listSecretActions("deploy", "3"), ["create", "remove"]);
  });
});
