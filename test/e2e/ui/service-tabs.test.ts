import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import type { ServiceSpec, VersionedSpec } from "../../../src/model/workload/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { PROGRAM } from "../../support/programs.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { assertAccessible } from "./accessibility.ts";
import { click, useBrowser } from "./fixture.ts";
import { createScriptService, getUiUrl, send } from "./requests.ts";

const PHONE = { viewport: { width: 360, height: 740 } };
/** A script that runs until it is stopped or this test exits. */
const IDLE = `while kill -0 ${process.pid}; do sleep 1; done`;

describe("the tabs of a service", { timeout: 600_000 }, () => {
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

  const readSpec = async (name: string): Promise<ServiceSpec> =>
    ((await send(server, `GET /v1/workload/service/${name}`)) as VersionedSpec).spec;

  it("show a log in color, search beyond the visible lines, and download it", async (t) => {
    const script = `printf '\\033[31mERROR\\033[0m <b>disk</b>\\n' >&2; sleep 1; seq -f 'line %g.' 600; ${IDLE}`;
    await createScriptService(server, "chatty", script);
    const page = await open(t, getUiUrl(server, "dc1/services/chatty/logs"), PHONE);
    if (page === undefined) return;
    const log = page.getByRole("region", { name: "Logs" });
    await log.getByText("line 600.").waitFor();
    assert.equal(await log.getByText("line 100.").count(), 0);
    await click(page, "Show older lines");
    await log.locator(".stderr .ansi-red", { hasText: "ERROR" }).waitFor();

    await page.reload();
    await page.getByRole("searchbox", { name: "Search the log" }).fill("error <b>");
    await page.getByText("Matching lines: 1 of the last 601").waitFor();
    assert.match(await log.innerText(), /chatty\.1 stderr ERROR <b>disk<\/b>$/);
    await assertAccessible(page);

    const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Download")]);
    const lines = readFileSync(await download.path(), "utf8")
      .trimEnd()
      .split("\n");
    assert.match(lines[0] ?? "", /^\S+Z chatty\.1 stderr ERROR <b>disk<\/b>$/);
    assert.equal(lines.length, 601);
  });

  it("list the runs of a scheduled job, with their results and the last success", async (t) => {
    const marker = `${server.directory}/has-run`;
    await createScriptService(server, "report", `mkdir ${marker} || { ${IDLE}; }`, {
      Mode: { ReplicatedJob: {} },
      Labels: { "kvorum.schedule": "*/2 * * * * *", "kvorum.schedule.timeout": "10s" },
    });
    const page = await open(t, getUiUrl(server, "dc1/services/report/instances"), PHONE);
    if (page === undefined) return;
    const runs = page.getByRole("region", { name: "Recent runs" }).last();
    await runs.getByText("Succeeded").waitFor();
    await runs.getByText("the run took longer than 10s").first().waitFor();
    await page.getByText("Last success:").waitFor();
    await assertAccessible(page);
    await send(server, "DELETE /v1/engine/services/report");
  });

  it("open with the service's address and its failed requests", async (t) => {
    await createScriptService(server, "deaf", IDLE, {
      Labels: { "kvorum.route": `${server.address}:81` },
    });
    const page = await open(t, getUiUrl(server, "dc1/services/deaf/instances"));
    if (page === undefined) return;
    await page.getByText("No requests counted in 5 minutes").waitFor();
    await until(
      "a visit fails",
      async () => (await fetch(`http://${server.address}/`)).status >= 500,
    );
    await page.getByText("1 of 1 in 5 minutes").waitFor();
    assert.match(
      await page.locator(".card.summary").innerText(),
      /^Address\s+127\.\S+\s+Failed requests/i,
    );
  });

  it("link to the service's keys and locks, which link back to the service", async (t) => {
    await createScriptService(server, "mailer", `exec '${PROGRAM}' lock jobs/mail '${IDLE}'`, {
      Labels: { "kvorum.keys.read": "shop/", "kvorum.keys.write": "jobs/" },
    });
    const page = await open(t, getUiUrl(server, "dc1/services/mailer/instances"));
    if (page === undefined) return;
    const lock = page.getByRole("link", { name: "jobs/mail/.lock" });
    await lock.waitFor();
    assert.match(
      await page.locator(".card.summary").innerText(),
      /Reads keys\s+shop\/\s+Writes keys\s+jobs\//i,
    );
    await assertAccessible(page);

    await lock.click();
    const backLink = { name: "service mailer" };
    await page.getByRole("definition").getByRole("link", backLink).waitFor();
    await page.getByText(/locked · service mailer/).click();
    await assertAccessible(page);
    await page.getByRole("group").getByRole("link", backLink).click();
    await page.getByRole("link", { name: "jobs/", exact: true }).click();
    await page.getByRole("link", { name: /^mail/ }).waitFor();
  });

  it("show the last failure in place of a task that has not started or is gone", async (t) => {
    const task = { RestartPolicy: { Delay: 3_600e9 } };
    await createScriptService(server, "crashing", "echo no database; exit 1", { task });
    const page = await open(t, getUiUrl(server, "dc1/services/crashing/instances"));
    if (page === undefined) return;
    await page.getByText("Ended tasks").waitFor();
    await page
      .getByRole("region", { name: "Tasks", exact: true })
      .getByRole("link", { name: "Logs" })
      .click();
    await page.getByText("That task has not started yet").waitFor();
    await page.getByRole("region", { name: "Logs" }).getByText("no database").waitFor();

    await page.goto(getUiUrl(server, "dc1/services/crashing/logs?task=removed"));
    await page.getByText("That task and its log have been removed").waitFor();
    await page.getByRole("region", { name: "Logs" }).getByText("no database").waitFor();
  });

  it("edit a variable without showing passwords or losing other settings", async (t) => {
    const Env = ["COLOR=red", "DB_PASSWORD=hunter2", "DB_URL=pg://app:hunter3@db/shop"];
    const ContainerSpec = { Image: "process", Args: ["sh", "-c", IDLE], Env, StopSignal: "SIGINT" };
    await createScriptService(server, "shop", "", {
      task: { ContainerSpec },
      Labels: { team: "a" },
    });
    const original = await readSpec("shop");
    const page = await open(t, getUiUrl(server, "dc1/services/shop/configuration"), PHONE);
    if (page === undefined) return;
    await page.getByText("DB_URL=pg://app:‹hidden 2›@db/shop").waitFor();
    await assertAccessible(page);
    await click(page, "Edit");
    await page.getByRole("textbox", { name: "Value of COLOR" }).fill("blue");
    await click(page, "Show plan");
    await page.getByText("Its tasks will be replaced").waitFor();
    assert.match(await page.locator(".diff").innerText(), /− +- COLOR=red\s+\+ +- COLOR=blue/);
    assert.doesNotMatch(await page.content(), /hunter/);
    await assertAccessible(page);
    assert.deepEqual(await readSpec("shop"), original);

    await click(page, "Deploy");
    await page.getByText("The change is deployed").waitFor();
    const expected = JSON.parse(JSON.stringify(original).replace("COLOR=red", "COLOR=blue"));
    assert.deepEqual(await readSpec("shop"), expected);
  });

  it("reject a misspelled setting in YAML, and keep a concurrent change", async (t) => {
    await createScriptService(server, "shared", IDLE);
    const page = await open(t, getUiUrl(server, "dc1/services/shared/configuration"));
    if (page === undefined) return;
    await click(page, "Edit");
    await click(page, "All settings as YAML");
    await page.getByRole("textbox", { name: "All settings as YAML" }).press("ControlOrMeta+End");
    await page.keyboard.insertText("  Lables: {}");
    await click(page, "Show plan");
    await page.getByRole("alert").getByText("shared.Lables is not a known field").waitFor();
    await assertAccessible(page);

    const services = [{ ...(await readSpec("shared")), Labels: { team: "b" } }];
    await send(server, "POST /v1/workload/apply", { services });
    await page.locator(".diff .added", { hasText: "team: b" }).waitFor();
    await click(page, "Start again from the current settings");
    await click(page, "Show plan");
    await page.getByText("Your edit changes nothing").waitFor();
  });

  it("run commands in a process task, and restart and remove the service", async (t) => {
    await createScriptService(server, "worker", IDLE);
    const page = await open(t, getUiUrl(server, "dc1/services/worker/terminal"), PHONE);
    if (page === undefined) return;
    await click(page, "Connect");
    await page.getByText("Connected to worker.1").waitFor();
    await page.keyboard.type("printf '\\033[38;2;255;200;0m%s\\n' $((6 * 7))0\n");
    await page.getByRole("region", { name: "Terminal" }).getByText("420").waitFor();
    await assertAccessible(page);
    await page.keyboard.type("exit 3\n");
    await page.getByText("The command exited with code 3").waitFor();

    await page.getByRole("link", { name: "Summary" }).click();
    await click(page, "Restart");
    await page.getByRole("dialog").getByRole("button", { name: "Restart" }).click();
    await page.getByText("Ended tasks").waitFor();
    await click(page, "Remove");
    const dialog = page.getByRole("dialog", { name: "Remove the service worker?" });
    await dialog.getByRole("button", { name: "Remove" }).click();
    await page.getByRole("heading", { name: "Services" }).waitFor();
    await assert.rejects(readSpec("worker"), /404/);
  });
});
