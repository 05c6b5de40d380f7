import { resolve } from "node:path";
import { Scope } from "../../../src/lib/util/scope.ts";
import { sleep } from "../../../test/support/until.ts";
import { alternate, type BenchContext, ETCD_COLUMN, limitPeriod } from "../contestants.ts";
import { median } from "../results.ts";
import { type Certificates, createCertificates } from "./certificates.ts";
import { startFloor } from "./floor.ts";
import { startSecuredEtcd } from "./secured-etcd.ts";
import { Site } from "./site.ts";
import {
  BUSY_NEIGHBOR,
  HEAVY_WORKLOADS,
  MIXED_WORKLOADS,
  type Target,
  WORKLOADS,
  type Workload,
} from "./workloads.ts";

/** Shorter rounds depend on where a garbage collection or a snapshot falls. */
const MIN_DEPLOYED_ROUND_SECONDS = 3;
const HEAVY_WARM_UP_SECONDS = 2;
const QUIET_PAUSE_MS = 20;
const REST_MS = 30_000;

interface Entrant {
  readonly column: number;
  readonly target: Target;
}

/** Measures an application that uses its local client agent, in a cluster with TLS and ACLs. */
export async function benchDeployed(bench: BenchContext): Promise<void> {
  await using scope = new Scope();
  const { certificates, sites, agents } = await startSites(bench, scope);
  const stores = [...agents];
  if (bench.etcd !== undefined) {
    const target = scope.use(await startSecuredEtcd(bench.etcd, certificates));
    stores.push({ column: ETCD_COLUMN, target });
  }
  const recordMemory = (when: string): void => {
    for (const [column, site] of sites.entries())
      bench.figures.add(
        column,
        `Client agent's memory, ${when}`,
        "MiB",
        "less",
        site.clientMemoryMiB,
      );
  };

  recordMemory("fresh");
  for (const workload of WORKLOADS) {
    const entrants = workload.kind === "health" || workload.kind === "dns" ? agents : stores;
    for (const entrant of agents)
      await measure(bench, entrant, workload, `${workload.name}, first round`);
    // The first round has warmed up the agents, so etcd and its client get a warm-up too.
    const etcd = entrants.find(({ column }) => column === ETCD_COLUMN);
    await etcd?.target.load(workload, limitLoad(bench, MIN_DEPLOYED_ROUND_SECONDS));
    await alternate(bench.rounds, entrants, (entrant) =>
      measure(bench, entrant, workload, workload.name),
    );
  }
  recordMemory("after the load");

  const restMs = limitPeriod(bench, REST_MS);
  const rested = sleep(restMs).then(() => recordMemory(`${restMs / 1000} s later`));
  const floor = { column: 0, target: scope.use(await startFloor(certificates)) };
  for (const workload of WORKLOADS.filter(({ connections }) => connections === 1)) {
    await floor.target.load(workload, limitLoad(bench, MIN_DEPLOYED_ROUND_SECONDS));
    for (let round = 0; round < bench.rounds; round++)
      await measure(bench, floor, workload, `${workload.name}, bare relay`);
  }
  await rested;
}

/** Measures gets on connections that also carry other requests, in the same setup. */
export async function benchMixed(bench: BenchContext): Promise<void> {
  await using scope = new Scope();
  const { sites, agents } = await startSites(bench, scope);
  for (const site of sites) await site.registerApplication();
  for (const workload of MIXED_WORKLOADS) {
    for (const site of sites)
      await site.load(workload, limitLoad(bench, MIN_DEPLOYED_ROUND_SECONDS));
    await alternate(bench.rounds, agents, (entrant) =>
      measure(bench, entrant, workload, workload.name),
    );
  }
}

/** Measures large values, transactions and small puts beside a busy neighbor, in the same setup. */
export async function benchHeavy(bench: BenchContext): Promise<void> {
  await using scope = new Scope();
  const { sites, agents } = await startSites(bench, scope);
  for (const workload of HEAVY_WORKLOADS) {
    for (const site of sites) await site.load(workload, limitLoad(bench, HEAVY_WARM_UP_SECONDS));
    await alternate(bench.rounds, agents, (entrant) =>
      measure(bench, entrant, workload, workload.name),
    );
  }
  await alternate(bench.rounds, [...sites.entries()], ([column, site]) =>
    measureBusyNeighbor(bench, site, column),
  );
}

