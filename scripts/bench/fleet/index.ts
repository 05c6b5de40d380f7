// Thousands of simulated client agents watch one large service on three real servers.
import { join } from "node:path";
import { freeLoopback } from "../../../test/support/addresses.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep, until } from "../../../test/support/until.ts";
import { type BenchContext, limitPeriod } from "../contestants.ts";
import { CrowdProcess } from "../crowd-process.ts";
import { createCertificates, getKeyPair } from "../deployed/certificates.ts";
import { median } from "../results.ts";
import type { FleetCommand, FleetReport } from "./main.ts";
import { FleetServers } from "./servers.ts";
import { WatchedService } from "./watched-service.ts";

const INSTANCES = 2_000;
const QUICK_INSTANCES = 50;
const CHANGE_INTERVAL_MS = 10_000;
const LOOKUP_INTERVAL_MS = 10_000;
const DEPLOY_MS = 60_000;
/** Covers the full syncs that follow an election. */
const AFTERMATH_MS = 30_000;
const PUT_INTERVAL_MS = 50;
const POLL_INTERVAL_MS = 100;
const CATCH_UP_TIMEOUT_MS = 900_000;

interface Fleet {
  readonly bench: BenchContext;
  readonly servers: FleetServers;
  readonly service: WatchedService;
  readonly crowd: CrowdProcess<FleetCommand, FleetReport>;
}

type Note = (name: string, unit: string, value: number) => void;

/** Runs once, for Kvorum only. Fails if an agent's rows differ from a full read after any phase. */
export async function benchFleet(bench: BenchContext): Promise<void> {
  const program = bench.contestants[0]?.program ?? "";
  using certificates = await createCertificates(program);
  const network = await freeLoopback();
  await using servers = new FleetServers(program, certificates, network);
  using crowd = new CrowdProcess<FleetCommand, FleetReport>(
    "fleet",
    join(certificates.directory, "agents.log"),
  );
  console.error(`servers: ${network}.1 to 3; logs: ${certificates.directory}`);
  const service = new WatchedService(servers, bench.quick ? QUICK_INSTANCES : INSTANCES);
  await servers.start(bench.agents);
  await service.register();
  await crowd.send({
    kind: "join",
    agents: bench.agents,
    servers: servers.all.map(({ name, serverAddress }) => ({ name, address: serverAddress })),
    network,
    tls: { ca: certificates.ca, ...getKeyPair(certificates, "client") },
    lookupIntervalMs: limitPeriod(bench, LOOKUP_INTERVAL_MS),
  });

  const fleet = { bench, servers, service, crowd };
  for (const [phase, measure] of Object.entries(PHASES)) {
    console.error(`phase: ${phase}`);
    const note: Note = (name, unit, value) => {
      console.error(`${name}, ${unit}: ${value.toFixed(2)}`);
      bench.figures.add(0, `${phase}: ${name}`, unit, "less", value);
    };
    const before = await crowd.send({ kind: "report" });
    await measure(fleet, note);
    const after = await crowd.send({ kind: "verify", rows: await servers.readRows() });
    const failedShare =
      (after.failedLookups - before.failedLookups) / (after.lookups - before.lookups);
    note("failed lookups", "%", 100 * failedShare);
    note("memory of the largest server", "MiB", servers.memoryMiB());
  }
}

const PHASES: Readonly<Record<string, (fleet: Fleet, note: Note) => Promise<void>>> = {
  "One change every 10 s": measureChanges,
  Deploy: measureDeploy,
  "Crash of the leader": measureCrash,
  "Restart of all servers": measureRestart,
};

async function measureChanges(fleet: Fleet, note: Note): Promise<void> {
  const { bench } = fleet;
  const intervalMs = limitPeriod(bench, CHANGE_INTERVAL_MS);
  const changeAndWait = async (): Promise<number> => {
    const [delayMs] = await Promise.all([spreadChange(fleet), sleep(intervalMs)]);
    return delayMs;
  };
  // Node.js has yet to optimize the code that the first change runs.
  await changeAndWait();
  const noteLoad = await startLoadMeter(fleet, note);
  const delays: number[] = [];
  while (delays.length < bench.rounds) delays.push(await changeAndWait());
  await noteLoad(bench.rounds);
  note("median delay to the last agent", "ms", median(delays));
  note("longest delay to the last agent", "ms", Math.max(...delays));
}

