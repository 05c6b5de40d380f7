import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { createAuthorizer, parseAclRules } from "../../../src/model/acl/index.ts";
import type { JournalPayload } from "../../../src/model/index.ts";
import { canReadJournalEvent } from "../../../src/server/journal.ts";

const check = {
  kind: "check",
  check: "c",
  name: "c",
  status: "critical",
  before: "",
  output: "",
} as const;
const keyWriteEvent = (key: string): JournalPayload => ({
  kind: "key",
  key: utf8ToByteString(key),
  change: "set",
  index: 1,
  value: undefined,
  before: undefined,
});

describe("journal ACL filtering", () => {
  const authorizer = createAuthorizer(
    [
      parseAclRules(
        'key_prefix "a/" { policy = "read" } node "n1" { policy = "read" } service "web" { policy = "read" }',
      ),
    ],
    "deny",
  );
  const events: readonly (readonly [JournalPayload, boolean])[] = [
    [keyWriteEvent("a/b"), true],
    [keyWriteEvent("b"), false],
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
  for (const [what, isVisible] of events)
    it(`${isVisible ? "shows" : "hides"} ${JSON.stringify(what)}`, () => {
      assert.equal(canReadJournalEvent(authorizer, what), isVisible);
    });
});
