import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getNestedField } from "../../../../../src/lib/util/objects.ts";
import { runAllSteps } from "../../../../../src/lib/util/steps.ts";
import {
  applyJsonPatch,
  getSchemaForKind,
  normalizeObject,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../../src/model/kubernetes/schema/index.ts";
import { applyConfiguration } from "../../../../../src/workloads/api/kubernetes/merge/apply.ts";
import {
  type FieldManager,
  recordManagedFieldsUpdate,
} from "../../../../../src/workloads/api/kubernetes/merge/managed-fields.ts";
import { applyStrategicPatch } from "../../../../../src/workloads/api/kubernetes/merge/strategic.ts";
import { buildPodSpec } from "../../../../support/kubernetes-api.ts";
import { createSeededRandom } from "../../../../support/numbers.ts";

const type = getSchemaForKind("v1", "Pod");
const createManager = (name: string, time = "2026-01-01T00:00:00Z"): FieldManager => ({
  name,
  subresource: undefined,
  isStatusSeparate: true,
  apiVersion: "v1",
  type,
  time,
});
const buildPod = (container: object): UnstructuredObject => ({ spec: buildPodSpec(container) });
const withEnv = (...names: readonly string[]): UnstructuredObject =>
  buildPod({ env: names.map((name) => ({ name })) });
const getContainer = (pod: unknown): UnstructuredObject =>
  toObjectOrEmpty(toArrayOrEmpty(getNestedField(pod, "spec.containers"))[0]);
const listEnv = (pod: unknown): string =>
  toArrayOrEmpty(getContainer(pod)["env"])
    .map((item) => getNestedField(item, "name"))
    .join("");
const apply = (
  live: UnstructuredObject | undefined,
  pod: UnstructuredObject,
  manager: string,
  force = false,
): UnstructuredObject => runAllSteps(applyConfiguration(live, pod, createManager(manager), force));

describe("strategic merge patch", () => {
  const patchEnv = (patch: object): string =>
    listEnv(applyStrategicPatch(withEnv("A", "B", "C"), buildPod(patch), type));

  it("merges, deletes, replaces and reorders list items", () => {
    assert.equal(patchEnv({ env: [{ name: "D" }] }), "DABC");
    assert.equal(patchEnv({ env: [{ name: "B", $patch: "delete" }] }), "AC");
    assert.equal(patchEnv({ env: [{ name: "D" }, { $patch: "replace" }] }), "D");
    assert.equal(patchEnv({ "$setElementOrder/env": [{ name: "C" }, { name: "A" }] }), "BCA");
    assert.throws(() => patchEnv({ env: [{ value: "1" }] }), /merge key name/);
  });

  it("retains only the listed keys, and deletes from lists of strings", () => {
    const original = {
      metadata: { finalizers: ["a", "b"] },
      spec: { volumes: [{ name: "v", emptyDir: {} }] },
    };
    const patch = {
      metadata: { "$deleteFromPrimitiveList/finalizers": ["a"] },
      spec: { volumes: [{ $retainKeys: ["name", "secret"], name: "v", secret: {} }] },
    };
    assert.deepEqual(applyStrategicPatch(original, patch, type), {
      metadata: { finalizers: ["b"] },
      spec: { volumes: [{ name: "v", secret: {} }] },
    });
  });
});

describe("JSON patch", () => {
  it("treats missing keys and negative indexes as Kubernetes does", () => {
    const patch = [
      { op: "test", path: "/labels/active", value: null },
      { op: "replace", path: "/labels/active", value: "true" },
      { op: "remove", path: "/list/-1" },
      { op: "add", path: "/list/-1", value: 3 },
    ];
    const patched = applyJsonPatch({ labels: {}, list: [1, 2] }, patch);
    assert.deepEqual(patched, { labels: { active: "true" }, list: [1, 3] });
    assert.throws(() => applyJsonPatch(patched, patch), /operation 0/);
    for (const path of ["/missing/deep/key", "/list/2", "/list/-3"])
      assert.throws(() => applyJsonPatch(patched, [{ op: "replace", path, value: 1 }]), /failed/);
  });

  it("stops at a failed test, and leaves the original unchanged", () => {
    const original = { a: 1 };
    const patch = [
      { op: "add", path: "/b", value: 2 },
      { op: "test", path: "/a", value: 2 },
    ];
    assert.throws(() => applyJsonPatch(original, patch), /operation 1 .* differs/);
    assert.deepEqual(original, { a: 1 });
    assert.throws(
      () => applyJsonPatch({}, [{ op: "add", path: "/__proto__/a", value: 1 }]),
      /malformed/,
    );
  });
});

describe("server-side apply", () => {
  it("removes a nested object and its default values when the field manager stops applying it", () => {
    const live = apply(undefined, buildPod({ livenessProbe: { httpGet: { port: 80 } } }), "helm");
    assert.equal(getNestedField(getContainer(live), "livenessProbe.periodSeconds"), 10);
    assert.equal(getContainer(apply(live, buildPod({}), "helm"))["livenessProbe"], undefined);
  });

  it("identifies a port by its number and its defaulted protocol", () => {
    const ports = [{ containerPort: 53 }, { containerPort: 53, protocol: "UDP" }];
    const live = apply(undefined, buildPod({ ports }), "helm");
    const updated = apply(
      live,
      buildPod({ ports: [{ containerPort: 53, protocol: "TCP" }] }),
      "helm",
    );
    assert.deepEqual(getContainer(updated)["ports"], [{ containerPort: 53, protocol: "TCP" }]);
  });

  it("reports a conflict with a regular update of the same field unless the apply is forced", () => {
    const live = apply(undefined, buildPod({}), "helm");
    const edit = normalizeObject(
      applyStrategicPatch(live, buildPod({ image: "other:1" }), type),
      type,
    );
    const edited = runAllSteps(recordManagedFieldsUpdate(live, edit, createManager("edit")));
    assert.throws(
      () => apply(edited, buildPod({}), "helm"),
      /conflict with "edit" using v1: \.spec\.containers\[name="app"\]\.image/,
    );
    assert.deepEqual(apply(edited, buildPod({}), "helm", true), live);
  });

  it("keeps only the list items that at least one manager still applies, and is idempotent [slow]", () => {
    for (let seed = 1; seed <= 40; seed++) {
      const random = createSeededRandom(seed);
      const applied = new Map<string, readonly string[]>();
      let live: UnstructuredObject | undefined;
      for (let step = 0; step < 6; step++) {
        const manager = `m${random(3)}`;
        const names = [..."ABCDE"].filter(() => random(2) === 0);
        applied.set(manager, names);
        live = apply(live, withEnv(...names), manager);
        const expected = [...new Set([...applied.values()].flat())].sort();
        assert.deepEqual([...listEnv(live)].sort(), expected, `seed ${seed}`);
        const later = createManager(manager, "2027-01-01T00:00:00Z");
        assert.deepEqual(
          runAllSteps(applyConfiguration(live, withEnv(...names), later, false)),
          live,
          `seed ${seed}`,
        );
        const patched = applyStrategicPatch(live, withEnv(...names), type);
        assert.deepEqual(normalizeObject(patched, type), live, `seed ${seed}`);
      }
    }
  });
});
