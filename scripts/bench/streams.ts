import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import { alternate, type BenchContext, ETCD_COLUMN, withClusters } from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";
import { Etcd } from "./etcd.ts";
import { fill, keyName } from "./fill.ts";
import { buildGrpcHeaders, encodeField, encodeGrpcMessage, prefixLength } from "./grpc.ts";
import { requestBytes } from "./raw-connection.ts";
import { format, median } from "./results.ts";
import { waitForIdleCpu } from "./watchers.ts";

const PREFIX = "bench/watched/";
const KEY = `${PREFIX}key`;
const VALUE_BYTES = 100;
/** The watchers of each row, and the changes in each of its rounds. */
const FAN_OUTS = [
  { watchers: 1_000, changes: 40 },
  { watchers: 10_000, changes: 4 },
];
const SINGLE_WATCHER_CHANGES = 200;
const READ_BUFFER = Buffer.allocUnsafe(64 * 1024);

/** A watch as raw bytes, so that the client spends the same on a notification of either program. */
interface WatchProtocol {
  readonly host: string;
  readonly request: Buffer;
  /** Text that arrives once the watch is established, and text that each change contains. */
  readonly ready: string;
  readonly changed: string;
}

interface Target extends WatchProtocol {
  readonly column: number;
  put(value: string): Promise<unknown>;
  /** Returns the CPU time of all servers in milliseconds. */
  used(): number;
}

/** Measures change streams beside etcd's gRPC watches, with one connection for each watcher. */
export async function benchStreams(bench: BenchContext): Promise<void> {
  const alone = { ...bench, contestants: bench.contestants.slice(0, 1) };
  await withClusters(alone, { servers: 3 }, async ([kvorum]) => {
    if (kvorum === undefined) return;
    const leader = await kvorum.leader();
    const createTarget = (prefix: string, key: string): Target => ({
      column: 0,
      host: leader.address,
      request: requestBytes("GET", `/v1/changes/kv/${prefix}`),
      ready: "event: synced",
      changed: "event: change",
      put: (body) => leader.api.json("PUT", `/v1/kv/${key}`, { body }),
      used: () => processorMs(kvorum.cluster.servers),
    });
    await compareFanOut(bench, createTarget(PREFIX, KEY));
    await compareSizes(bench, leader, createTarget);
  });
}

async function compareFanOut(bench: BenchContext, kvorum: Target): Promise<void> {
  await using etcd = bench.etcd === undefined ? undefined : await Etcd.form(bench.etcd);
  using peer = etcd && createEtcdTarget(etcd, await etcd.leader());
  // Watchers of one program at a time, so that its idle work does not delay the other.
  for (const { watchers, changes } of FAN_OUTS.filter((row) => row.watchers <= bench.manyKeys))
    for (const target of peer === undefined ? [kvorum] : [kvorum, peer]) {
      using group = await WatcherGroup.open(target, watchers);
      await group.measure(changes * 2);
      for (let round = 0; round < bench.rounds; round++)
        record(bench, target, `${format(watchers)} watchers`, await group.measure(changes));
    }
}

async function compareSizes(
  bench: BenchContext,
  leader: ServerProcess,
  createTarget: (prefix: string, key: string) => Target,
): Promise<void> {
  const rows: { keys: number; target: Target; group: WatcherGroup }[] = [];
  for (const [name, keys] of Object.entries({ few: 1_000, many: bench.manyKeys })) {
    await fill(leader, name, { keys, valueBytes: 16 });
    const target = createTarget(`bench/${name}/`, keyName(name, 0));
    rows.push({ keys, target, group: await WatcherGroup.open(target, 1) });
  }
  await alternate(bench.rounds + 1, rows, async ({ keys, target, group }, round) => {
    const cost = await group.measure(SINGLE_WATCHER_CHANGES);
    if (round > 0) record(bench, target, `One watcher of ${format(keys)} keys`, cost);
  });
  for (const { group } of rows) group[Symbol.dispose]();
}

interface Cost {
  readonly cpuMs: number;
  readonly latencyMs: number;
}

