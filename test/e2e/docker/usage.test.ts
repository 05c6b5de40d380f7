import assert from "node:assert/strict";
import { join } from "node:path";
import { after, it } from "node:test";
import { DockerClient, parseDockerHost } from "../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../src/lib/platform/index.ts";
import { parseByteSize } from "../../../src/lib/util/byte-size.ts";
import type { ResourceUsage } from "../../../src/model/index.ts";
import {
  fetchEngineStats,
  toUsageCounters,
} from "../../../src/workloads/agent/usage/engine-stats.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const WAIT_MS = 180_000;
/** Holds 20 MB of shared memory, fills the file cache with 40 MB, and then uses all allowed CPU. */
const SCRIPT = [
  "head -c 20000000 /dev/zero >/dev/shm/held",
  "head -c 40000000 /dev/zero >/cached",
  "while :; do :; done",
].join("; ");

function assertClose(actual: number | undefined, expected: number, what: string): void {
  const isClose = actual !== undefined && Math.abs(actual - expected) <= 0.1 * expected;
  assert(isClose, `${what}: ${actual} is not within 10% of ${expected}`);
}

async function readDockerStats(host: Host, container: string): Promise<ResourceUsage> {
  const format = "{{.CPUPerc}} {{.MemUsage}}";
  const line = await host.engine("stats", "--no-stream", "--format", format, container);
  const [cpu = "", memory = ""] = line.split(" ");
  return { cpuCores: Number.parseFloat(cpu) / 100, memoryBytes: parseByteSize(memory) };
}

it("measures a container within 10% of `docker stats`", { timeout: 600_000 }, async (t) => {
  const missing = missingForEngine();
  if (missing !== undefined) return cannotRun(t, `${missing} (resource usage)`);
  const directory = createTempDirectory("u");
  after(() => removeDirectory(directory));
  using network = new Network(1);
  const [slot] = network.hosts;
  assert(slot !== undefined);
  await using host = new Host({ ...slot, name: "h1", directory: join(directory, "1") });
  const image = join(directory, "busybox.tar");
  await Promise.all([buildBusyboxArchive(image), host.start()]);
  await host.engine("import", image, "busybox:1");
  await host.docker("swarm", "init", "--listen-addr", host.address);
  await host.docker(
    ...["service", "create", "-d", "--no-resolve-image", "--name", "busy", "--limit-cpu", "0.1"],
    ...["busybox:1", "sh", "-c", SCRIPT],
  );
  const container = await until(
    "the container runs",
    async () => (await host.engine("ps", "-q", "--no-trunc", "-f", "name=busy")) || undefined,
    WAIT_MS,
  );
  using engine = new DockerClient(parseDockerHost(`unix://${directory}/1/s`), realClock);

  // The two tools average over different periods, so a busy machine can need several attempts.
  const agree = async (): Promise<boolean> => {
    const expected = await readDockerStats(host, container);
    const [task] = await host.listTaskUsage();
    assert(expected.memoryBytes > 20e6 && expected.cpuCores > 0, "the script is still starting");
    assertClose(task?.usage?.cpuCores, expected.cpuCores, "CPU");
    assertClose(task?.usage?.memoryBytes, expected.memoryBytes, "memory");
    const fallback = toUsageCounters(await fetchEngineStats(engine, container));
    assertClose(fallback?.memoryBytes, expected.memoryBytes, "memory from the stats API");
    t.diagnostic(JSON.stringify({ docker: expected, kvorum: task?.usage }));
    return true;
  };
  await until("the values agree", agree, WAIT_MS, 1_000);
});
