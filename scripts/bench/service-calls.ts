import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../../test/architecture/files.ts";
import { Cluster } from "../../test/support/cluster.ts";
import { RunningProgram } from "../../test/support/processes.ts";
import { until } from "../../test/support/until.ts";
import { alternate, type BenchContext } from "./contestants.ts";

const PORTS = [9001, 9002, 9003, 9004];
const CONCURRENCY = 8;
const WARM_UP_CALLS = 2_000;
/** A fixed number of calls per round keeps the result independent of the machine's load. */
const ROUND_CALLS = 400;
const BACKENDS = `for (const port of ${JSON.stringify(PORTS)})
  http.createServer((request, response) => request.resume().on("end", () => response.end("ok")))
    .listen(port, process.argv[1]);`;
const REQUESTS = { GET: undefined, POST: { method: "POST", body: "order" } };

/** Compares the built library's `fetch` with a global `fetch` that rotates over the same URLs. */
export async function benchServiceCalls({ rounds, figures }: BenchContext): Promise<void> {
  const library: typeof import("../../src/index.ts") = await import(
    pathToFileURL(join(ROOT, "dist/index.js")).href
  );
  await using cluster = await Cluster.form({ servers: 1 });
  const { address, directory } = await cluster.leader();
  const backends = new RunningProgram({
    command: process.execPath,
    args: ["-e", BACKENDS, address],
    logFile: join(directory, "backends"),
  });
  try {
    using client = new library.Client({ address: `${address}:8500` });
    for (const Port of PORTS)
      await client.agent.registerService({ Name: "web", ID: `${Port}`, Port });
    await using web = await client.resolve("web");
    await until(
      "the instances respond",
      () => web.instances.length === PORTS.length && web.fetch("/"),
    );
    const urls = PORTS.map((port) => `http://${address}:${port}/`);
    let turn = 0;
    for (const [method, init] of Object.entries(REQUESTS)) {
      const senders = [
        () => web.fetch("/", init),
        () => fetch(urls[turn++ % urls.length] ?? "", init),
      ];
      for (const send of senders) await measureCpuMicros(send, WARM_UP_CALLS);
      await alternate(rounds, [...senders.entries()], async ([column, send]) => {
        const micros = await measureCpuMicros(send, ROUND_CALLS);
        figures.add(column, `caller's CPU time per ${method}`, "µs", "less", micros);
      });
    }
  } finally {
    await backends.kill();
  }
}

/** Returns this process's CPU time per call, in microseconds. */
async function measureCpuMicros(send: () => Promise<Response>, calls: number): Promise<number> {
  const before = process.cpuUsage();
  const sendInTurn = async (): Promise<void> => {
    for (let sent = 0; sent < calls / CONCURRENCY; sent++) await (await send()).text();
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, sendInTurn));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / calls;
}
