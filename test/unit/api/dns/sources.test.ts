import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DnsOptions } from "../../../../src/api/dns/index.ts";
import { SHORT_CACHE_TTL_MS } from "../../../../src/api/dns/limits.ts";
import { SharedLookups } from "../../../../src/api/dns/shared-lookups.ts";
import {
  type LocalStateReader,
  MAX_SMALL_LOOKUP_ROWS,
  type MethodRequest,
} from "../../../../src/model/index.ts";
import { queryDns } from "../../../support/dns/client.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const LOCAL = buildInstances("web", 1);
const REMOTE = buildInstances("web", 2);
const CACHED = buildInstances("web", 3);

/**
 * Returns a fake local state with one instance per service and the specified leader contact age.
 */
function state(lastContactMs: number): LocalStateReader & { reads: number } {
  return {
    reads: 0,
    read(_method, _request) {
      this.reads += 1;
      // These tests call only one method.
      return {
        value: LOCAL as never,
        meta: { index: 1, lastContactMs, knownLeader: true },
        watch: () => ({ [Symbol.dispose]: () => {} }),
      };
    },
    contact: () => ({ lastContactMs, knownLeader: true }),
    canServeCatalog: (maxStaleMs) => lastContactMs <= maxStaleMs,
    execute: () => undefined,
  };
}

async function countAnswers(dns: TestDns): Promise<number | undefined> {
  return (await queryDns({ server: "127.0.0.1", port: dns.port, text: "A web.service.consul" }))
    ?.answer.length;
}

describe("DNS on a server", () => {
  it("caches local reads for repeated queries but not for one-off queries", async () => {
    const local = state(0);
    await using dns = await TestDns.start({ web: REMOTE }, {}, { local });
    assert.equal(await countAnswers(dns), 1);
    assert.equal(await dns.getCounter("kept"), 0);
    for (let round = 0; round < 100; round++) assert.equal(await countAnswers(dns), 1);
    assert.ok(local.reads < 20, `${local.reads} reads`);
    assert.ok((await dns.getCounter("kept")) > 80);
    assert.equal(await dns.getCounter("stale_queries"), 0);
  });

  it("bypasses its caches while the local state is behind an earlier answer", async () => {
    let isBehind = false;
    const local = { ...state(0), canServeCatalog: () => !isBehind };
    await using dns = await TestDns.start({ web: REMOTE }, {}, { local });
    for (let round = 0; round < 50; round++) assert.equal(await countAnswers(dns), 1);
    isBehind = true;
    assert.equal(await countAnswers(dns), 2);
  });

  it("counts a response as stale after five seconds without leader contact, as Consul does", async () => {
    await using dns = await TestDns.start({ web: REMOTE }, {}, { local: state(6_000) });
    assert.equal(await countAnswers(dns), 1);
    assert.equal(await dns.getCounter("stale_queries"), 1);
  });

  it("reads a large service by RPC, and answers with distinct instances of all of it", async () => {
    const local = { ...state(0), read: () => undefined };
    const web = buildInstances("web", MAX_SMALL_LOOKUP_ROWS + 1);
    await using dns = await TestDns.start({ web }, {}, { local });
    const seen = new Set<string>();
    for (let round = 0; round < 10; round++) {
      const response = await queryDns({
        server: "127.0.0.1",
        port: dns.port,
        text: "A web.service.consul",
      });
      const records = new Set(response?.answer.map((record) => JSON.stringify(record)));
      assert.equal(records.size, 3);
      for (const record of records) seen.add(record);
    }
    assert.ok(seen.size > 3);
  });

  it("queries the leader when local state exceeds max_stale or allow_stale is off", async () => {
    for (const settings of [{ maxStaleMs: 5_000 }, { allowStale: false }]) {
      await using dns = await TestDns.start({ web: REMOTE }, settings, { local: state(6_000) });
      assert.equal(await countAnswers(dns), 2);
    }
  });
});

describe("DNS with use_cache", () => {
  it("reads from the agent cache with cache_max_age as the maximum age", async () => {
    const maxAges: (number | undefined)[] = [];
    const cache: DnsOptions["cache"] = {
      get: async (
        _method,
        _request: MethodRequest<"Health.ServiceNodes"> | MethodRequest<"Query.Execute">,
        { maxAgeMs },
      ) => {
        maxAges.push(maxAgeMs);
        return {
          response: {
            value: CACHED,
            meta: { index: 1, lastContactMs: 0, knownLeader: true },
          } as never,
        };
      },
    };
    await using dns = await TestDns.start(
      { web: REMOTE },
      { useCache: true, cacheMaxAgeMs: 7_000 },
      { local: state(0), cache },
    );
    assert.equal(await countAnswers(dns), 3);
    dns.configure({ useCache: true });
    assert.equal(await countAnswers(dns), 3);
    dns.configure({});
    assert.equal(await countAnswers(dns), 1);
    assert.deepEqual(maxAges, [7_000, undefined]);
  });
});

describe("SharedLookups", () => {
  it("merges overlapping reads, and briefly reuses only large results", async () => {
    const clock = new ManualClock();
    const shared = new SharedLookups<number>(clock, (rows) => rows);
    let reads = 0;
    const read = (rows: number) =>
      shared.get(String(rows), async () => {
        reads += 1;
        return rows;
      });
    await Promise.all([read(1), read(1), read(1)]);
    await read(1);
    assert.equal(reads, 3);
    await read(MAX_SMALL_LOOKUP_ROWS + 1);
    await read(MAX_SMALL_LOOKUP_ROWS + 1);
    assert.equal(reads, 4);
    clock.advanceTo(clock.now() + SHORT_CACHE_TTL_MS);
    await read(MAX_SMALL_LOOKUP_ROWS + 1);
    assert.equal(reads, 5);
  });
});
