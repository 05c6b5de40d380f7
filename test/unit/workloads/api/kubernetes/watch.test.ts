import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ResourceChange } from "../../../../../src/model/index.ts";
import { toWatchEvents } from "../../../../../src/workloads/api/kubernetes/watch.ts";

function listEvents(beforeUid: string | undefined, afterUid: string | undefined) {
  const toRow = (uid?: string) =>
    uid && { object: { kind: "Pod", metadata: { name: "db-1", uid } } };
  const change = { before: toRow(beforeUid), after: toRow(afterUid), index: 7 } as ResourceChange;
  return toWatchEvents(change, { matches: () => true }).map(
    ({ type, object }) => `${type} ${object.metadata.uid}`,
  );
}

describe("watch events", () => {
  it("report a creation, an update and a deletion once each", () => {
    assert.deepEqual(listEvents(undefined, "a"), ["ADDED a"]);
    assert.deepEqual(listEvents("a", "a"), ["MODIFIED a"]);
    assert.deepEqual(listEvents("a", undefined), ["DELETED a"]);
  });

  it("report the deletion of an object that is replaced in one write", () => {
    assert.deepEqual(listEvents("a", "b"), ["DELETED a", "ADDED b"]);
  });

  it("give that deletion an earlier version than the addition", () => {
    const [before, after] = ["a", "b"].map((uid) => ({ object: { metadata: { uid } } }));
    const events = toWatchEvents({ before, after, index: 7 } as ResourceChange, {
      matches: () => true,
    });
    assert.deepEqual(
      events.map(({ object }) => object.metadata.resourceVersion),
      ["6", "7"],
    );
  });
});
