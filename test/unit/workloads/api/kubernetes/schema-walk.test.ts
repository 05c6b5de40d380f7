import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type AnyKubeObject,
  type BuiltInKind,
  getApiVersion,
  KIND_NAMES,
} from "../../../../../src/model/kubernetes/index.ts";
import {
  getSchemaForKind,
  normalizeObject,
  type ValueType,
} from "../../../../../src/model/kubernetes/schema/index.ts";
import {
  APPLIED_FIELDS,
  APPLIED_KINDS,
  HARMLESS_FIELDS,
  INERT_KINDS,
  MATCHING_VALUES,
  REFUSED_FIELDS,
  toFieldSet,
} from "../../../../../src/workloads/api/kubernetes/fields/declarations.ts";
import { FIELD_CHECKS } from "../../../../../src/workloads/api/kubernetes/fields/exceptions.ts";
import {
  classifyField,
  listFieldWarnings,
  listWarnings,
} from "../../../../../src/workloads/api/kubernetes/warnings.ts";
import { validateObject } from "../../../../../src/workloads/orchestrator/kubernetes/registry/validation/index.ts";
import { OBJECT_CASES } from "../../../../support/kubernetes-validation.ts";

interface Field {
  readonly kind: BuiltInKind;
  /** The field as `Struct.field`, and its place in the kind, with `[]` for the items of a list. */
  readonly key: string;
  readonly path: string;
  readonly type: ValueType;
  readonly support: ReturnType<typeof classifyField>;
}

/** Yields every field that can be reached through applied fields. */
function* walk(kind: BuiltInKind, type: ValueType, prefix: string): Iterable<Field> {
  if (type.kind === "list") yield* walk(kind, type.item, `${prefix.slice(0, -1)}[].`);
  if (type.kind !== "struct") return;
  for (const [name, { type: child }] of type.fields) {
    const support = classifyField(type, name);
    yield { kind, key: `${type.name}.${name}`, path: prefix + name, type: child, support };
    if (support === "applied") yield* walk(kind, child, `${prefix}${name}.`);
  }
}

const FIELDS = KIND_NAMES.filter(
  (kind) => !APPLIED_KINDS.has(kind) && !(kind in INERT_KINDS),
).flatMap((kind) => [...walk(kind, getSchemaForKind(getApiVersion(kind), kind), "")]);

function buildSample(type: ValueType): unknown {
  if (type.kind === "list") return [buildSample(type.item)];
  if (type.kind === "map") return { a: buildSample(type.item) };
  if (type.kind === "struct")
    return Object.fromEntries(
      [...type.fields].slice(0, 1).map(([name, field]) => [name, buildSample(field.type)]),
    );
  if (type.kind === "boolean") return true;
  if (type.kind === "opaque") return { a: "7" };
  return type.kind.startsWith("int") ? 7 : "7";
}

function buildObject(kind: BuiltInKind, fields: unknown): AnyKubeObject {
  const apiVersion = getApiVersion(kind);
  const input = { apiVersion, kind, metadata: { name: "a", namespace: "shop" }, ...Object(fields) };
  const object: object = normalizeObject(input, getSchemaForKind(apiVersion, kind));
  return object as AnyKubeObject;
}

/** Returns an object that has only the given field, and the defaults. */
function buildObjectWith({ kind, path, type }: Field): AnyKubeObject {
  const nest = (value: unknown, name: string): unknown =>
    name.endsWith("[]") ? { [name.slice(0, -2)]: [value] } : { [name]: value };
  return buildObject(kind, path.split(".").reduceRight(nest, buildSample(type)));
}

describe("the fields of the served kinds", () => {
  it("include every field that has a declaration, and none has two", () => {
    const known = new Set(FIELDS.map(({ key }) => key));
    const declared = [APPLIED_FIELDS, HARMLESS_FIELDS, REFUSED_FIELDS].flatMap((lists) => [
      ...toFieldSet(lists),
    ]);
    const all = [...declared, ...Object.keys(MATCHING_VALUES), ...Object.keys(FIELD_CHECKS)];
    assert.deepEqual(
      all.filter((key) => !known.has(key)),
      [],
    );
    assert.equal(new Set(declared).size, declared.length);
  });

  it("produce a warning unless they are declared", () => {
    // A struct has the same declaration wherever it occurs, so one occurrence is enough.
    const silent = [...new Map(FIELDS.map((field) => [field.key, field])).values()].filter(
      (field) =>
        field.support === "inert" &&
        field.key !== "WeightedPodAffinityTerm.weight" &&
        !listFieldWarnings(buildObjectWith(field)).some((text) =>
          text.startsWith(`${field.path}:`),
        ),
    );
    assert.deepEqual(
      silent.map(({ kind, path }) => `${kind} ${path}`),
      [],
    );
  });

  it("fail validation if they are declared as refused", () => {
    const refused = FIELDS.filter(
      ({ kind, support }) => support === "refused" && ["Pod", "Ingress"].includes(kind),
    );
    assert.deepEqual(new Set(refused.map(({ key }) => key)), toFieldSet(REFUSED_FIELDS));
    for (const field of refused) {
      // These two are refused because their struct then lacks a supported alternative.
      const path = field.path.replace(/\.(fileKeyRef|resource)$/, "").replaceAll("[]", "[0]");
      const errors = validateObject(buildObjectWith(field), undefined);
      assert(
        errors.some((error) => error.field.startsWith(path)),
        field.path,
      );
    }
  });

  it("fail validation where Kubernetes refuses them, unless they are stored already", () => {
    for (const [kind, good, bad] of OBJECT_CASES) {
      const invalid = buildObject(kind, bad);
      assert.deepEqual(validateObject(buildObject(kind, good), undefined), []);
      assert.notDeepEqual(validateObject(invalid, undefined), [], JSON.stringify(bad));
      assert.notDeepEqual(validateObject(invalid, buildObject(kind, good)), []);
      assert.deepEqual(validateObject(invalid, invalid), []);
    }
  });

  it("produce no warning with their defaults", () => {
    const containers = [{ name: "main", image: "web", livenessProbe: { httpGet: { port: 80 } } }];
    const template = { spec: { containers, volumes: [{ name: "a" }] } };
    const specs = {
      Deployment: { template },
      StatefulSet: { template, volumeClaimTemplates: [{ metadata: { name: "a" }, spec: {} }] },
      Job: { template },
      Service: { type: "LoadBalancer", sessionAffinity: "ClientIP", ports: [{ port: 80 }] },
      PersistentVolume: { hostPath: { path: "/srv" } },
    };
    for (const [kind, spec] of Object.entries(specs))
      assert.deepEqual(listWarnings(buildObject(kind as BuiltInKind, { spec })), [], kind);
  });

  it("produce a warning for the size limit of an emptyDir on disk", () => {
    const spec = { containers: [], volumes: [{ name: "a", emptyDir: { sizeLimit: "1Mi" } }] };
    assert.match(String(listWarnings(buildObject("Pod", { spec }))), /emptyDir\.sizeLimit: /);
  });

  it("produce a warning for a resource that is neither CPU nor memory", () => {
    const resources = { limits: { cpu: "1", "ephemeral-storage": "1Mi", "example.com/gpu": "1" } };
    const [warning] = listWarnings(buildObject("Pod", { spec: { containers: [{ resources }] } }));
    assert.match(String(warning), /limits: ephemeral-storage has no effect; .* example.com\/gpu$/);
  });
});
