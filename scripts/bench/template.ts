import { readFileSync, watch, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep, until } from "../../test/support/until.ts";
import { type BenchContext, limitPeriod, withClusters } from "./contestants.ts";
import { median } from "./results.ts";

const SIZES = [1, 1_000, 10_000];
const QUICK_SIZES = [1, 100];
const INSTANCES_PER_TRANSACTION = 40;
const CHANGES = 15;
/** Lets each change find the command idle. */
const PAUSE_MS = 200;
/** V8 returns the memory of old results only after it has been idle for a while. */
const IDLE_MS = 30_000;
const TEMPLATE = `timeout {{ key "bench/timeout" }}
{{ range service "web" }}server {{ .Node }} {{ .Address }}:{{ .Port }} weight {{ .Weights.Passing }}
{{ end }}`;

/** Measures `kvorum template`: the time from a write's request to the swap, and idle memory. */
export function benchTemplate(bench: BenchContext): Promise<void> {
  const contestants = bench.contestants.slice(0, 1);
  return withClusters({ ...bench, contestants }, { servers: 3 }, async ([standing]) => {
    if (standing === undefined) return;
    const server = await standing.leader();
    await server.api.json("PUT", "/v1/kv/bench/timeout", { body: "0" });
    let registered = 0;
    for (const size of bench.quick ? QUICK_SIZES : SIZES) {
      for (; registered < size; registered += INSTANCES_PER_TRANSACTION) {
        const length = Math.min(INSTANCES_PER_TRANSACTION, size - registered);
        const operations = Array.from({ length }, (_, at) => buildInstance(registered + at, 80));
        await transact(server, operations.flat());
      }
      registered = size;
      await measure(bench, server, size);
    }
  });
}

async function measure(bench: BenchContext, server: ServerProcess, size: number): Promise<void> {
  const directory = createTempDirectory("template");
  const [source, output] = [join(directory, "in"), join(directory, "out")];
  writeFileSync(source, TEMPLATE);
  const command = new RunningProgram({
    command: server.executable,
    args: ["template", `-http-addr=${server.address}:8500`, `-template=${source}:${output}`],
    logFile: join(directory, "log"),
  });
  const label = `Template with ${size.toLocaleString("en-US")} instances`;
  const record = (name: string, unit: string, value: number): void =>
    bench.figures.add(0, `${label}: ${name}`, unit, "less", value);
  const getCpuMs = (): number => command.cpuTimeMs() + server.process.cpuTimeMs();
  const timeChanges = async (name: string, change: (value: number) => Promise<unknown>) => {
    const samples: number[] = [];
    const cpuBeforeMs = getCpuMs();
    for (let at = 1; at <= (bench.quick ? 2 : CHANGES); at++) {
      await sleep(PAUSE_MS);
      const startedAt = performance.now();
      const [swappedAt] = await Promise.all([waitForSwap(directory), change(size + 1_000 + at)]);
      samples.push(swappedAt - startedAt);
    }
    record(name, "ms", median(samples));
    record(`${name}, CPU time with the leader`, "ms", (getCpuMs() - cpuBeforeMs) / samples.length);
  };
  try {
    await until("all instances are rendered", () => countLines(output) === size + 1, 60_000);
    const moveInstance = (port: number) => transact(server, buildInstance(0, port));
    await timeChanges("changed instance", moveInstance);
    const putKey = (value: number) =>
      server.api.json("PUT", "/v1/kv/bench/timeout", { body: `${value}` });
    await timeChanges("changed key", putKey);
    await sleep(limitPeriod(bench, IDLE_MS));
    record("idle memory", "MiB", command.memory() / 2 ** 20);
  } finally {
    await command.kill();
    removeDirectory(directory);
  }
}

/** Returns the operations that register an instance with a passing check on its own node. */
function buildInstance(number: number, port: number): readonly object[] {
  const Node = `node-${number}`;
  const Address = `10.1.${number >> 8}.${number % 256}`;
  const Check = { Node, CheckID: "web", Name: "web", ServiceID: "web", Status: "passing" };
  return [
    { Node: { Verb: "set", Node: { Node, Address } } },
    { Service: { Verb: "set", Node, Service: { ID: "web", Service: "web", Port: port } } },
    { Check: { Verb: "set", Check } },
  ];
}

function transact(server: ServerProcess, operations: readonly object[]): Promise<unknown> {
  return server.api.json("PUT", "/v1/txn", { body: JSON.stringify(operations) });
}

function countLines(path: string): number {
  return readFileSync(path, "utf8").split("\n").length - 1;
}

/** Resolves with the time at which the output is next replaced. */
function waitForSwap(directory: string): Promise<number> {
  return new Promise((resolve) => {
    const watcher = watch(directory, (_, name) => {
      if (name !== "out") return;
      resolve(performance.now());
      watcher.close();
    });
  });
}