async function measureDeploy(fleet: Fleet, note: Note): Promise<void> {
  const { bench, servers, service } = fleet;
  const term = await servers.readTerm();
  const noteLoad = await startLoadMeter(fleet, note);
  const deploy = async (): Promise<void> => {
    const startedAt = performance.now();
    const stepMs = limitPeriod(bench, DEPLOY_MS) / service.size;
    // Each replacement starts on time, however slow the earlier ones are.
    const replace = (slot: number): Promise<void> =>
      sleep(slot * stepMs).then(() => service.replace(slot));
    await Promise.all(Array.from({ length: service.size }, (_, slot) => replace(slot)));
    note("duration", "s", (performance.now() - startedAt) / 1000);
    note("from its end until the fleet is current", "ms", await spreadChange(fleet));
  };
  note("slowest put", "ms", await timePutsDuring(await servers.findLeader(), deploy()));
  await noteLoad(service.size);
  note("elections", "terms", (await servers.readTerm()) - term);
}

async function measureCrash(fleet: Fleet, note: Note): Promise<void> {
  const { bench, servers, crowd } = fleet;
  const term = await servers.readTerm();
  const leader = await servers.findLeader();
  const survivor = servers.all.find((server) => server !== leader) ?? leader;
  const crash = async (): Promise<void> => {
    const crashedAt = performance.now();
    await leader.kill();
    await servers.findLeader();
    await crowd.send({ kind: "announce-leader" });
    await spreadChange(fleet);
    note("until the fleet is current", "s", (performance.now() - crashedAt) / 1000);
    await sleep(limitPeriod(bench, AFTERMATH_MS));
  };
  note("slowest put", "ms", await timePutsDuring(survivor, crash()));
  note("elections after the first", "terms", (await servers.readTerm()) - term - 1);
}

async function measureRestart(fleet: Fleet, note: Note): Promise<void> {
  const { bench, servers, crowd } = fleet;
  const term = await servers.readTerm();
  await servers.kill();
  const startedAt = performance.now();
  const getElapsedSeconds = (): number => (performance.now() - startedAt) / 1000;
  for (const server of servers.all) server.start();
  const leader = await servers.findLeader();
  note("until there is a leader", "s", getElapsedSeconds());
  const recover = async (): Promise<void> => {
    await crowd.send({ kind: "announce-leader" });
    await spreadChange(fleet);
    note("until the fleet is current", "s", getElapsedSeconds());
    await sleep(limitPeriod(bench, AFTERMATH_MS));
  };
  note("slowest put", "ms", await timePutsDuring(leader, recover()));
  note("elections after the first", "terms", (await servers.readTerm()) - term - 1);
}

/**
 * Changes one instance, and returns the milliseconds from the request until the last agent has it.
 */
async function spreadChange({ service, crowd }: Fleet): Promise<number> {
  const sentAt = Date.now();
  const index = await service.changeOne();
  const findReport = async (): Promise<FleetReport | false> => {
    const report = await crowd.send({ kind: "report" });
    return report.index >= index && report;
  };
  const what = "every agent has the change";
  const { changedAt } = await until(what, findReport, CATCH_UP_TIMEOUT_MS, POLL_INTERVAL_MS);
  return changedAt - sentAt;
}

/** Returns a function that notes the CPU time and the traffic since this call. */
async function startLoadMeter(
  { bench, servers, crowd }: Fleet,
  note: Note,
): Promise<(changedInstances: number) => Promise<void>> {
  const before = await crowd.send({ kind: "report" });
  const serversMs = servers.cpuTimeMs();
  const startedAt = performance.now();
  return async (changedInstances) => {
    const after = await crowd.send({ kind: "report" });
    const toPercent = (cpuMs: number): number => (100 * cpuMs) / (performance.now() - startedAt);
    const bytesPerAgent = (after.receivedBytes - before.receivedBytes) / bench.agents;
    note(
      "CPU time of the three servers",
      "% of a core",
      toPercent(servers.cpuTimeMs() - serversMs),
    );
    note("CPU time of all agents", "% of a core", toPercent(after.cpuTimeMs - before.cpuTimeMs));
    note(
      "all traffic to an agent, per changed instance",
      "bytes",
      bytesPerAgent / changedInstances,
    );
  };
}

/**
 * Writes a key until `work` ends, and returns the longest latency. A put that fails is repeated.
 */
async function timePutsDuring({ api }: ServerProcess, work: Promise<void>): Promise<number> {
  let isDone = false;
  let slowestMs = 0;
  const write = async (): Promise<void> => {
    for (; !isDone; await sleep(PUT_INTERVAL_MS)) {
      const startedAt = performance.now();
      await until("a put succeeds", () => api.put("probe", String(startedAt)));
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
    }
  };
  await Promise.all([write(), work.finally(() => (isDone = true))]);
  return slowestMs;
}
