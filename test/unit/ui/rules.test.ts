import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { diffLines } from "../../../src/ui/diff.ts";
import { type Check, meets, reasonOf, sickFirst, textOfValue, worstOf } from "../../../src/ui/rules.ts";

const check = (Status: string, Output = "", Name = "http"): Check => ({
  Node: "n",
  CheckID: "c",
  Name,
  Status,
  Output,
  Notes: "",
  ServiceID: "",
  ServiceName: "",
});

describe("what the pages compute", () => {
  it("puts what is not well first and tells why, by the first line of the worst check", () => {
    assert.equal(worstOf([check("passing"), check("warning")]), "warning");
    assert.equal(worstOf([]), "none");
    assert.equal(reasonOf([check("passing"), check("critical", "refused\nmore", "port 80")]), "port 80: refused");
    assert.equal(reasonOf([check("passing", "200 OK")]), "");
    const sorted = sickFirst(
      [check("passing", "", "b"), check("critical", "", "z"), check("passing", "", "a")],
      (one) => worstOf([one]),
      ({ Name }) => Name,
    );
    assert.deepEqual(
      sorted.map(({ Name }) => Name),
      ["z", "a", "b"],
    );
  });

  it("takes for text only what survives being edited", () => {
    assert.equal(textOfValue(Buffer.from("Grüße 网").toString("base64")), "Grüße 网");
    assert.equal(textOfValue(Buffer.from("\ufeffa").toString("base64")), "\ufeffa");
    assert.equal(textOfValue("/w=="), undefined);
    assert.equal(textOfValue(null), "");
  });

  it("filters by all words, in any letter case", () => {
    assert.deepEqual([meets("WEB eu", ["web-1", "EU"]), meets("web us", ["web-1", "eu"]), meets("", [])], [true, false, true]);
  });

  it("tells which lines of a value are new, gone or the same", () => {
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
