import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { authorizerOf, parseRules } from "../../../src/model/acl/index.ts";
import type { Happening } from "../../../src/model/index.ts";
import { seesHappening } from "../../../src/server/journal.ts";

const check = { kind: "check", check: "c", name: "c", status: "critical", before: "", output: "" } as const;
const written = (key: string): Happening => ({
  kind: "key",
  key: utf8ToByteString(key),
  change: "set",
  index: 1,
  value: undefined,
  before: undefined,
});

describe("what of the journal a token may see", () => {
  const may = authorizerOf([parseRules('key_prefix "a/" { policy = "read" } node "n1" { policy = "read" } service "web" { policy = "read" }')], "deny");
  const events: readonly (readonly [Happening, boolean])[] = [
    [written("a/b"), true],
    [written("b"), false],
    [{ kind: "member", node: "n1", change: "failed" }, true],
    [{ kind: "member", node: "n2", change: "failed" }, false],
    [{ kind: "suspicion", node: "n1", accusers: ["n2"] }, false],
    [{ ...check, node: "n1", service: "web" }, true],
    [{ ...check, node: "n1", service: "" }, true],
    [{ ...check, node: "n1", service: "db" }, false],
    [{ ...check, node: "n2", service: "web" }, false],
    [{ kind: "leader", term: 1, leader: "n1" }, false],
    [{ kind: "deployment", service: "web", change: "created", message: "" }, false],
  ];
  for (const [what, isSeen] of events)
    it(`${isSeen ? "shows" : "hides"} ${JSON.stringify(what)}`, () => {
      assert.equal(seesHappening(may, what), isSeen);
    });
});
