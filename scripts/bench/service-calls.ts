import { execFile } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { Client } from "../../src/client.ts";
import { ROOT } from "../../test/architecture/files.ts";
import { Cluster } from "../../test/support/cluster.ts";
import { RunningProgram } from "../../test/support/processes.ts";
import { until } from "../../test/support/until.ts";
import type { BenchContext } from "./contestants.ts";

const PORTS = [9001, 9002, 9003, 9004];
const CONCURRENCY = 8;
const WARM_UP_CALLS = 10_000;
const MEASURED_CALLS = 20_000;
const BACKENDS = `for (const port of ${JSON.stringify(PORTS)})
  http.createServer((request, response) => response.end("ok")).listen(port, process.argv[1]);`;
const CALLS = ['web.fetch("/")', "fetch(urls[turn++ % urls.length])"];

/**
 * Compares the built library's `fetch` with a global `fetch` that rotates over the same URLs. The
 * callers run at the same time in separate processes, so each pays for its own garbage collection.
 */
export async function benchServiceCalls({ rounds, figures }: BenchContext): Promise<void> {
  await using cluster = await Cluster.form({ servers: 1 });
  const { address, directory } = await cluster.leader();
  const backends = new RunningProgram({
    command: process.execPath,
    args: ["-e", BACKENDS, address],
    logFile: join(directory, "backends"),
  });
  try {
    using client = new Client({ address: `${address}:8500` });
    for (const Port of PORTS)
      await client.agent.registerService({ Name: "web", ID: `${Port}`, Port });
    await using web = await client.resolve("web");
    await until(
      "the instances respond",
      () => web.instances.length === PORTS.length && web.fetch("/"),
    );
    for (let round = 0; round < rounds; round++) {
      const results = await Promise.all(CALLS.map((call) => measureCpuMicros(address, call)));
      for (const [column, micros] of results.entries())
        figures.add(column, "caller's CPU time per GET", "µs", "less", micros);
    }
  } finally {
    await backends.kill();
  }
}

/** Repeats a call in a new process, and returns its CPU time per call in microseconds. */
async function measureCpuMicros(address: string, call: string): Promise<number> {
  const program = `
    import { Client } from "${pathToFileURL(join(ROOT, "dist/index.js"))}";
    const web = await new Client({ address: "${address}:8500" }).resolve("web");
    const urls = web.instances.map(({ port }) => "http://${address}:" + port + "/");
    let turn = 0;
    const run = (count) => Promise.all(Array.from({ length: ${CONCURRENCY} }, async () => {
      while (count-- > 0) await (await ${call}).text();
    }));
    await run(${WARM_UP_CALLS});
    const before = process.cpuUsage();
    await run(${MEASURED_CALLS});
    const { user, system } = process.cpuUsage(before);
    console.log(String((user + system) / ${MEASURED_CALLS}));
    await web[Symbol.asyncDispose]();`;
  const { stdout } = await promisify(execFile)(process.execPath, [
    "--input-type=module",
    "-e",
    program,
  ]);
  return Number(stdout);
}
