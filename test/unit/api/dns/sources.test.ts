import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_SMALL_LOOKUP_ROWS } from "../../../../src/model/index.ts";
import { queryDns } from "../../../support/dns/client.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";

async function lookUp({ port }: TestDns): Promise<readonly string[]> {
  const response = await queryDns({ server: "127.0.0.1", port, text: "A web.service.consul" });
  return response?.answer ?? [];
}

describe("DNS", () => {
  for (const [lastContactMs, expected] of [
    [0, 0],
    [6_000, 1],
  ] as const)
    it(`counts ${expected} stale responses after ${lastContactMs} ms without a leader, as Consul does`, async () => {
      await using dns = await TestDns.start({ web: buildInstances("web", 1) });
      dns.lastContactMs = lastContactMs;
      assert.equal((await lookUp(dns)).length, 1);
      assert.equal(await dns.getCounter("stale_queries"), expected);
    });

  it("answers with distinct instances from all of a large service", async () => {
    const web = buildInstances("web", MAX_SMALL_LOOKUP_ROWS + 1);
    await using dns = await TestDns.start({ web });
    const seen = new Set<string>();
    for (let round = 0; round < 10; round++) {
      const records = new Set(await lookUp(dns));
      assert.equal(records.size, 3);
      for (const record of records) seen.add(record);
    }
    assert.ok(seen.size > 3);
  });
});
