import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { checkGuarantees, type RuleName } from "./check.ts";
import { ExampleHistory } from "./example-history.ts";
import type { Read } from "./history.ts";

type Examples = Readonly<Record<string, (history: ExampleHistory) => unknown>>;

const STALE = { mode: "stale" } as const;
const DNS = { view: "dns", key: "k", mode: "stale" } as const;
const UNKNOWN = { outcome: "unknown" } as const;
const FALSE = { outcome: "false" } as const;
const LOSSLESS = { isRecovery: true, isLossless: true } as const;
const MOVED = { entries: [{ key: "k", value: "1", modifyIndex: 2 }] } as const;
const DENIED = { outcome: "denied" } as const;

/** Writes two versions of a key, and shows both on one agent. */
function showTwoVersions(h: ExampleHistory, options: Partial<Read> = {}): ExampleHistory {
  return h.set("k", 1).read({ k: 1 }, options).set("k", 2).read({ k: 2 }, options);
}

function showTwoAddresses(h: ExampleHistory): ExampleHistory {
  return showTwoVersions(h, { view: "health", key: "k" });
}

function deleteOlderKey(h: ExampleHistory): ExampleHistory {
  return h.set("j", 1).set("k", 2).read({ j: 1, k: 2 }).delete("j");
}

function wakeEmptyThrice(h: ExampleHistory): ExampleHistory {
  return h.read({}).watch({}, { index: 2 }).watch({}, { index: 3 }).watch({}, { index: 4 });
}

function holdLock(h: ExampleHistory): ExampleHistory {
  return h.session("A", "create").session("B", "create").session("A", "acquire");
}

