import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { diffLines } from "../../../src/ui/diff.ts";
import {
  decodeTextValue,
  getWorstStatus,
  type HealthCheck,
  matchesFilter,
  sortUnhealthyFirst,
} from "../../../src/ui/rules.ts";

const check = (Status: string, Output = "", Name = "http"): HealthCheck => ({
  Node: "n",
  CheckID: "c",
  Name,
  Status,
  Output,
  Notes: "",
  ServiceID: "",
  ServiceName: "",
});

describe("UI helpers", () => {
  it("sorts unhealthy items first and reports the worst status", () => {
    assert.equal(getWorstStatus([check("passing"), check("warning")]), "warning");
    assert.equal(getWorstStatus([]), "none");
    const sorted = sortUnhealthyFirst(
      [check("passing", "", "b"), check("critical", "", "z"), check("passing", "", "a")],
      (one) => getWorstStatus([one]),
      ({ Name }) => Name,
    );
    assert.deepEqual(
      sorted.map(({ Name }) => Name),
      ["z", "a", "b"],
    );
  });

  it("decodes a value as text only if it is valid UTF-8", () => {
    assert.equal(decodeTextValue(Buffer.from("Grüße 网").toString("base64")), "Grüße 网");
    assert.equal(decodeTextValue(Buffer.from("\ufeffa").toString("base64")), "\ufeffa");
    assert.equal(decodeTextValue("/w=="), undefined);
    assert.equal(decodeTextValue(null), "");
  });

  it("matches all words of a filter, ignoring case", () => {
    assert.deepEqual(
      [
        matchesFilter("WEB eu", ["web-1", "EU"]),
        matchesFilter("web us", ["web-1", "eu"]),
        matchesFilter("", []),
      ],
      [true, false, true],
    );
  });

  it("marks lines as added, removed or unchanged", () => {
    const shown = (before: string, after: string): string =>
      diffLines(before, after)
        .map(({ kind, text }) => ({ same: " ", added: "+", removed: "-" })[kind] + text)
        .join("|");
    assert.equal(shown("a\nb\nc\nd", "a\nx\nc\ny\nd"), " a|-b|+x| c|+y| d");
    assert.equal(shown("a\nb", "a"), " a|-b");
    assert.equal(shown("", "new"), "-|+new");
    const long = Array.from({ length: 3_000 }, (_, at) => String(at));
    assert.equal(diffLines(long.join("\n"), long.toReversed().join("\n")).length, 6_000);
  });
});
