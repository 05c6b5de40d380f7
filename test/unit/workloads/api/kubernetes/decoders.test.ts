import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import {
  type AnyKubeObject,
  formatSelector,
  getApiVersion,
  KIND_NAMES,
} from "../../../../../src/model/kubernetes/index.ts";
import {
  decodeObject,
  getSchemaForKind,
  normalizeObject,
  StatusError,
  type ValueType,
} from "../../../../../src/model/kubernetes/schema/index.ts";
import { decodeProtobuf } from "../../../../../src/workloads/api/kubernetes/protobuf.ts";
import { SERVED_RESOURCES } from "../../../../../src/workloads/api/kubernetes/resources.ts";
import { parseLabelSelector } from "../../../../../src/workloads/api/kubernetes/selection.ts";
import { buildTableRow } from "../../../../../src/workloads/api/kubernetes/tables/table.ts";
import { validateObject } from "../../../../../src/workloads/orchestrator/kubernetes/registry/validation/index.ts";
import { createSeededRandom } from "../../../../support/numbers.ts";

/** Bodies that kubectl 1.34.3, Helm 4.2.0 and Kubernetes 1.34.3 sent, with their JSON form. */
const RECORDED: readonly {
  readonly command: string;
  readonly base64: string;
  readonly decoded: { readonly apiVersion: string; readonly kind: string };
}[] = readFileSync(new URL("protobuf-bodies.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line))
  .filter(({ decoded }) => decoded.kind !== "DeleteOptions");

/** Generates a well-typed value in which any field may be missing, null or empty. */
function generateValue(type: ValueType, random: (below: number) => number): unknown {
  const pick = <T>(...choices: readonly T[]): T | undefined => choices[random(choices.length)];
  switch (type.kind) {
    case "struct": {
      const fields = [...type.fields].filter(() => random(type.fields.size > 8 ? 4 : 2) === 0);
      return Object.fromEntries(
        fields.map(([name, field]) => [name, generateValue(field.type, random)]),
      );
    }
    case "list":
      return Array.from({ length: random(3) }, () => generateValue(type.item, random));
    case "map":
      return Object.fromEntries([
        [pick("a", "__proto__", "cpu"), generateValue(type.item, random)],
      ]);
    case "string":
      return pick(null, "", "a", "/A b", ...(type.values ?? []));
    case "int32":
    case "int64":
      return pick(0, 1, -1, 70_000);
    case "intOrString":
      return pick<unknown>(0, 80, "", "http", "10%");
    case "quantity":
      return pick<unknown>(0.5, "1Gi", "-1");
    case "boolean":
      return pick(true, false);
    case "time":
    case "microTime":
      return "2026-01-02T03:04:05.678+01:00";
    default:
      return null;
  }
}

describe("Kubernetes decoders", () => {
  it("decode each recorded protobuf body to the same object as its JSON equivalent", () => {
    for (const { command, base64, decoded } of RECORDED) {
      const type = getSchemaForKind(decoded.apiVersion, decoded.kind);
      const value = decodeProtobuf(Buffer.from(base64, "base64"), type);
      assert.deepEqual(decodeObject(value, type), decodeObject(decoded, type), command);
    }
  });

  it("accept a corrupted protobuf body or reject it with 400 [slow]", () => {
    for (let seed = 1; seed <= 1_000; seed++) {
      const random = createSeededRandom(seed);
      const sample = RECORDED[random(RECORDED.length)];
      assert(sample !== undefined);
      const type = getSchemaForKind(sample.decoded.apiVersion, sample.decoded.kind);
      const body = Buffer.from(sample.base64, "base64");
      for (let count = 0; count < 3; count++) body[random(body.length)] = random(256);
      try {
        normalizeObject(decodeProtobuf(body, type), type);
      } catch (error) {
        assert(
          error instanceof StatusError && error.failure.code === 400,
          `seed ${seed}: ${error}`,
        );
      }
    }
  });

  it("normalize any well-typed object idempotently into a form that can be validated and displayed [slow]", () => {
    for (let seed = 1; seed <= 40; seed++) {
      const random = createSeededRandom(seed);
      for (const kind of KIND_NAMES) {
        const apiVersion = getApiVersion(kind);
        const type = getSchemaForKind(apiVersion, kind);
        const resource = SERVED_RESOURCES.find((each) => each.kind === kind);
        assert(resource !== undefined);
        const input = {
          ...Object(generateValue(type, random)),
          apiVersion,
          kind,
          metadata: { name: "a" },
        };
        const object = normalizeObject(input, type) as unknown as AnyKubeObject;
        assert.doesNotThrow(() => {
          assert.deepEqual(normalizeObject(object, type), object);
          if (validateObject(object, undefined).length > 0) return;
          assert.deepEqual(validateObject(object, object), []);
          buildTableRow(resource, object, { now: 0, embed: () => null });
        }, `seed ${seed}, ${kind}`);
      }
    }
  });

  it("name the path of a value with the wrong type", () => {
    const pod = { spec: { containers: [{ env: [{ name: "A", value: 1 }] }] } };
    assert.throws(
      () => decodeObject(pod, getSchemaForKind("v1", "Pod")),
      /cannot unmarshal number into .*spec\.containers\[0\]\.env\[0\]\.value of type string/,
    );
  });

  it("parse label selectors, and reject malformed ones", () => {
    const matchExpressions = parseLabelSelector("a==1, b != 2,c in (x, y),!d,e,f>3,g=");
    assert.equal(
      formatSelector({ matchExpressions }),
      "a in (1),b notin (2),c in (x,y),!d,e,f>3,g in ()",
    );
    for (const text of ["a,", ",a", "a in (b", "a b", "=1", "a=(b)"])
      assert.throws(() => parseLabelSelector(text), StatusError, text);
  });
});
