import assert from "node:assert/strict";
import { it } from "node:test";
import { encodeTestQuery, exchangeUdp } from "../../../support/dns/client.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";

/** The offset of the last byte of the first address, after the header and the question. */
const FIRST_ADDRESS_END = 12 + 24 + 15;

it("puts every instance first about equally often in a burst of cached DNS queries [slow]", async () => {
  const instances = buildInstances("web", 30);
  await using dns = await TestDns.start({ web: instances }, {}, { isTracked: true });
  const counts = instances.map(() => 0);
  for (let query = 0; query < 600; query++) {
    const bytes = await exchangeUdp("127.0.0.1", dns.port, encodeTestQuery("A web.service.consul"));
    const first = bytes?.[FIRST_ADDRESS_END] ?? assert.fail("no response");
    counts[first] = (counts[first] ?? 0) + 1;
  }
  // A uniform choice breaks these bounds in fewer than one of a million runs.
  assert.ok(
    counts.every((count) => count > 0 && count < 55),
    `${counts}`,
  );
});