function record({ figures }: BenchContext, { column }: Target, label: string, cost: Cost): void {
  figures.add(column, `${label}: CPU time per change`, "ms", "less", cost.cpuMs);
  figures.add(column, `${label}: from write to last notification`, "ms", "less", cost.latencyMs);
}

let writes = 0;

class WatcherGroup implements Disposable {
  readonly #target: Target;
  readonly #sockets: ReturnType<typeof connect>[] = [];
  #ready = 0;
  #onChange: () => void = () => undefined;

  private constructor(target: Target) {
    this.#target = target;
  }

  static async open(target: Target, count: number): Promise<WatcherGroup> {
    console.error(`opening ${count} watches on ${target.column === 0 ? "Kvorum" : "etcd"}`);
    const group = new WatcherGroup(target);
    for (let opened = 1; opened <= count; opened++) {
      group.#connect();
      if (opened % 100 === 0 || opened === count)
        await until("the watches are established", () => group.#ready === opened, 120_000, 2);
    }
    await waitForIdleCpu(target.used);
    return group;
  }

  /** Makes changes one after another, each when all watchers have seen the previous one. */
  async measure(changes: number): Promise<Cost> {
    const before = this.#target.used();
    const latencies: number[] = [];
    while (latencies.length < changes) {
      const startedAt = performance.now();
      const notified = new Promise<number>((resolve, reject) => {
        let missing = this.#sockets.length;
        const timer = setTimeout(
          () => reject(new Error(`${missing} watchers got no change`)),
          30_000,
        );
        this.#onChange = () => {
          if (--missing > 0) return;
          clearTimeout(timer);
          resolve(performance.now() - startedAt);
        };
      });
      await this.#target.put(String(++writes).padStart(VALUE_BYTES, "v"));
      latencies.push(await notified);
    }
    return { cpuMs: (this.#target.used() - before) / changes, latencyMs: median(latencies) };
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #connect(): void {
    const { host, request, ready, changed } = this.#target;
    let awaited = ready;
    let tail = "";
    const callback = (length: number): boolean => {
      const text = tail + READ_BUFFER.toString("latin1", 0, length);
      tail = text.slice(1 - awaited.length);
      if (!text.includes(awaited)) return true;
      if (awaited === ready) this.#ready += 1;
      else this.#onChange();
      awaited = changed;
      return true;
    };
    const socket = connect({ host, port: 8500, onread: { buffer: READ_BUFFER, callback } });
    socket.write(request);
    this.#sockets.push(socket);
  }
}

function createEtcdTarget(etcd: Etcd, host: string): Target & Disposable {
  const session = connectHttp2(`http://${host}:8500`);
  const put = (value: string): Promise<unknown> =>
    session
      .request(buildGrpcHeaders("KV/Put"))
      .end(encodeGrpcMessage(encodeField(1, KEY) + encodeField(2, value)), "latin1")
      .toArray();
  return {
    column: ETCD_COLUMN,
    host,
    request: encodeEtcdWatch(),
    // The field `created = true` of a WatchResponse.
    ready: "\x18\x01",
    changed: KEY,
    put,
    used: () => etcd.used(),
    [Symbol.dispose]: () => session.destroy(),
  };
}

/** Encodes an HTTP/2 connection (RFC 9113) with one watch, whose windows never need an update. */
function encodeEtcdWatch(): Buffer {
  const frame = (type: number, flags: number, stream: number, body: string): string =>
    String.fromCharCode(0, 0, body.length, type, flags, 0, 0, 0, stream) + body;
  const oneGib = "\x40\0\0\0";
  const headers = Object.entries(buildGrpcHeaders("Watch/Watch")).map(
    ([name, value]) => `\0${prefixLength(name)}${prefixLength(value)}`,
  );
  const range = encodeField(1, PREFIX) + encodeField(2, PREFIX.replace(/\/$/, "0"));
  const parts = [
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
    frame(4, 0, 0, `\0\x04${oneGib}`), // SETTINGS
    frame(8, 0, 0, oneGib), // WINDOW_UPDATE
    frame(1, 4, 1, headers.join("")), // HEADERS
    frame(0, 0, 1, encodeGrpcMessage(encodeField(1, range))), // DATA
  ];
  return Buffer.from(parts.join(""), "latin1");
}
