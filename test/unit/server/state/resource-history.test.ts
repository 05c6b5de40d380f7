import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ResourceChange } from "../../../../src/model/index.ts";
import { MAX_RESOURCE_HISTORY } from "../../../../src/server/state/limits.ts";
import { ResourceHistory } from "../../../../src/server/state/workloads/resource-history.ts";

function buildCreation(kind: "ConfigMap" | "Lease", index: number): ResourceChange {
  const metadata = { name: "a", uid: "1", creationTimestamp: "" };
  const row = { id: "a", createIndex: index, modifyIndex: index, createdAt: 0, updatedAt: 0 };
  return {
    index,
    before: undefined,
    after: { ...row, object: { apiVersion: "v1", kind, metadata } },
  };
}

describe("history of Kubernetes objects", () => {
  it("expires a watch only if it missed an evicted change to its own resource kind", () => {
    const history = new ResourceHistory();
    for (let index = 1; index <= MAX_RESOURCE_HISTORY + 2; index++)
      history.add(buildCreation("Lease", index));
    assert.equal(history.since("Lease", 1), undefined);
    assert.equal(history.since("Lease", 2)?.length, MAX_RESOURCE_HISTORY);
    assert.deepEqual(history.since("ConfigMap", 1), []);
  });
});
