import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { JournalEvent, JournalPayload, JournalRequest } from "../../../../src/model/index.ts";
import { Journal } from "../../../../src/server/event-log/index.ts";
import {
  EVENT_DEDUP_WINDOW_MS,
  MAX_JOURNAL_BUFFER_EVENTS,
} from "../../../../src/server/event-log/limits.ts";
import { ChangeLog } from "../../../../src/server/state/change-log.ts";

const DEPLOYED = { kind: "deployment", service: "db", change: "changed", message: "" } as const;
const SCALED = {
  kind: "scale",
  service: "web",
  from: 1,
  to: 2,
  isAutomatic: false,
  message: "",
} as const;

function failure(taskId: string, exitCode = 1): JournalPayload {
  const task = { service: "web", specIndex: 1, taskId, node: "n1", container: "" };
  return { kind: "task", change: "failed", ...task, exitCode, isPreviousRun: false, message: "" };
}

function createJournal(clock = { now: 0 }): Journal {
  return new Journal({ id: "j", server: "n", wall: () => clock.now, changes: new ChangeLog() });
}

function read(journal: Journal, request: Partial<JournalRequest> = {}): readonly JournalEvent[] {
  const all = { journal: "", after: 0, limit: 100, kinds: [], key: undefined, values: false };
  const page = journal.read({ ...all, waitMs: 0, workloads: true, ...request }, () => true);
  assert.equal(page.hasGap, false);
  return page.events;
}

describe("repeated journal events", () => {
  it("are merged, so that a crash loop evicts nothing", () => {
    const clock = { now: 0 };
    const journal = createJournal(clock);
    journal.record(DEPLOYED);
    const count = MAX_JOURNAL_BUFFER_EVENTS + 1;
    for (clock.now = 1; clock.now <= count; clock.now++) journal.record(failure(`t${clock.now}`));
    assert.deepEqual(read(journal), [
      { id: 1, at: 0, what: DEPLOYED },
      {
        id: count + 1,
        at: count,
        what: failure(`t${count}`),
        merged: { count, firstId: 2, firstAt: 1 },
      },
    ]);
  });

  it("are delivered to a reader that has already seen the first occurrence", () => {
    const journal = createJournal();
    for (const what of [failure("a"), DEPLOYED, failure("b")]) journal.record(what);
    const [event, ...rest] = read(journal, { journal: "j", after: 2 });
    assert.deepEqual([event?.id, event?.merged?.firstId, rest], [3, 1, []]);
  });

  it("are not merged if their details differ, the merge window has passed or they are deployments", () => {
    const clock = { now: 0 };
    const journal = createJournal(clock);
    for (const what of [failure("a"), failure("b", 2), DEPLOYED, DEPLOYED]) journal.record(what);
    clock.now = EVENT_DEDUP_WINDOW_MS;
    journal.record(failure("c"));
    assert.equal(read(journal).length, 5);
  });
});

describe("journal events about workloads", () => {
  const journal = createJournal();
  const paused = { ...DEPLOYED, change: "paused", cause: "no such image" } as const;
  for (const what of [paused, SCALED, failure("a")]) journal.record(what);
  const list = (request: Partial<JournalRequest>): readonly JournalPayload[] =>
    read(journal, request).map(({ what }) => what);
  const changed = { ...DEPLOYED, service: "web" };

  it("can be filtered by service, ignoring case", () => {
    assert.deepEqual(list({ service: "WEB" }), [SCALED, failure("a")]);
  });

  it("report scaling once", () => {
    assert.deepEqual(list({}), [paused, SCALED, failure("a")]);
    assert.deepEqual(list({ limit: 2 }), [SCALED, failure("a")]);
    assert.deepEqual(list({ kinds: ["deployment", "scale"] }), [paused, SCALED]);
  });

  it("are converted to deployment events or omitted if the reader does not request workload events", () => {
    assert.deepEqual(list({ workloads: undefined }), [{ ...paused, cause: "" }, changed]);
    assert.deepEqual(list({ kinds: ["deployment"] }), [paused, changed]);
  });
});

it("hides the code of a cause from a reader who may not see the cause", () => {
  const journal = createJournal();
  journal.record({ ...DEPLOYED, cause: "ab", causeCode: { checksum: 3105, code: "text" } });
  assert.deepEqual(read(journal, { workloads: false })[0]?.what, { ...DEPLOYED, cause: "" });
});
