import { getProgramFamily } from "../../test/support/programs.ts";
import { sleep } from "../../test/support/until.ts";
import {
  alternate,
  type BenchContext,
  ETCD_COLUMN,
  limitPeriod,
  type RunningContestant,
  withClusters,
} from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { Etcd } from "./etcd.ts";
import { fill } from "./fill.ts";
import { locker, measureLockWaits } from "./locks.ts";
import {
  measureFanOut,
  openBlockingQueries,
  openWatchStream,
  type WatchScenario,
} from "./watchers.ts";

const LISTED = 1_000;
const KEYS = 4_096;
const VALUE_BYTES = 100;
const WATCHERS = 1_000;
const WORKERS = 8;
/** Time allowed for garbage collection to settle after startup. */
const SETTLE_MS = 20_000;
const IDLE_MS = 8_000;
/** A 99.9th percentile needs this much longer rounds. */
const TAIL_ROUND_FACTOR = 5;

const OPERATIONS = {
  put: "put",
  get: "get",
  list: { path: "/v1/kv/bench/list/?recurse" },
} as const;

const WORKLOADS = [
  { name: "put", connections: 1, label: "KV write, 1 connection" },
  { name: "put", connections: 64, label: "KV write, 64 connections" },
  { name: "get", connections: 64, label: "KV read, 64 connections" },
  { name: "list", connections: 16, label: "KV list of 1,000 keys (cached), 16 connections" },
] as const;

/** A key-value cluster under test. */
interface Store {
  readonly at: number;
  readonly used: () => number;
  /** Returns the leader's address. */
  readonly leader: () => Promise<string>;
  /**
   * Returns the scenario for the watch benchmark. Returns `undefined` if `onOneStream` is set and
   * the store cannot multiplex watches on one stream.
   */
  readonly news: (onOneStream: boolean) => Promise<WatchScenario | undefined>;
  /** Returns a function that acquires the lock and resolves with a release function. */
  readonly locker: () => Promise<() => Promise<() => Promise<void>>>;
}

/** Measures puts, gets, lists, watches and locks on three servers. etcd takes part only idle. */
export async function benchKeys(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 3 }, async (standings) => {
    await measureIdle(bench, standings);
    const stores = await Promise.all(standings.map(createStore));
    const note = (store: Store, name: string, unit: string, value: number): void =>
      bench.figures.add(store.at, name, unit, unit === "per second" ? "more" : "less", value);
    for (const { name, connections, label } of WORKLOADS) {
      const measuresTail = name === "put" && connections > 1;
      await alternate(bench.rounds + 1, stores, async (store, round) => {
        const host = await store.leader();
        const before = store.used();
        const job = {
          host,
          operation: OPERATIONS[name],
          query: "",
          connections,
          seconds: bench.seconds * (measuresTail ? TAIL_ROUND_FACTOR : 1),
          valueBytes: VALUE_BYTES,
          keys: KEYS,
        };
        const { perSecond, p99Ms, p999Ms, count, errors } = await bench.loader.run(job);
        if (errors > 0) throw new Error(`${label}: ${errors} requests failed`);
        if (round === 0) return; // The first round is only a warm-up.
        note(store, label, "per second", perSecond);
        if (connections === 64) note(store, `${label}: p99 latency`, "ms", p99Ms);
        if (measuresTail) note(store, `${label}: p99.9 latency`, "ms", p999Ms);
        note(
          store,
          `${label}: CPU time per request`,
          "µs",
          ((store.used() - before) * 1000) / count,
        );
      });
    }
    // Skip the single-stream variant in `--page` runs, because Consul has no equivalent to compare
    // with.
    for (const onOneStream of bench.page ? [false] : [false, true]) {
      await alternate((bench.page ? 1 : 2) * bench.rounds + 1, stores, async (store, round) => {
        const news = await store.news(onOneStream);
        if (news === undefined) return;
        const { lastMs, cost } = await measureFanOut(news);
        if (round === 0) return;
        const label = `Notifying ${WATCHERS.toLocaleString("en-US")} watchers of a key${onOneStream ? " on one stream" : ""}`;
        note(store, label, "ms", lastMs);
        note(store, `${label}: CPU time per watcher`, "µs", cost);
      });
    }
    await alternate(bench.rounds + 1, stores, async (store, round) => {
      const before = store.used();
      const waits = await measureLockWaits(WORKERS, store.locker, bench.seconds);
      if (round === 0) return;
      note(
        store,
        `Lock with ${WORKERS} contenders: p50 wait`,
        "ms",
        waits[waits.length >> 1] ?? Number.NaN,
      );
      note(
        store,
        `Lock with ${WORKERS} contenders: p99 wait`,
        "ms",
        waits[Math.floor(waits.length * 0.99)] ?? Number.NaN,
      );
      note(
        store,
        `Lock with ${WORKERS} contenders: CPU time per handover`,
        "ms",
        (store.used() - before) / waits.length,
      );
    });
  });
}

async function measureIdle(
  bench: BenchContext,
  standings: readonly RunningContestant[],
): Promise<void> {
  const { figures, rounds, etcd: etcdProgram } = bench;
  const idleMs = limitPeriod(bench, IDLE_MS);
  await using etcd = etcdProgram === undefined ? undefined : await Etcd.form(etcdProgram);
  const clusters = standings.map(({ at, cluster: { servers } }) => ({
    at,
    used: () => processorMs(servers),
    memory: () => servers.reduce((sum, { process }) => sum + process.memory(), 0),
  }));
  if (etcd !== undefined)
    clusters.push({ at: ETCD_COLUMN, used: () => etcd.used(), memory: () => etcd.memory() });
  await sleep(limitPeriod(bench, SETTLE_MS));
  for (let round = 0; round < rounds; round++) {
    const before = clusters.map((cluster) => ({ ...cluster, usedMs: cluster.used() }));
    await sleep(idleMs);
    for (const { at, used, usedMs, memory } of before) {
      const cpuPercent = ((used() - usedMs) / idleMs) * 100;
      figures.add(at, "Three idle servers: memory", "MiB", "less", memory() / 2 ** 20);
      figures.add(at, "Three idle servers: CPU", "% of a core", "less", cpuPercent);
    }
  }
}

async function createStore({ at, cluster, program }: RunningContestant): Promise<Store> {
  const server = await cluster.leader();
  await fill(server, "list", { keys: LISTED, valueBytes: VALUE_BYTES });
  await fill(server, "load", { keys: KEYS, valueBytes: VALUE_BYTES });
  await server.api.put("watched", "0");
  const used = (): number => processorMs(cluster.servers);
  return {
    at,
    used,
    leader: async () => (await cluster.leader()).address,
    news: async (onOneStream) => {
      if (onOneStream && getProgramFamily(program) === "consul") return undefined;
      const { api } = server;
      const index = (await api.request("GET", "/v1/kv/watched")).headers["x-consul-index"];
      return {
        watchers: WATCHERS,
        watch: (onResponse) =>
          onOneStream
            ? openWatchStream(server, WATCHERS, `kv/watched?index=${index}`, onResponse)
            : openBlockingQueries(
                server,
                WATCHERS,
                `/v1/kv/watched?index=${index}&wait=10m`,
                onResponse,
              ),
        change: () => api.put("watched", String(performance.now())),
        used,
      };
    },
    locker: () => locker(server.api),
  };
}
