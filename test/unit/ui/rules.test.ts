import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { diffLines } from "../../../src/ui/diff.ts";
import { findJsonError, isAddressable } from "../../../src/ui/pages/keys/value-rules.ts";
import {
  decodeTextValue,
  getCheckStatus,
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
  it("sorts unhealthy items first and counts an unknown status as critical", () => {
    assert.equal(getCheckStatus(check("unknown")), "critical");
    const sorted = sortUnhealthyFirst(
      [check("passing", "", "b"), check("critical", "", "z"), check("passing", "", "a")],
      getCheckStatus,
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

  it("matches a word in quotation marks only against a whole text", () => {
    const found = ["node-1", "node-10", "a-node-1"].filter((name) =>
      matchesFilter('"NODE-1"', ["eu", name]),
    );
    assert.deepEqual(found, ["node-1"]);
  });

  it("accepts only the names of keys that a URL leaves as they are", () => {
    const names = [
      "a",
      "a/b/",
      "a/.b",
      "a../b",
      "",
      "/",
      "/a",
      "a//b",
      "a//",
      "../x",
      "a/./b",
      "a/../",
    ];
    assert.deepEqual(names.filter(isAddressable), ["a", "a/b/", "a/.b", "a../b"]);
  });

  it("finds a syntax error only in an edit of a JSON document", () => {
    const isDoubted = (key: string, before: string, after: string): boolean =>
      findJsonError(key, before, after) !== undefined;
    assert.ok(isDoubted("a", '{"color": "red"}', '{"color": "blue",, }'));
    assert.ok(isDoubted("a", "\ufeff[1]\r\n", "[1"));
    assert.ok(isDoubted("a.json", "", "{"));
    assert.ok(!isDoubted("a", "10", "ten"));
    assert.ok(!isDoubted("a", "{}", "\ufeff[]"));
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
