import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildResponseCacheKey } from "../../../../src/api/dns/response-cache.ts";
import { encodeTestQuery, exchangeUdp } from "../../../support/dns/client.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";

/** Pairs of queries, and whether they share a cached response. */
const PAIRS: readonly (readonly [one: string, other: string, same: boolean])[] = [
  ["A web.service.consul", "A web.service.consul", true],
  ["A Web.service.consul", "A wEB.service.consul", true],
  ["A wEb.sErViCe.CoNsUl", "A WeB.SeRvIcE.cOnSuL", true],
  ["SRV WEB.service.consul edns=1232", "SRV web.SERVICE.Consul edns=1232", false],
  ["A web.service.consul", "A WEB.SERVICE.CONSUL", false],
  ["A web.service.consul", "AAAA web.service.consul", false],
  ["A web.service.consul", "A web.service.consul edns=1232", false],
  ["A web.service.consul", "A web.service.consul nord", false],
  ["A WEB.service.consul edns=1232", "A WEB.service.consul edns=4096", false],
  ["A web.service.consul subnet=10.0.0.0/8", "A web.service.consul subnet=11.0.0.0/8", false],
];

/** Types 65 and 97 have the byte values of "A" and "a" but must not be case-folded. */
const TYPES = [65, 97].map(
  (type) =>
    `raw 0001010000010000000000000377656207636f6e73756c000${type === 65 ? "041" : "061"}0001`,
);

const BROKEN = [
  "raw 00",
  "raw 0001010000010000000000000377",
  "raw 000101000001000000000000c00c00010001",
  `raw ${"00".repeat(600)}`,
];

function getKey(question: string): string | undefined {
  return buildResponseCacheKey(encodeTestQuery(question), "udp")?.key;
}

describe("buildResponseCacheKey", () => {
  for (const [one, other, same] of PAIRS) {
    it(`is ${same ? "equal" : "different"} for "${one}" and "${other}"`, () =>
      assert.equal(getKey(one) === getKey(other), same));
  }

  it("case-folds only the name", () =>
    assert.notEqual(getKey(TYPES[0] ?? ""), getKey(TYPES[1] ?? "")));

  it("depends on the transport", () =>
    assert.notEqual(getKey("A a.b"), buildResponseCacheKey(encodeTestQuery("A a.b"), "tcp")?.key));

  for (const question of BROKEN)
    it(`is undefined for ${question.slice(0, 60)}`, () =>
      assert.equal(getKey(question), undefined));
});

describe("DNS queries with randomized case (0x20)", () => {
  it("preserves the case of the question and owner name while serving mostly from the cache", async () => {
    const web = buildInstances("web", 1);
    await using dns = await TestDns.start({ web }, {}, { isTracked: true });
    const plain = await exchangeUdp("127.0.0.1", dns.port, encodeTestQuery("A web.service.consul"));
    for (let bits = 1; bits <= 64; bits++) {
      const name = [..."web.service.consul"]
        .map((letter, at) =>
          ((bits * 2_654_435_761) >>> (at % 24)) & 1 ? letter.toUpperCase() : letter,
        )
        .join("");
      const question = encodeTestQuery(`A ${name}`);
      const answer = await exchangeUdp("127.0.0.1", dns.port, question);
      assert.deepEqual(answer?.subarray(12, question.length), question.subarray(12));
      assert.deepEqual(answer?.subarray(question.length), plain?.subarray(question.length));
    }
    assert.ok((await dns.getCounter("kept")) > 40);
  });
});
