import assert from "node:assert/strict";
import { it } from "node:test";
import { labelUpkeep, type WriteLabel } from "../../../src/model/index.ts";
import { getReserveBytes } from "../../../src/server/quota/capacity.ts";
import { QuotaLedger } from "../../../src/server/quota/ledger.ts";

const MIB = 1024 * 1024;

it("divides the reserve of a full store as in the manual's example", () => {
  const limit = {
    id: "memory",
    roomBytes: 0,
    reserveBytes: getReserveBytes(100 * MIB),
    refuse: () => assert.fail(),
  };
  const ledger = new QuotaLedger(() => [limit]);
  const fill = (label: WriteLabel): number => {
    let mebibytes = 0;
    while (ledger.reserve([{ bytes: MIB / 4, label, limits: [limit] }]) !== limit)
      mebibytes += 0.25;
    return mebibytes;
  };
  const callers = [
    labelUpkeep("registrations", "a"),
    labelUpkeep("registrations", "b"),
    labelUpkeep("elections"),
  ];
  assert.deepEqual(callers.map(fill), [5, 2.5, 6.25]);
});
