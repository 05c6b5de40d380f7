import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AnyKubeObject } from "../../../../../src/model/kubernetes/index.ts";
import { listWarnings } from "../../../../../src/workloads/api/kubernetes/warnings.ts";

function warn(annotations: Readonly<Record<string, string>>): string {
  const claim = {
    kind: "PersistentVolumeClaim",
    metadata: { name: "data", annotations },
    spec: {},
  };
  return listWarnings(claim as AnyKubeObject).join("\n");
}

describe("the warnings for a claim", () => {
  it("name a misspelled or invalid backup annotation, and no other", () => {
    assert.match(warn({ "kvorum.bakup": "6h" }), /^unknown annotation kvorum.bakup: use/);
    assert.match(warn({ "kvorum.backup": "daily" }), /^the claim is not backed up: .*"daily"/);
    assert.equal(warn({ "kvorum.backup": "6h", "kvorum.io/other": "", team: "shop" }), "");
  });
});
