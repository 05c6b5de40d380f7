import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RECORD_TYPE } from "../../../../src/api/dns/codes.ts";
import { encodeCacheableReply } from "../../../../src/api/dns/encode.ts";
import { LONG_CACHE_TTL_MS, SHORT_CACHE_TTL_MS } from "../../../../src/api/dns/limits.ts";
import { buildCnameTargetQuestion } from "../../../../src/api/dns/question.ts";
import { createEmptyReply } from "../../../../src/api/dns/reply.ts";
import { ResponseCache } from "../../../../src/api/dns/response-cache.ts";
import { ResponseDependencyTracker } from "../../../../src/api/dns/response-dependencies.ts";
import type { MonotonicMs } from "../../../../src/lib/platform/index.ts";

const answer = { message: Buffer.from("answer"), serials: [], reverse: false, usesAnswers: true };
const at = (ms: number): MonotonicMs => ms as MonotonicMs;

describe("ResponseCache", () => {
  it("caches a response on the second request, until it expires", () => {
    for (const ttlMs of [SHORT_CACHE_TTL_MS, LONG_CACHE_TTL_MS]) {
      const cache = new ResponseCache();
      const put = (now: number): void =>
        cache.put("q", answer, {
          sources: new ResponseDependencyTracker(),
          shuffledCount: 0,
          now: at(now),
          chance: 0,
          ttlMs,
        });
      put(10_000);
      assert.equal(cache.get("q", at(10_001), 0), undefined);
      const createdAt = 10_000 + ttlMs - 1;
      put(createdAt);
      assert.equal(cache.get("q", at(createdAt + ttlMs - 1), 0)?.message, answer.message);
      assert.equal(cache.get("q", at(createdAt + ttlMs), 0), undefined);
    }
  });

  it("records the offsets of SOA serial numbers so that they can be updated", () => {
    const reply = createEmptyReply(buildCnameTargetQuestion("none.service.consul", RECORD_TYPE.A));
    const numbers = [1_700_000_000, 3_600, 600, 86_400, 0] as const;
    reply.authorities = [
      {
        name: "consul",
        type: RECORD_TYPE.SOA,
        ttl: 0,
        data: { kind: "soa", server: "ns.consul", mailbox: "hostmaster.consul", numbers },
      },
    ];
    const { message, serials } = encodeCacheableReply(reply, true) ?? {
      message: Buffer.alloc(0),
      serials: [],
    };
    assert.deepEqual(
      serials.map((place) => message.readUInt32BE(place)),
      [1_700_000_000],
    );
  });

  it("evicts a response when its source data changes", () => {
    const cache = new ResponseCache();
    let change = (): void => {};
    for (const now of [1, 2]) {
      const sources = new ResponseDependencyTracker();
      sources.reads((changed) => {
        change = changed;
        return { [Symbol.dispose]: () => {} };
      });
      cache.put("q", answer, {
        sources,
        shuffledCount: 0,
        now: at(now),
        chance: 0,
        ttlMs: LONG_CACHE_TTL_MS,
      });
    }
    assert.equal(cache.get("q", at(3), 0)?.message, answer.message);
    change();
    assert.equal(cache.get("q", at(3), 0), undefined);
  });
});
