// Measures what one client notices while others put the store and the orchestrator under pressure.
import { randomUUID } from "node:crypto";
import { Cluster } from "../../../test/support/cluster.ts";
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep, until } from "../../../test/support/until.ts";
import type { BenchContext, Contestant } from "../contestants.ts";
import { fill } from "../fill.ts";
import { Caller } from "./caller.ts";
import { SteadyClient } from "./client.ts";
import type { ClientReport } from "./client-process.ts";
import { createCustomObjects, editCustomObject, runInformers } from "./custom-objects.ts";
import {
  labelNode,
  readLists,
  repeatUntil,
  selectServedPaths,
  writeLargeValue,
} from "./disturbances.ts";
import { HTTP_LIST_PATHS, KEY_LIST_PATHS, KUBERNETES_LIST_PATHS } from "./list-routes.ts";
import { monitorServers } from "./monitor.ts";
import {
  createApplications,
  createStatefulSets,
  createTokens,
  editApplication,
} from "./objects.ts";

/** The full size. `--keys` scales all of it. */
const FULL_SIZE = {
  keys: 1_000_000,
  tokens: 20_000,
  applications: 2_000,
  definitions: 100,
  customObjects: 20_000,
  informers: 200,
};
const FULL_QUOTA_BYTES = 1024 * 2 ** 20;
/** Room for the large values of a run that is scaled down. */
const MIN_QUOTA_BYTES = 256 * 2 ** 20;
const QUIET_PERIOD_MS = 15_000;
/** Long enough for the work of the setup to leave the metrics interval. */
const SETTLE_MS = 20_000;
const MAX_PRINTED_WARNINGS = 40;

interface Site {
  readonly bench: BenchContext;
  readonly contestant: Contestant;
  readonly servers: readonly ServerProcess[];
  readonly leader: ServerProcess;
  /** The follower that the steady client uses. */
  readonly follower: ServerProcess;
  readonly client: SteadyClient;
}

/** Runs the key-value part for each program, and the whole scenario for each build of Kvorum. */
export async function benchPressure(bench: BenchContext): Promise<void> {
  for (const contestant of bench.contestants) {
    const token = randomUUID();
    const config = buildConfig(bench, contestant, token);
    await using cluster = await formCluster(contestant, config, token);
    const [leader, [follower]] = [await cluster.leader(), await cluster.followers()];
    if (follower === undefined) throw new Error("The cluster has no follower");
    await fill(leader, "million", { keys: bench.manyKeys, valueBytes: 100 });
    using client = new SteadyClient({ address: follower.address, token });
    const site = { bench, contestant, servers: cluster.servers, leader, follower, client };
    try {
      await pressKeys(site);
      if (contestant.name !== "consul") await pressEverything(site);
    } finally {
      for (const server of cluster.servers) printWarnings(server);
    }
  }
}

function buildConfig(bench: BenchContext, { name }: Contestant, token: string): object {
  const quotaBytes = Math.max(MIN_QUOTA_BYTES, Math.round(FULL_QUOTA_BYTES * getScale(bench)));
  return {
    performance: { raft_multiplier: 2 },
    acl: { enabled: true, default_policy: "deny", tokens: { master: token, default: token } },
    ...(name !== "consul" && { engine: "none", limits: { store_quota_bytes: quotaBytes } }),
  };
}

async function formCluster(
  { program }: Contestant,
  config: object,
  token: string,
): Promise<Cluster> {
  const cluster = await Cluster.form({ servers: 3, program, config: { ...config } });
  for (const { api } of cluster.servers) api.token = token;
  return cluster;
}

const getScale = (bench: BenchContext): number => bench.manyKeys / FULL_SIZE.keys;

/** Lists all keys on the leader and a follower, and saves a snapshot, while large values arrive. */
async function pressKeys(site: Site): Promise<void> {
  const [leader, follower] = [Caller.forHttpApi(site.leader), Caller.forHttpApi(site.follower)];
  await measure(site, "Keys", () =>
    repeatUntil(
      Promise.all([
        readLists([leader, follower], KEY_LIST_PATHS),
        leader.require("GET", "/v1/snapshot"),
      ]),
      [() => writeLargeValue(leader)],
    ),
  );
  await leader.require("DELETE", "/v1/kv/large/?recurse");
}

