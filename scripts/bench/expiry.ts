import { sleep, until } from "../../test/support/until.ts";
import { type BenchContext, withClusters } from "./contestants.ts";
import { fill } from "./fill.ts";
import { measureMaxReadLatency } from "./million.ts";

const KEYS = 100_000;
const LIFETIME_MS = 20_000;

/** Lets 100,000 keys expire at the same moment on one server, beside a reader and a writer. */
export async function benchExpiry(bench: BenchContext): Promise<void> {
  const contestants = bench.contestants.slice(0, 1);
  await withClusters({ ...bench, contestants }, { servers: 1 }, async ([standing]) => {
    if (standing === undefined) return;
    const add = (name: string, ms: number): void =>
      bench.figures.add(standing.at, `100,000 keys expire at once: ${name}`, "ms", "less", ms);
    const server = await standing.leader();
    const expiresAt = performance.now() + LIFETIME_MS;
    await fill(server, "expiry", { keys: KEYS, valueBytes: 100, expiresAt });
    await sleep(expiresAt - performance.now() - 100);
    let longestWriteMs = 0;
    const writeAndCheck = async (): Promise<boolean> => {
      const startedAt = performance.now();
      await server.api.request("PUT", "/v1/kv/other", { body: String(startedAt) });
      longestWriteMs = Math.max(longestWriteMs, performance.now() - startedAt);
      return (await server.api.request("GET", "/v1/kv/bench/expiry/?keys&limit=1")).status === 404;
    };
    const expired = until("all keys expire", writeAndCheck, 120_000, 5);
    add("longest wait for a stale read", await measureMaxReadLatency(server, expired));
    await expired;
    add("longest wait for a write", longestWriteMs);
    add("last key deleted after", performance.now() - expiresAt);
  });
}
