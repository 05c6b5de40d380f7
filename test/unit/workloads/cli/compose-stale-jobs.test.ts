import assert from "node:assert/strict";
import { linkSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { after, describe, it } from "node:test";
import type { NamespaceContents } from "../../../../src/model/workload/index.ts";
import { listStaleJobs } from "../../../../src/workloads/cli/docker/compose/stale-jobs.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { app, readCompose } from "../api/compose/support.ts";

describe("a completed job that a service awaits", () => {
  const directory = createTempDirectory("jobs");
  after(() => removeDirectory(directory));
  writeFileSync(`${directory}/1.sql`, "");
  const editedAt = Math.floor(statSync(`${directory}/1.sql`).ctimeMs);
  const yaml = `${app("depends_on: { job: { condition: service_completed_successfully } }")}
  job: { image: idle:1, depends_on: [db], volumes: ["${directory}:/sql"] }
  db: { image: idle:1 }`;

  /** Lists the stale jobs after a run that was created at index 5, and ended at the time `at`. */
  async function listStale(at: number, createIndexes: Readonly<Record<string, number>>) {
    const workload = await readCompose(yaml);
    const current: object = {
      services: workload.services
        .filter(({ key }) => key in createIndexes)
        .map(({ key, spec }) => ({ id: key, spec, createIndex: createIndexes[key] })),
      tasks: [{ serviceId: "job", createIndex: 5, status: { state: "complete", at } }],
    };
    const project = { ...workload.project, directory };
    return listStaleJobs({ ...workload, project }, current as NamespaceContents);
  }

  it("is stale only if a mounted file changed after its end", async () => {
    assert.deepEqual(await listStale(editedAt - 1, { job: 1, db: 1 }), ["job"]);
    assert.deepEqual(await listStale(editedAt + 1_000, { job: 1, db: 1 }), []);
  });

  it("is stale if its dependency is created after it", async () => {
    assert.deepEqual(await listStale(editedAt + 1_000, { job: 1 }), ["job"]);
    assert.deepEqual(await listStale(editedAt + 1_000, { job: 1, db: 9 }), ["job"]);
  });

  it("is stale if it mounts more than 20,000 files [slow]", async (t) => {
    const many = `${directory}/many`;
    mkdirSync(many);
    t.after(() => removeDirectory(many));
    writeFileSync(`${many}/0`, "");
    const listAfterAllEdits = () => listStale(Number.MAX_SAFE_INTEGER, { job: 1, db: 1 });
    assert.deepEqual(await listAfterAllEdits(), []);
    for (let name = 1; name < 20_000; name++) linkSync(`${many}/0`, `${many}/${name}`);
    assert.deepEqual(await listAfterAllEdits(), ["job"]);
  });
});
