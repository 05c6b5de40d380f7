import { fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { Scope } from "../../src/lib/util/scope.ts";
import { freeLoopback } from "../../test/support/addresses.ts";
import { until } from "../../test/support/until.ts";
import type { BenchContext } from "./contestants.ts";
import { RawConnection } from "./raw-connection.ts";
import type { BenchResults } from "./results.ts";
import type { RoutingTableCost } from "./traffic-parts.ts";
import {
  type BenchPath,
  BULK_PORT,
  NODE_OPTIONS,
  PARTS,
  PORT,
  startBenchPaths,
} from "./traffic-paths.ts";

const CONNECTIONS = 16;
const BULK_CONNECTIONS = 4;
const WARM_UP_SECONDS = 6;

/**
 * The measurements taken for each network path. `what` is the label used in the result rows that
 * show ratios.
 */
const KINDS = [
  { kind: "kept", what: "requests", better: "more" },
  { kind: "fresh", what: "requests on new connections", better: "more" },
  { kind: "megabytes", what: "bytes", better: "more" },
  { kind: "latency", what: "latency", better: "less" },
] as const;

type Measured = Readonly<Record<(typeof KINDS)[number]["kind"], number>>;

/**
 * Compares direct access to a web server with access through a published port, HAProxy in TCP mode
 * and plain iptables rules. Reports the ratios and each proxy's CPU time, which is insensitive to
 * background load. Also measures the cost of loading a routing table of 10,000 tasks. Runs for
 * Kvorum only.
 */
export async function benchTraffic(bench: BenchContext): Promise<void> {
  const { figures, rounds } = bench;
  await using scope = new Scope();
  const ways = await startBenchPaths(scope);
  for (const { name, host } of ways)
    await until(`an answer ${name}`, () => measureConnectionRate(host, 0.01));
  for (const way of ways) await measure(way, { ...bench, seconds: 0.5 }, undefined);
  // Warm up the JIT compiler with a few thousand connections.
  for (const { host, between } of ways)
    if (between !== undefined) await measureConnectionRate(host, WARM_UP_SECONDS);
  for (let round = 0; round < rounds; round++) {
    const results = new Map<BenchPath, Measured>();
    for (const way of ways) results.set(way, await measure(way, bench, figures));
    addRatios(results, figures);
  }
  await measureRoutingTable(`${await freeLoopback()}.1`, figures);
}

/**
 * Records the ratio of each network path's results to those of direct access and of the path's
 * baseline, for one round.
 */
function addRatios(results: ReadonlyMap<BenchPath, Measured>, figures: BenchResults): void {
  const [direct] = results.keys();
  for (const [way, measured] of results) {
    for (const [other, theirs] of results) {
      if (other === way || (other !== direct && other !== way.baseline)) continue;
      for (const { kind, what, better } of KINDS)
        figures.add(
          0,
          `${what} ${way.name} / ${other.name}`,
          "ratio",
          better,
          measured[kind] / theirs[kind],
        );
    }
  }
}

async function measure(
  { name, host, between }: BenchPath,
  { loader, seconds }: BenchContext,
  figures: BenchResults | undefined,
): Promise<Measured> {
  const costs = async (what: string, unit: string, run: () => Promise<number>): Promise<number> => {
    const before = between?.cpuTimeMs() ?? 0;
    const begun = performance.now();
    const perSecond = await run();
    const count = (perSecond * (performance.now() - begun)) / 1000;
    figures?.add(
      0,
      `${what} ${name}`,
      `${unit === "" ? "" : `${unit} `}per second`,
      "more",
      perSecond,
    );
    if (between !== undefined)
      figures?.add(
        0,
        `CPU time ${name}, ${what}`,
        "µs each",
        "less",
        (1000 * (between.cpuTimeMs() - before)) / count,
      );
    return perSecond;
  };
  const job = {
    host,
    operation: "get",
    query: "",
    connections: CONNECTIONS,
    seconds,
    valueBytes: 0,
    keys: 1,
  } as const;
  const latency = 1000 * (await loader.run({ ...job, connections: 1, seconds: seconds / 2 })).p50Ms;
  figures?.add(0, `latency ${name}, median on one connection`, "µs", "less", latency);
  return {
    latency,
    kept: await costs("requests", "", async () => {
      const { perSecond, p99Ms } = await loader.run(job);
      figures?.add(0, `requests ${name}, 99th percentile`, "ms", "less", p99Ms);
      return perSecond;
    }),
    fresh: await costs("requests on new connections", "", () =>
      measureConnectionRate(host, seconds),
    ),
    megabytes: await costs("megabytes", "MB", () => measureThroughput(host, seconds)),
  };
}

async function measureRoutingTable(host: string, figures: BenchResults): Promise<void> {
  const child = fork(PARTS, ["know", host], { execArgv: ["--expose-gc", ...NODE_OPTIONS] });
  const [{ openMs, megabytes, changeMs }] = (await once(child, "message")) as [RoutingTableCost];
  child.kill("SIGKILL");
  figures.add(
    0,
    "a node learns of 10,000 tasks of 1,000 services until all ports are open",
    "ms",
    "less",
    openMs,
  );
  figures.add(0, "memory for them", "MB", "less", megabytes);
  figures.add(0, "CPU time for a change among them", "ms", "less", changeMs);
}

/** Returns requests per second with a new connection per request. */
async function measureConnectionRate(host: string, seconds: number): Promise<number> {
  const request = Buffer.from(`GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
  const begun = performance.now();
  const end = begun + seconds * 1000;
  let count = 0;
  const loop = async (): Promise<void> => {
    do {
      let responded = (): void => undefined;
      const response = new Promise<void>((resolve) => {
        responded = resolve;
      });
      const connection = await RawConnection.open(host, PORT, () => responded());
      connection.send(request);
      await response;
      connection.close();
      count++;
    } while (performance.now() < end);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, loop));
  return count / ((performance.now() - begun) / 1000);
}

/** Returns the throughput of a continuous download, in MB/s. */
async function measureThroughput(host: string, seconds: number): Promise<number> {
  const begun = performance.now();
  let bytes = 0;
  const callback = (count: number): boolean => {
    bytes += count;
    return true;
  };
  const sockets = Array.from({ length: BULK_CONNECTIONS }, () =>
    connect({ host, port: BULK_PORT, onread: { buffer: Buffer.alloc(256 * 1024), callback } }),
  );
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  for (const socket of sockets) socket.destroy();
  return bytes / 1e6 / ((performance.now() - begun) / 1000);
}
