import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { it } from "node:test";
import { Level } from "level";
import { verifySstable } from "../../../../src/cluster/storage/level/table-file.ts";
import { createTempDirectory } from "../../../support/processes.ts";
import { SimProcess } from "../../engine/process.ts";
import { SimRandom } from "../../engine/random.ts";
import { Scheduler } from "../../engine/scheduler.ts";
import { NO_FAULTS } from "../../fault-profile.ts";
import { SimDisk } from "../disk.ts";
import { SimLevel } from "./database.ts";

it("LevelDB and the simulated database read each other's files", async () => {
  const scheduler = new Scheduler();
  const random = new SimRandom(1);
  const disk = new SimDisk(1, random, NO_FAULTS);
  const process = new SimProcess(scheduler, "server", 1);
  const finish = async <T>(work: Promise<T>): Promise<T> =>
    (await Promise.all([work, scheduler.run(1_000)]))[0];
  const simulated = new SimLevel({ disk, process }, disk.mountPoint);
  // The larger values span blocks of the log, and cause a compaction.
  const rows = Array.from({ length: 50 }, (_, at) => ({
    key: Buffer.of(0, at),
    value: Buffer.from(random.bytes(at % 10 === 0 ? 40_000 : at)),
  }));
  await finish(simulated.open());
  for (const row of rows) await finish(simulated.batch([row]));
  await finish(simulated.batch([{ key: Buffer.of(0, 0) }]));
  await finish(simulated.close());
  const expected = rows.slice(1).map(({ key, value }) => [key, value]);

  const directory = createTempDirectory("level");
  const paths = disk.listFiles(disk.mountPoint);
  const table = paths.find((path) => path.endsWith(".ldb")) ?? assert.fail("there is no table");
  assert.equal(verifySstable(disk.tree.getFile(table).content), undefined);
  for (const path of paths)
    writeFileSync(join(directory, basename(path)), disk.tree.getFile(path).content);
  const options = { keyEncoding: "buffer", valueEncoding: "buffer", compression: false };
  const real = new Level<Buffer, Buffer>(directory, options);
  const found = await real.iterator().all();
  await real.close();
  assert.deepEqual(found, expected);

  const names = readdirSync(directory);
  disk.restoreImage(
    new Map(names.map((name) => [`/${name}`, readFileSync(join(directory, name))])),
  );
  await finish(simulated.open());
  assert.deepEqual(await finish(simulated.iterator().nextv(rows.length)), expected);
});
