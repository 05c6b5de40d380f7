import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { after, describe, it } from "node:test";
import type { Page } from "playwright-core";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { FAST_ELECTION_HCL } from "../docker/host.ts";
import { missingForPostgres, POSTGRES_IMAGE, PostgresCluster } from "../docker/postgres-cluster.ts";
import { assertAccessible } from "./accessibility.ts";
import { useBrowser } from "./fixture.ts";

const RESTIC = process.env["KVORUM_TEST_RESTIC"] ?? findCurrentProgram("restic");
const MISSING = missingForPostgres ?? (RESTIC === undefined ? "restic" : undefined);

/** Opens the dialog with a title, lets `fill` complete it, and confirms it. */
async function act(page: Page, name: string, title: string, fill?: () => Promise<unknown>) {
  await page.getByRole("button", { name, exact: true }).first().click();
  const dialog = page.getByRole("dialog", { name: title });
  await fill?.();
  await dialog.getByRole("button", { name }).click();
  await dialog.waitFor({ state: "detached" });
}

describe("the pages of volumes, on three hosts", { timeout: 600_000 }, () => {
  const open = useBrowser();
  const cluster = new PostgresCluster();
  after(() => cluster[Symbol.asyncDispose]());

  const inVolume = async (node: string, script: string): Promise<string> => {
    const host = cluster.host(node);
    const directory = await host.engine("volume", "inspect", "-f", "{{.Mountpoint}}", "files");
    return host.command("sh", "-ec", `cd ${directory}; ${script}`);
  };
  const waitForRemoval = (node: string): Promise<unknown> =>
    until(
      `${node} has deleted the volume`,
      async () => !(await cluster.host(node).engine("volume", "ls", "-q")).includes("files"),
      120_000,
    );

  it("back up, move, restore, drain and remove a volume", async (t) => {
    if (MISSING !== undefined) return cannotRun(t, MISSING);
    const { directory } = cluster;
    process.env["PATH"] = `${dirname(RESTIC ?? "")}:${process.env["PATH"]}`;
    writeFileSync(`${directory}/password`, "example-password");
    await cluster.startHosts((outside) => [
      "-ui",
      `-hcl=${FAST_ELECTION_HCL}`,
      `-hcl=http_config { allow_admin_from = ["${outside}/32"] }`,
      `-hcl=backup { repository = "${directory}/backups" password_file = "${directory}/password" }`,
      `-hcl=audit { enabled = true sink "main" { path = "${directory}/audit.json" } }`,
    ]);
    await cluster.formSwarm();
    await cluster.shell(`kvorum backup init
      for node in h2 h3; do kvorum node update --availability pause $node; done
      kvorum service create -q --no-resolve-image --name app --init \
        --mount src=files,dst=/data ${POSTGRES_IMAGE} sleep 1000
      for node in h2 h3; do kvorum node update --availability active $node; done
      kvorum node update --availability pause h1`);
    await inVolume("h1", "echo first > note");
    const page = await open(t, `http://${cluster.manager.address}:8500/ui/dc1/volumes`);
    if (page === undefined) return;
    const row = page.getByRole("link", { name: "In use files app h1" });
    await row.waitFor();
    await assertAccessible(page);
    await row.click();
    await act(page, "Back up now", "Back up the volume files");
    await page.getByText("Backup finished").waitFor();

    await inVolume("h1", "echo second > note");
    await act(page, "Move", "Move the volume files", () =>
      page.getByLabel("To node").selectOption({ label: "h2" }),
    );
    await page.getByText("Move of files to h2: finished").waitFor();
    await page.getByRole("list", { name: "Stale copies" }).waitFor();
    assert.equal(await inVolume("h2", "cat note"), "second\n");
    await assertAccessible(page);
    await act(page, "Remove", "Remove the stale copy of files on h1?");
    await waitForRemoval("h1");
    await act(page, "Restore", "Restore the volume files?");
    await page.getByText("Restore finished").waitFor();
    assert.equal(await inVolume("h2", "cat note"), "first\n");

    await page.getByRole("link", { name: "h2", exact: true }).click();
    const tasks = page.getByRole("list", { name: "Tasks" });
    await tasks.getByText("Running").waitFor();
    assert.doesNotMatch(await tasks.innerText(), /h1/);
    await act(page, "Drain", "Drain the node h2?", async () => {
      await page.getByLabel("Move its volumes first: files").check();
      await assertAccessible(page);
    });
    await page.getByText("Move of files to h3: finished").waitFor();
    await page.getByRole("button", { name: "Drain" }).waitFor({ state: "detached" });
    assert.equal(await inVolume("h3", "cat note"), "first\n");
    await assertAccessible(page);

    await cluster.shell("kvorum service rm app");
    await page.getByRole("link", { name: "Stale copy files" }).click();
    await page.getByText("Unused").waitFor();
    await act(page, "Remove", "Remove the volume files?", () =>
      page.getByText("Its files on h3, h2 are deleted").waitFor(),
    );
    await waitForRemoval("h3");
    const audit = await cluster.shell("cat audit*.json");
    for (const action of ["backup", "move", "restore", "drain", "info"])
      assert.ok(audit.includes(`/v1/volume/${action}/`), `the audit log lacks ${action}`);
  });
});
