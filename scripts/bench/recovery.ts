import { execFile } from "node:child_process";
import { readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import { type BenchContext, withClusters } from "./contestants.ts";
import { fill, keyName } from "./fill.ts";

const VALUE_BYTES = 100;
const TIMEOUT_MS = 300_000;

/** Measures `kvorum recover` on full servers: with all disks damaged, and on a running survivor. */
export function benchRecovery(bench: BenchContext): Promise<void> {
  const contestants = bench.contestants.slice(0, 1);
  return withClusters({ ...bench, contestants }, { servers: 3 }, async ([standing]) => {
    if (standing === undefined) return;
    const { servers } = standing.cluster;
    const server = await standing.leader();
    await fill(server, "recovery", { keys: bench.manyKeys, valueBytes: VALUE_BYTES });
    bench.figures.add(0, "Storing the keys: peak memory", "MiB", "less", readPeakMiB(server));
    await Promise.all(servers.map((each) => each.stop()));
    for (const each of servers) {
      truncateSync(join(each.dataDirectory, "raft", "log", "CURRENT"));
      each.start();
    }
    for (const each of servers) await each.waitForHttp();
    await measureRecovery(bench, server, "All disks damaged");
    await Promise.all(servers.map((each) => each.stop()));
    server.start();
    await server.waitForHttp();
    await measureRecovery(bench, server, "One intact server");
  });
}

async function measureRecovery(
  { figures, manyKeys }: BenchContext,
  server: ServerProcess,
  label: string,
): Promise<void> {
  const startedAt = performance.now();
  const args = ["recover", `-data-dir=${server.dataDirectory}`, "-force", "-yes"];
  const { stdout, stderr } = await promisify(execFile)(server.executable, args);
  console.error(stderr + stdout);
  await until(
    "the last key is readable",
    () => server.api.get(keyName("recovery", manyKeys - 1)),
    TIMEOUT_MS,
  );
  figures.add(
    0,
    `${label}: time until a read`,
    "s",
    "less",
    (performance.now() - startedAt) / 1_000,
  );
  figures.add(0, `${label}: peak memory`, "MiB", "less", readPeakMiB(server));
}

function readPeakMiB(server: ServerProcess): number {
  const status = readFileSync(`/proc/${server.process.pid}/status`, "utf8");
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1]) / 1024;
}
