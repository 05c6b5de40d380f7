// Measures the state store with a million keys: memory per key, and write, snapshot and restore
// times. Run with `node --expose-gc --import tsx scripts/bench/measure-state.ts`.
import { readFileSync } from "node:fs";
import { performance } from "node:perf_hooks";
import type { ByteString } from "../../src/lib/util/byte-string.ts";
import { encodeCommand, StateStore } from "../../src/server/state/index.ts";
import { sampleCheck, sampleService } from "../../test/support/samples.ts";
import { hashState } from "../../test/support/state-hash.ts";

const KEYS = Number(process.argv[2] ?? 1_000_000);
const VALUE_BYTES = 100;
const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const collect = globalThis.gc ?? (() => {});

/**
 * Returns this thread's CPU time in milliseconds, or wall-clock time on systems other than Linux.
 */
function now(): number {
  try {
    return Number(readFileSync("/proc/self/schedstat", "utf8").split(" ")[0]) / 1e6;
  } catch {
    return performance.now();
  }
}
function heapBytes(): number {
  collect();
  const { heapUsed, external, arrayBuffers } = process.memoryUsage();
  return heapUsed + external + arrayBuffers;
}
/** Returns the nth key, scattered so that writes are not sequential. */
function getKey(n: number): ByteString {
  return `bench/${String((n * 7_919) % KEYS).padStart(7, "0")}` as ByteString;
}
/**
 * Encodes the nth catalog registration. The registrations cover 2,000 nodes, each with ten services
 * and ten checks. From n = 20,000 on, they repeat with critical checks.
 */
function registration(n: number): Uint8Array {
  const node = `n${n % 2_000}`;
  const id = `s${Math.floor(n / 2_000) % 10}`;
  const status = n < 20_000 ? "passing" : "critical";
  const service = { ...sampleService(id), node };
  const check = { ...sampleCheck(`c-${id}`, { serviceId: id, status }), node };
  const input = {
    id: "",
    node,
    address: "10.0.0.1",
    datacenter: "dc1",
    taggedAddresses: undefined,
    meta: undefined,
  };
  return encodeCommand({
    type: "catalog.register",
    body: { node: input, skipNodeUpdate: false, service, checks: [check] },
  });
}
function command(n: number): Uint8Array {
  return encodeCommand({
    type: "kv.write",
    body: {
      verb: "set",
      key: getKey(n),
      value: Buffer.alloc(VALUE_BYTES, 97 + (n % 26)),
      flags: 0n,
    },
  });
}
function perCall(count: number, run: (n: number) => void): string {
  const start = now();
  for (let n = 0; n < count; n++) run(n);
  return `${(((now() - start) * 1000) / count).toFixed(2)} us`;
}
function printResult(what: string, figure: string): void {
  process.stdout.write(`${what.padEnd(44)}${figure}\n`);
}

const empty = heapBytes();
const store = new StateStore({ pause });
let index = 0;
const write = (n: number): void => {
  index += 1;
  store.apply(index, command(n));
  store.applied(index);
};
printResult(`first write of ${KEYS} keys, encoding included`, perCall(KEYS, write));
printResult("heap a key", `${Math.round((heapBytes() - empty) / KEYS)} bytes`);
const more = Array.from({ length: 200_000 }, (_, n) => command(n * 31 + 1));
const overwrite = (n: number): void => {
  index += 1;
  store.apply(index, more[n % more.length] ?? new Uint8Array());
  store.applied(index);
};
printResult("encoding of a write", perCall(200_000, command));
printResult(
  "apply of a write",
  perCall(200_000, (n) => overwrite(n)),
);
printResult(
  "read of a key",
  perCall(500_000, (n) => void store.kv.get(getKey(n))),
);
const register = (n: number): void => {
  index += 1;
  store.apply(index, registration(n));
  store.applied(index);
};
printResult("registration of a service with a check", perCall(20_000, register));
register(20_000);
printResult(
  "the one critical check of 20,000",
  perCall(2_000, () => void store.health.state("critical", {})),
);
printResult(
  "the same again, critical",
  perCall(20_000, (n) => register(n + 20_000)),
);
printResult(
  "health of a service of 2,000 instances",
  perCall(
    100,
    () => void store.health.serviceNodes({ service: "s1", connect: false, nodeMeta: {}, tags: [] }),
  ),
);
const started = now();
const snapshot = store.snapshot();
printResult("snapshot()", `${(now() - started).toFixed(3)} ms`);
printResult(
  "apply of a write after it",
  perCall(200_000, (n) => overwrite(n * 3 + 1)),
);

const chunks: Uint8Array[] = [];
const walk = snapshot.chunks()[Symbol.iterator]();
let longest = 0;
let total = 0;
for (;;) {
  const from = now();
  const next = walk.next();
  const took = now() - from;
  total += took;
  longest = Math.max(longest, took);
  if (next.done === true) break;
  chunks.push(next.value);
}
printResult(
  "all chunks",
  `${total.toFixed(0)} ms, ${chunks.length} pieces, longest step ${longest.toFixed(2)} ms`,
);
snapshot.release();

const copy = new StateStore({ pause });
const before = heapBytes();
let at = 0;
const from = now();
await copy.restore(() => Promise.resolve(chunks[at++] ?? new Uint8Array()), { index });
printResult("restore", `${(now() - from).toFixed(0)} ms`);
printResult("heap a key after it", `${Math.round((heapBytes() - before) / KEYS)} bytes`);
printResult("the same state", String(hashState(copy) === hashState(store)));