async function pressEverything(site: Site): Promise<void> {
  const scale = getScale(site.bench);
  const applications = Math.ceil(FULL_SIZE.applications * scale);
  const api = Caller.forHttpApi(site.leader);
  const kubernetes = await Caller.forKubernetesApi(site.leader);
  const apis = [api, Caller.forHttpApi(site.follower)];
  const kubernetesApis = [kubernetes, await Caller.forKubernetesApi(site.follower)];
  await createTokens(api, Math.ceil(FULL_SIZE.tokens * scale));
  await createApplications(kubernetes, applications);
  const custom = {
    definitions: Math.ceil(FULL_SIZE.definitions * scale),
    objects: Math.ceil(FULL_SIZE.customObjects * scale),
    informers: Math.ceil(FULL_SIZE.informers * scale),
  };
  await createCustomObjects(kubernetes, custom);
  const paths = [...KEY_LIST_PATHS, ...(await selectServedPaths(api, HTTP_LIST_PATHS))];
  const readEverything = (): Promise<unknown> =>
    Promise.all([readLists(apis, paths), readLists(kubernetesApis, KUBERNETES_LIST_PATHS)]);

  await measure(site, "Everything", async () => {
    const statefulSets = createStatefulSets(kubernetes, scale);
    const snapshot = api.require("GET", "/v1/snapshot");
    await repeatUntil(Promise.all([statefulSets, snapshot]), [
      readEverything,
      (round) => editApplication(kubernetes, round % applications),
      () => runInformers(kubernetesApis, custom),
      (round) => editCustomObject(kubernetes, round % custom.definitions),
      (round) => labelNode(kubernetes, round),
      () => writeLargeValue(api),
    ]);
    const writeUntilQuota = async (): Promise<void> => {
      while (await writeLargeValue(api));
    };
    await repeatUntil(writeUntilQuota(), [readEverything]);
  });

  const deletedAt = performance.now();
  await api.require("DELETE", "/v1/kv/large/?recurse");
  await until("the quota accepts writes again", () => writeLargeValue(api));
  const name = "Everything: from deleting the large values to the next accepted one";
  site.bench.figures.add(site.contestant.at, name, "ms", "less", performance.now() - deletedAt);
}

/**
 * Records the client's latency on the quiet cluster and during `work`. Fails the run if Kvorum has
 * an election, a crash or a failed request.
 */
async function measure(site: Site, part: string, work: () => Promise<void>): Promise<void> {
  const { bench, contestant, servers, client } = site;
  const add = (name: string, unit: string, value: number): void =>
    bench.figures.add(contestant.at, `${part}: ${name}`, unit, "less", value);
  await sleep(SETTLE_MS);
  const quiet = await client.measureDuring(() => sleep(QUIET_PERIOD_MS));
  let pressed = quiet;
  const loadErrors: string[] = [];
  const health = await monitorServers(servers, async () => {
    const startedAt = performance.now();
    pressed = await client.measureDuring(() =>
      work().catch((error: unknown) => loadErrors.push(String(error))),
    );
    add("duration", "s", (performance.now() - startedAt) / 1000);
  });
  for (const [request, name] of [
    ["write", "KV write"],
    ["lookup", "DNS lookup"],
  ] as const) {
    add(`${name}, p99 when quiet`, "ms", getPercentile(quiet[request].latenciesMs, 0.99));
    add(`${name}, p99 under pressure`, "ms", getPercentile(pressed[request].latenciesMs, 0.99));
    add(`${name}, slowest`, "ms", getPercentile(pressed[request].latenciesMs, 1));
  }
  const errors = [quiet, pressed].flatMap(listErrors);
  add("failed requests", "requests", errors.length);
  add("elections", "elections", health.elections);
  add("crashes", "servers", health.crashes);
  add("peak memory of a server", "MiB", health.peakMemoryBytes / 2 ** 20);
  if (health.longestStallMs !== undefined)
    add("longest stall without garbage collection", "ms", health.longestStallMs);
  if (health.longestMarkingStallMs !== undefined)
    add("longest stall while V8 marks the heap", "ms", health.longestMarkingStallMs);
  if (errors.length + loadErrors.length + health.elections + health.crashes === 0) return;
  const details = { ...health, loadErrors, firstErrors: errors.slice(0, 3) };
  console.error(`  ${part} failed for ${contestant.name}`, details);
  if (contestant.at === 0) process.exitCode = 1;
}

const listErrors = ({ write, lookup }: ClientReport): string[] => [
  ...write.errors,
  ...lookup.errors,
];

function getPercentile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

/** Prints the last log lines that explain a stall or a failure. */
function printWarnings(server: ServerProcess): void {
  const lines = server.process.log().split("\n");
  const warnings = lines.filter((line) => /\[(WARN|ERROR)\]|stalled|eadership/.test(line));
  for (const line of warnings.slice(-MAX_PRINTED_WARNINGS))
    console.error(`  ${server.name}: ${line.trim()}`);
}
