// Runs the day of every program at the same time, so that all see the same noise of the machine.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep, until } from "../../../test/support/until.ts";
import { processorMs } from "../cpu-cost.ts";
import { reportFigure } from "../isolated.ts";
import { median } from "../results.ts";
import { Applications, COUNTS, type TimedRequest } from "./applications.ts";
import type { DayInput } from "./index.ts";
import { type Site, startSite } from "./site.ts";

interface Entrant {
  readonly column: number;
  readonly site: Site;
  readonly applications: Applications;
  /** The latencies of each kind of request, in milliseconds. */
  readonly latencies: Readonly<Record<TimedRequest, number[]>>;
}

interface Usage {
  readonly cpuPercent: number;
  readonly memoryMiB: number;
}

const { contestants, warmUpSeconds, measuredSeconds }: DayInput = JSON.parse(process.argv[2] ?? "");

/** Starts the target of all HTTP checks, and returns its URL. */
async function startCheckTarget(scope: Scope): Promise<string> {
  const server = createServer((_, response) => response.setHeader("Connection", "close").end("ok"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  scope.defer(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

function sumMemoryMiB(agents: readonly ServerProcess[]): number {
  return agents.reduce((sum, agent) => sum + agent.process.memory(), 0) / 2 ** 20;
}

/** Returns the total CPU time of some agents, and the mean of their total resident memory. */
async function measureUsage(agents: readonly ServerProcess[]): Promise<Usage> {
  const startedAt = performance.now();
  const cpuBeforeMs = processorMs(agents);
  // A heap grows and shrinks between collections, so a single sample would be arbitrary.
  let memoryMiB = 0;
  for (let second = 0; second < measuredSeconds; second++) {
    await sleep(1_000);
    memoryMiB += sumMemoryMiB(agents) / measuredSeconds;
  }
  const cores = (processorMs(agents) - cpuBeforeMs) / (performance.now() - startedAt);
  return { cpuPercent: 100 * cores, memoryMiB };
}

/** Throws unless every service is still healthy, since a site that does less would cost less. */
async function verifyChecks({ clients }: Site): Promise<void> {
  for (const { name, api } of clients) {
    const checks = (await api.json("GET", "/v1/agent/checks")) as Record<
      string,
      { Status: string }
    >;
    const passing = Object.values(checks).filter(({ Status }) => Status === "passing");
    assert.equal(passing.length, COUNTS.services, `Checks fail on ${name}`);
  }
}

async function measureDay({ column, site, latencies }: Entrant): Promise<void> {
  await sleep(warmUpSeconds * 1_000);
  for (const samples of Object.values(latencies)) samples.length = 0;
  const [servers, clients] = await Promise.all([
    measureUsage(site.servers),
    measureUsage(site.clients),
  ]);
  await verifyChecks(site);

  const reportUsage = (name: string, read: (field: keyof Usage) => number): void => {
    reportFigure(column, `${name}: CPU time`, "% of a core", "less", read("cpuPercent"));
    reportFigure(column, `${name}: memory`, "MiB", "less", read("memoryMiB"));
  };
  reportUsage("An ordinary day, six agents", (field) => servers[field] + clients[field]);
  reportUsage("Each server", (field) => servers[field] / site.servers.length);
  reportUsage("Each client agent", (field) => clients[field] / site.clients.length);
  for (const [request, samples] of Object.entries(latencies)) {
    await until(`a ${request} completes`, () => samples.length > 0);
    reportFigure(column, `${request}: median latency`, "ms", "less", median(samples));
  }
}

async function runDay(): Promise<void> {
  await using scope = new Scope();
  const checkUrl = await startCheckTarget(scope);
  const entrants: Entrant[] = [];
  for (const { at: column, program } of contestants) {
    const site = await startSite(scope, program);
    const latencies: Entrant["latencies"] = { Get: [], Put: [], "DNS query": [] };
    const applications = new Applications(site, checkUrl, (kind, ms) => latencies[kind].push(ms));
    entrants.push({ column, site, latencies, applications });
  }
  await Promise.all(entrants.map(({ applications }) => applications.prepare()));
  const failures = entrants.map(({ applications }) => applications.run());
  await Promise.race([Promise.all(entrants.map(measureDay)), ...failures]);
}

await runDay();
// Some loops of the applications are still sleeping.
process.exit();