/** Compares a cluster whose RPC port uses the gossip key with one that uses certificates. */
export async function benchGossipKey(bench: BenchContext): Promise<void> {
  await using scope = new Scope();
  const program = resolve(bench.contestants[0]?.program ?? "");
  const certificates = scope.use(await createCertificates(program));
  const sites: Site[] = [];
  for (const proof of ["gossip-key", "certificates"] as const)
    sites.push(scope.use(await Site.create(program, certificates, proof)));
  await Promise.all(sites.map((site) => site.start()));
  const entrants = sites.map((target, column): Entrant => ({ column, target }));
  const kinds: readonly Workload["kind"][] = ["put", "get", "largePut"];
  for (const workload of [...WORKLOADS, ...HEAVY_WORKLOADS]) {
    if (!kinds.includes(workload.kind)) continue;
    for (const site of sites)
      await site.load(workload, limitLoad(bench, MIN_DEPLOYED_ROUND_SECONDS));
    await alternate(bench.rounds, entrants, (entrant) =>
      measure(bench, entrant, workload, workload.name),
    );
  }
}

async function measureBusyNeighbor(bench: BenchContext, site: Site, column: number): Promise<void> {
  if (column > 0) await site.moveClientToLeader();
  const seconds = getRoundSeconds(bench);
  const [count, waitsMs] = await Promise.all([
    site.load(BUSY_NEIGHBOR, seconds),
    timeQuietPuts(site, seconds),
  ]);
  const { figures } = bench;
  const { name } = BUSY_NEIGHBOR;
  figures.add(column, `${name}: its transactions`, "per second", "more", count / seconds);
  figures.add(column, `${name}: median wait of a small put`, "ms", "less", median(waitsMs));
  figures.add(column, `${name}: longest wait of a small put`, "ms", "less", Math.max(...waitsMs));
}

async function timeQuietPuts(site: Site, seconds: number): Promise<number[]> {
  const endAt = performance.now() + seconds * 1000;
  const waitsMs: number[] = [];
  while (performance.now() < endAt) {
    await sleep(QUIET_PAUSE_MS);
    waitsMs.push(await site.timePut());
  }
  return waitsMs;
}

function getRoundSeconds(bench: BenchContext): number {
  return Math.max(limitLoad(bench, MIN_DEPLOYED_ROUND_SECONDS), Math.ceil(bench.seconds));
}

/** Like `limitPeriod`, but in the whole seconds that wrk needs. */
function limitLoad(bench: BenchContext, seconds: number): number {
  return Math.ceil(limitPeriod(bench, seconds * 1000) / 1000);
}

async function startSites(
  bench: BenchContext,
  scope: Scope,
): Promise<{ certificates: Certificates; sites: Site[]; agents: Entrant[] }> {
  const programs = bench.contestants.map(({ program }) => resolve(program));
  const certificates = scope.use(await createCertificates(programs[0] ?? ""));
  const sites: Site[] = [];
  for (const program of programs) sites.push(scope.use(await Site.create(program, certificates)));
  await Promise.all(sites.map((site) => site.start()));
  const agents = sites.map((target, column): Entrant => ({ column, target }));
  return { certificates, sites, agents };
}

/**
 * Records one round. Kvorum's client finds the leader by itself. The other program's client is moved
 * there, which is its best case, and the round is repeated if the client has left the leader.
 */
async function measure(
  bench: BenchContext,
  entrant: Entrant,
  workload: Workload,
  name: string,
): Promise<void> {
  const { column, target } = entrant;
  const pinned = column > 0 && target instanceof Site ? target : undefined;
  await pinned?.moveClientToLeader();
  const seconds = getRoundSeconds(bench);
  const beforeMs = target.cpuTimeMs();
  const count = await target.load(workload, seconds);
  const costUs = (1000 * (target.cpuTimeMs() - beforeMs)) / count;
  if ((await pinned?.usesLeader()) === false) return measure(bench, entrant, workload, name);
  bench.figures.add(column, name, "per second", "more", count / seconds);
  bench.figures.add(column, `${name}: CPU time per request`, "µs", "less", costUs);
}