const EXAMPLES: Record<RuleName, { readonly rejects: Examples; readonly accepts: Examples }> = {
  "writes/values": {
    rejects: {
      "a value that was never written": (h) => h.read({ k: 1 }),
      "a value that is written later": (h) => h.read({ k: 1 }).set("k", 1),
      "the value of a refused write": (h) => h.set("k", 1, { outcome: "quota" }).read({ k: 1 }),
      "a write that was applied twice": (h) => h.set("k", 1).read({ k: 1 }).read({}, MOVED),
      "another index after a restore": (h) =>
        h.set("k", 1).read({ k: 1 }).restore().read({}, MOVED),
    },
    accepts: {
      "another index after a recovery": (h) =>
        h.set("k", 1).read({ k: 1 }).restore({ isRecovery: true }).read({}, MOVED),
      "the value of an unanswered write": (h) => h.set("k", 1, UNKNOWN).read({ k: 1 }),
    },
  },
  "writes/once": {
    rejects: {
      "a repeat that is applied": (h) => h.repeat(1).repeat(1).repeat(2),
      "the same after a lossless recovery": (h) => h.repeat(1).restore(LOSSLESS).repeat(2),
      "two applications after a restore": (h) => h.repeat(1).restore().repeat(2).repeat(3),
    },
    accepts: {
      "a repeat with the first result": (h) => h.repeat(1).repeat(1),
      "a new write after the window": (h) => h.repeat(1).wait(1_000).repeat(2),
      "a new write after a restore": (h) => h.repeat(1).restore().repeat(2),
    },
  },
  "writes/linearizable": {
    rejects: {
      "a write that a lossless recovery drops": (h) => h.set("k", 1).restore(LOSSLESS).read({}),
      "a lost write": (h) => h.set("k", 1).read({}),
      "an outdated default read": (h) => showTwoVersions(h).read({ k: 1 }),
      "a key that survives the delete of its prefix": (h) =>
        h.set("k", 1).delete("").read({ k: 1 }),
      "a CAS that succeeds on an old version": (h) => showTwoVersions(h).cas("k", 1, 3),
      "a CAS that fails on the current version": (h) => showTwoVersions(h).cas("k", 2, 3, FALSE),
      "an unanswered delete that applies twice": (h) =>
        h.delete("k", UNKNOWN).set("k", 1).read({}).set("k", 2).read({}),
      "a write that survives an older snapshot": (h) =>
        h.save().set("k", 1).restore().read({ k: 1 }),
    },
    accepts: {
      "an outdated stale read": (h) => showTwoVersions(h).read({ k: 1 }, STALE),
      "an unanswered write that applies late": (h) =>
        h.set("k", 2, UNKNOWN).set("k", 1).read({ k: 2 }),
      "an unanswered delete that applies late": (h) => h.delete("k", UNKNOWN).set("k", 1).read({}),
      "a CAS that an unanswered write fails": (h) =>
        showTwoVersions(h).set("k", 3, UNKNOWN).cas("k", 2, 4, FALSE),
      "a restored value": (h) => h.set("k", 1).save().set("k", 2).restore().read({ k: 1 }),
    },
  },
  "writes/atomic": {
    rejects: {
      "half of a transaction": (h) => h.set(["j", "k"], 1).read({ k: 1 }, STALE),
      "a list that skips a write": (h) =>
        showTwoVersions(h).set("j", 3).read({ j: 3, k: 1 }, STALE),
    },
    accepts: { "a key deleted since": (h) => h.set(["j", "k"], 1).delete("j").read({ k: 1 }) },
  },
  "watches/entry-indexes": {
    rejects: {
      "index 0": (h) => h.read({}, { index: 0 }),
      "an index below an entry's": (h) => h.read({ k: 2 }, { index: 1 }),
    },
    accepts: { "an index above all entries": (h) => h.read({ k: 2 }, { index: 3 }) },
  },
  "watches/indexes": {
    rejects: {
      "a changed result with the same index": (h) => deleteOlderKey(h).read({ k: 2 }),
      "a lower index on another agent": (h) => h.read({}, { index: 2 }).read({}, { agent: "b" }),
    },
    accepts: {
      "a changed result with a higher index": (h) => deleteOlderKey(h).read({ k: 2 }, { index: 3 }),
      "a lower index after a restore": (h) => showTwoVersions(h).restore().read({ k: 1 }),
    },
  },
  "watches/wake": {
    rejects: {
      "sleeping through a write": (h) => h.read({}).watch({}, { toMs: 900 }).set("k", 2),
      "sleeping through a delete": (h) => h.read({ k: 1 }).watch({}, { toMs: 900 }).delete(""),
      "a query that hangs": (h) =>
        h
          .read({})
          .watch({}, { toMs: 900, ...UNKNOWN })
          .set("k", 2),
    },
    accepts: {
      "a prompt response": (h) => h.read({}).watch({ k: 2 }, { toMs: 50 }).set("k", 2),
      "a delay during a fault": (h) => h.read({}).watch({}, { toMs: 900 }).set("k", 2).fault(),
    },
  },
  "watches/sleep": {
    rejects: {
      "an early return with the same index": (h) => h.read({}).watch({}),
      "a new index without a write": (h) => h.read({ k: 1 }).watch({ k: 1 }, { index: 2 }),
      "a missing key that keeps waking": (h) => wakeEmptyThrice(h.endDeletes()),
    },
    accepts: {
      "one early return after a fault": (h) => h.fault().read({}).watch({}),
      "a timeout": (h) => h.read({}).watch({}, { toMs: 2_000 }),
      "a key that came and went": (h) =>
        h.read({ k: 1 }).set("j", 2).delete("j").watch({ k: 1 }, { index: 3 }),
      "a missing key that wakes while tombstones are reaped": wakeEmptyThrice,
    },
  },
  "watches/end": {
    rejects: { "a watcher that keeps a deleted key": (h) => h.read({ k: 1 }).endWatch({}) },
    accepts: { "a watcher with the final state": (h) => h.read({ k: 1 }).endWatch({ k: 1 }) },
  },
  "monotonic/http": {
    rejects: {
      "an older value": (h) => showTwoVersions(h).read({ k: 1 }, STALE),
      "a key that is not there yet": (h) => showTwoVersions(h).read({}, STALE),
      "an older value long after a restore": (h) => showTwoVersions(h.restore()).read({ k: 1 }),
    },
    accepts: {
      "an older value on another agent": (h) => showTwoVersions(h).read({ k: 1 }, { agent: "b" }),
      "an older value after a restart": (h) => showTwoVersions(h).read({ k: 1 }, { run: 2 }),
      "an older value after a restore": (h) => showTwoVersions(h).restore().read({ k: 1 }),
      "overlapping reads": (h) => showTwoVersions(h).read({ k: 1 }, { fromMs: 0 }),
    },
  },
  "monotonic/dns": {
    rejects: {
      "a replaced address": (h) => showTwoAddresses(h).read({ k: 1 }, DNS),
      "a last answer that is not the last": (h) =>
        showTwoAddresses(h)
          .read({ k: 2 }, DNS)
          .read({ k: 1 }, { ...DNS, mayBeLastAnswer: true }),
    },
    accepts: { "a stale address": (h) => showTwoAddresses(h).set("k", 3).read({ k: 2 }, DNS) },
  },
  "monotonic/indexes": {
    rejects: {
      "a deleted key that returns": (h) => h.read({}, { index: 2 }).read({ k: 1 }, STALE),
    },
    accepts: { "a restart": (h) => h.read({}, { index: 2 }).read({ k: 1 }, { run: 2 }) },
  },
  "locks/commands": {
    rejects: {
      "overlapping commands": (h) => h.command(0, 20).command(19, 30),
      "an overlap after a loss": (h) => h.command(0, 20, 15).command(19, 30),
      "a start under a held lock, although a loss follows": (h) =>
        h.command(0, 20).command(10, 30, 25),
    },
    accepts: {
      "consecutive commands": (h) => h.command(0, 20).command(20, 30),
    },
  },
  "locks/kept": {
    rejects: { "a loss in a calm cluster": (h) => h.command(0, 20, 15) },
    accepts: { "a loss during a fault": (h) => h.fault().command(0, 20, 15) },
  },
  "locks/linearizable": {
    rejects: {
      "two holders": (h) => holdLock(h).session("B", "acquire"),
      "two new holders after a restore": (h) => holdLock(h.restore()).session("B", "acquire"),
      "two holders across a lossless recovery": (h) =>
        holdLock(h).restore(LOSSLESS).session("B", "acquire"),
      "a release by another session": (h) => holdLock(h).session("B", "release"),
      "a handover within a renewed TTL": (h) =>
        holdLock(h).wait(900).session("A", "renew").wait(900).session("B", "acquire"),
    },
    accepts: {
      "a lock that a restore has freed": (h) =>
        holdLock(h).restore().session("C", "create").session("C", "acquire"),
      "a refused rival": (h) => holdLock(h).session("B", "acquire", FALSE),
      "a handover after the TTL": (h) => holdLock(h).wait(1_000).session("B", "acquire"),
    },
  },
  "locks/handover": {
    rejects: {
      "no delay after a destroy": (h) =>
        holdLock(h).session("A", "destroy").session("B", "acquire"),
      "no delay after the TTL": (h) => holdLock(h).wait(1_000).session("B", "acquire"),
      "no delay after a restore": (h) => holdLock(h).restore().session("B", "acquire"),
    },
    accepts: {
      "no delay after a release": (h) =>
        holdLock(h).session("A", "release").session("B", "acquire"),
      "a handover after the delay": (h) => holdLock(h).restore().wait(500).session("B", "acquire"),
      "a lock that a restore returns": (h) =>
        holdLock(h)
          .save()
          .session("A", "release")
          .session("B", "acquire")
          .restore()
          .session("A", "acquire"),
    },
  },
  "locks/sessions": {
    rejects: {
      "an end before the TTL": (h) => holdLock(h).session("A", "renew", FALSE),
      "a lock for a destroyed session": (h) =>
        holdLock(h).session("A", "destroy").session("A", "acquire"),
    },
    accepts: {
      "an end after the TTL": (h) => holdLock(h).wait(1_000).session("A", "renew", FALSE),
      "an end by a restore": (h) => holdLock(h).restore().session("A", "renew", FALSE),
    },
  },
  "new/tokens": {
    rejects: { "a denied token": (h) => h.createToken().read({}, DENIED) },
    accepts: {
      "an unavailable agent": (h) => h.createToken().read({}, UNKNOWN),
      "a token that a restore deleted": (h) => h.createToken().restore().read({}, DENIED),
    },
  },
  "new/agents": {
    rejects: { "an unregistered node": (h) => h.firstSession("unregistered") },
    accepts: { "the same during a fault": (h) => h.fault().firstSession("unregistered") },
  },
  "quota/non-growing": {
    rejects: {
      "a refusal": (h) => h.nonGrowing("quota"),
      "another result": (h) => h.nonGrowing("false"),
    },
    accepts: {
      "the normal result": (h) => h.nonGrowing("ok"),
      "a refusal after a restore changed the data": (h) => h.restore().nonGrowing("quota"),
    },
  },
};

function listViolations(rule: string, build: Examples[string]): readonly string[] {
  const example = new ExampleHistory();
  build(example);
  const results = checkGuarantees(example.history, example.conditions);
  return results.flatMap((result) => (result.rule === rule ? result.violations : []));
}

describe("checkGuarantees", () => {
  for (const [rule, { rejects, accepts }] of Object.entries(EXAMPLES)) {
    for (const [name, build] of Object.entries(rejects))
      it(`${rule} rejects ${name}`, () => assert.notDeepEqual(listViolations(rule, build), []));
    for (const [name, build] of Object.entries(accepts))
      it(`${rule} accepts ${name}`, () => assert.deepEqual(listViolations(rule, build), []));
  }

  it("counts no cases if no request succeeded", () => {
    const example = new ExampleHistory().createToken().set("k", 1, UNKNOWN).read({}, UNKNOWN);
    const { history, conditions } = example.firstSession("unknown").nonGrowing("unknown");
    const exercised = checkGuarantees(history, conditions).filter(({ cases }) => cases > 0);
    assert.deepEqual(exercised, []);
  });
});
