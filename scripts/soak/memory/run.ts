// Checks that the live heap and the data directory level off under one leader.
import { randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getErrorMessage } from "../../../src/lib/util/errors.ts";
import { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep, until } from "../../../test/support/until.ts";
import { measureGrowth } from "../growth.ts";
import type { SoakOptions } from "../run.ts";
import { measureBytes } from "../usage.ts";
import type { MemoryLoad } from "./agent-requests.ts";
import { Churn } from "./churn.ts";
import { createLookups } from "./lookups.ts";

const MIB = 2 ** 20;
const SAMPLE_INTERVAL_MS = 30_000;
const SERVER_ADDRESS = "127.0.0.10";
const CLIENT_ADDRESS = "127.0.0.11";
const TOKEN = randomUUID();
const PROBE = new URL("heap-probe.mjs", import.meta.url);
const HEAP_TOLERANCE = 1.02;

export interface MemoryTest {
  /** The shortest run whose histories are full at the median of its middle third. */
  readonly minMinutes: number;
  readonly createLoad: (client: ServerProcess) => MemoryLoad;
}

export const MEMORY_TESTS: ReadonlyMap<string, MemoryTest> = new Map([
  // The records of deleted keys stay for 15 minutes, and the client's answers fill in 20.
  ["churn", { minMinutes: 45, createLoad: (client): MemoryLoad => new Churn(client) }],
  ["lookups", { minMinutes: 18, createLoad: createLookups }],
]);

/** Runs a load, prints its samples and verdict, and returns whether it passed. */
export async function runMemorySoak(
  { minMinutes, createLoad }: MemoryTest,
  options: SoakOptions,
): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-soak-"));
  console.log(`Logs and data stay in ${directory}`);
  const server = startAgent(options.program, directory, "server");
  const client = startAgent(options.program, directory, "client");
  try {
    await client.waitForHttp();
    await until("the client has joined", () => client.api.json("GET", "/v1/catalog/node/client"));
    const diskSamples = await runLoad(createLoad(client), { server, client }, options);
    const results = [
      judge("server's live heap", readHeapSamples(server), 1, HEAP_TOLERANCE),
      judge("client's live heap", readHeapSamples(client), 1, HEAP_TOLERANCE),
      judge("server's data directory", diskSamples, 8),
    ];
    if (options.durationMs < minMinutes * 60_000)
      throw new Error(`Histories are still filling. Run for ${minMinutes} minutes or more`);
    if (results.includes(false)) throw new Error("A resource keeps growing");
    console.log("PASSED");
    return true;
  } catch (error) {
    console.log(`FAILED: ${getErrorMessage(error)}`);
    return false;
  }
}

function startAgent(program: string, parent: string, name: "server" | "client"): ServerProcess {
  const directory = join(parent, name);
  const isServer = name === "server";
  const role = isServer
    ? { bootstrap_expect: 1 }
    : { server: false, retry_join: [SERVER_ADDRESS], retry_interval: "1s" };
  const tokens = { default: TOKEN, ...(isServer ? { initial_management: TOKEN } : {}) };
  const snapshotOptions = `--heapsnapshot-signal=SIGUSR2 --diagnostic-dir=${directory}`;
  const agent = new ServerProcess({
    program,
    name,
    directory,
    address: isServer ? SERVER_ADDRESS : CLIENT_ADDRESS,
    config: { ...role, acl: { enabled: true, default_policy: "deny", tokens } },
    env: {
      NODE_OPTIONS: `--expose-gc --import=${PROBE} ${snapshotOptions}`,
      SOAK_HEAP_FILE: join(directory, "heap"),
      SOAK_HEAP_INTERVAL_MS: String(SAMPLE_INTERVAL_MS),
    },
  });
  agent.start();
  return agent;
}

/** Returns the sizes of the server's data directory in MiB. */
async function runLoad(
  load: MemoryLoad,
  { server, client }: Readonly<Record<"server" | "client", ServerProcess>>,
  { durationMs, rate }: SoakOptions,
): Promise<number[]> {
  await load.prepare();
  let rounds = 0;
  const diskSamples: number[] = [];
  const startedAt = performance.now();
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs = performance.now() - startedAt) {
    await load.runRound(rounds++);
    await sleep(Math.max(0, startedAt + (rounds * 1000) / rate - performance.now()));
    if (elapsedMs < (diskSamples.length + 1) * SAMPLE_INTERVAL_MS) continue;
    const diskMib = measureBytes(server.dataDirectory) / MIB;
    diskSamples.push(diskMib);
    const heaps = [server, client].map((agent) => readHeapSamples(agent).at(-1)?.toFixed(1));
    const progress = `${(elapsedMs / 60_000).toFixed(1)} min, ${rounds} rounds`;
    console.log(`${progress} | live heap MiB ${heaps.join(" ")} | disk MiB ${diskMib.toFixed(1)}`);
  }
  return diskSamples;
}

/** Returns the probe's samples in MiB. */
function readHeapSamples({ directory }: ServerProcess): number[] {
  const file = join(directory, "heap");
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => Number(line) / MIB);
}

/** Prints a resource's medians, and returns whether it has leveled off. */
function judge(name: string, samples: number[], slackMib: number, tolerance?: number): boolean {
  const { middle, last, isLevel } = measureGrowth(samples, slackMib, tolerance);
  const verdict = isLevel ? "level" : "growing";
  console.log(`The ${name} is ${verdict}: ${middle.toFixed(1)} MiB, then ${last.toFixed(1)} MiB`);
  return isLevel;
}
