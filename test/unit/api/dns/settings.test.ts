import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getServiceTtlSeconds } from "../../../../src/api/dns/settings.ts";

const TTLS = { web: 31, "*": 5, "d*": 7, "db*": 8, native: 0 };

const ROWS: readonly (readonly [
  ttls: Readonly<Record<string, number>>,
  service: string,
  seconds: number,
])[] = [
  [{}, "web", 0],
  [{}, "constructor", 0],
  [TTLS, "web", 31],
  [TTLS, "website", 5],
  [TTLS, "d", 7],
  [TTLS, "dbx", 8],
  [TTLS, "native", 0],
  [TTLS, "*", 5],
  [TTLS, "toString", 5],
];

describe("getServiceTtlSeconds", () => {
  for (const [ttls, service, seconds] of ROWS) {
    it(`returns ${seconds} for "${service}" with ${Object.keys(ttls).length} rules, preferring an exact match to the longest prefix`, () =>
      assert.equal(getServiceTtlSeconds({ serviceTtlS: ttls }, service), seconds));
  }
});
