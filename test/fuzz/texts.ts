import assert from "node:assert/strict";
import { parseHcl } from "../../src/lib/hcl/index.ts";
import { JsonSyntaxError, parseSingleJsonValue } from "../../src/lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../src/lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../src/lib/util/json.ts";
import { parseAclRules } from "../../src/model/acl/index.ts";
import {
  compileFilter,
  FilterError,
  nodeFilterType,
  serviceHealthFilterType,
} from "../../src/model/filter/index.ts";
import { ExpansionBudget } from "../../src/workloads/api/compose/budget.ts";
import { ComposeError, DiagnosticCollector } from "../../src/workloads/api/compose/diagnostics.ts";
import { createVariableScope } from "../../src/workloads/api/compose/project/environment.ts";
import { mergeMappings } from "../../src/workloads/api/compose/project/merge.ts";
import { composeFileSchema } from "../../src/workloads/api/compose/schema/file.ts";
import { parseEnvFile } from "../../src/workloads/api/compose/syntax/env-file.ts";
import { interpolateYamlDocument } from "../../src/workloads/api/compose/syntax/interpolate.ts";
import { parseYaml } from "../../src/workloads/api/compose/syntax/yaml.ts";
import { CHECKED, NODES } from "../unit/model/filter/rows.ts";
import { assertSame, tryParse } from "./assertions.ts";
import type { FuzzTarget } from "./fuzz.ts";

/**
 * Fuzzes the JSON parser. It must agree with `JSON.parse`, except for integers above 2^53, lone
 * surrogates and very deep nesting.
 */
const json: FuzzTarget = {
  name: "json",
  samples: [
    '{"a":[1,-2.5e3,true,null,"x\\u00e9\\n\\ud83d\\ude00"],"b":{"c":18446744073709551615}}',
    "[[],{}, 0 ]",
    '"text"',
    "-0.1",
  ],
  check(input) {
    const text = input.toString("utf8");
    const own = tryParse(() => ({ value: parseSingleJsonValue(text) }), JsonSyntaxError);
    const theirs = tryParse(() => ({ value: JSON.parse(text) as unknown }), SyntaxError);
    if (own === undefined) {
      assert.ok(
        theirs === undefined || isDeep(text) || isTooLarge(text),
        "rejected input that JSON.parse accepts",
      );
      return;
    }
    assert.ok(theirs !== undefined, "accepted input that JSON.parse rejects");
    assertSame(
      rounded(own.value),
      wellFormed(theirs.value),
      "the value differs from that of JSON.parse",
    );
    assertSame(
      writeJson(parseSingleJsonValue(writeJson(own.value))),
      writeJson(own.value),
      "the value changed in a write/parse round trip",
    );
  },
};

/** Reports whether the JSON contains a number that overflows a 64-bit float. */
function isTooLarge(text: string): boolean {
  let found = false;
  JSON.parse(text, (_, value: unknown) => {
    found ||= value === Number.POSITIVE_INFINITY || value === Number.NEGATIVE_INFINITY;
  });
  return found;
}

function isDeep(text: string): boolean {
  return text.replace(/[^[{]/g, "").length > 500;
}

/** Replaces lone surrogates with U+FFFD, as Go and Kvorum's parser do. */
function wellFormed(value: unknown): unknown {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  if (Array.isArray(value)) return value.map(wellFormed);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [wellFormed(name), wellFormed(member)]),
  );
}

function rounded(value: JsonValue): unknown {
  if (typeof value === "bigint") return Number(value);
  if (isJsonArray(value)) return value.map(rounded);
  return isJsonObject(value)
    ? Object.fromEntries(
        Object.entries(value).map(([name, member]) => [name, rounded(member ?? null)]),
      )
    : value;
}

const HCL = `# a server
server = true
ports { http = 8500, dns = -1 }
retry_join = ["10.0.0.1", "10.0.0.2"]
service "web" { tags = ["a"] check { interval = "10s" args = ["sh", "-c", <<EOF
echo \${x}
EOF
] } }
`;

const hcl: FuzzTarget = {
  name: "hcl",
  samples: [
    HCL,
    'a = 0x1F\nb = 1.5e3 /* c */ // d\n"e f" = { "g" = 010 }',
    '{"a": {"b": [1, "x"]}}',
  ],
  check(input) {
    const value = tryParse(() => parseHcl(input.toString("utf8")), KvorumError);
    if (value !== undefined) writeJson(value);
  },
};

const rules: FuzzTarget = {
  name: "acl-rules",
  samples: [
    'key_prefix "a/" { policy = "write" } node "n" { policy = "read" } operator = "read"',
    '{"service_prefix": {"": {"policy": "write", "intentions": "read"}}, "acl": "write"}',
  ],
  check: (input) => void tryParse(() => parseAclRules(input.toString("utf8")), KvorumError),
};

const filters: FuzzTarget = {
  name: "filter",
  samples: [
    'Service.Service == "web" and (Service.Meta.version != `1` or not "a" in Service.Tags)',
    'Node matches "^n[0-9]+$" or Meta["k"] is not empty',
    "Checks.Status contains passing and Service.Port == 80",
  ],
  check(input) {
    const text = input.toString("utf8");
    const node = tryParse(() => compileFilter(text, nodeFilterType), FilterError);
    const instance = tryParse(() => compileFilter(text, serviceHealthFilterType), FilterError);
    for (const row of NODES) assert.equal(typeof (node?.(row) ?? true), "boolean");
    for (const row of CHECKED) assert.equal(typeof (instance?.(row) ?? true), "boolean");
  },
};

const COMPOSE = `version: "3.8"
x-all: &all
  image: "idle:\${TAG:-1}"
services:
  web:
    <<: *all
    ports: ["80:8080/tcp", {target: 90, published: 91, mode: host}]
    environment: [A=1, B]
    volumes: ["data:/var/lib:ro"]
    deploy: {replicas: 2, resources: {limits: {cpus: "0.5", memory: 50M}}, update_config: {delay: 1m30s}}
    healthcheck: {test: ["CMD", "true"], interval: 5s}
volumes: {data: {}}
secrets: {s: {external: true}}
`;

const compose: FuzzTarget = {
  name: "compose",
  samples: [COMPOSE, '{"services": {"a": {"image": "x", "command": "sh -c \\"a b\\""}}}'],
  check(input) {
    const diagnostics = new DiagnosticCollector();
    const scope = createVariableScope({ TAG: "2" }, diagnostics);
    const context = {
      dialect: "compose",
      diagnostics,
      resolvePath: String,
      isUpload: false,
      budget: new ExpansionBudget(Number.POSITIVE_INFINITY),
    } as const;
    tryParse(() => {
      for (const tree of parseYaml("file", input.toString("utf8"), diagnostics)) {
        const document = composeFileSchema(interpolateYamlDocument(tree, scope), context);
        mergeMappings(document, document, "compose");
      }
    }, ComposeError);
  },
};

const envFile: FuzzTarget = {
  name: "env-file",
  samples: [`# note\nexport A="x\\n\${B:-\${C}}" # note\nB='$y\nz'\nC: $A\nD\n`],
  check(input) {
    const scope = createVariableScope({}, new DiagnosticCollector());
    tryParse(() => parseEnvFile("file", input.toString("utf8"), scope), ComposeError);
  },
};

export const TEXTS: readonly FuzzTarget[] = [json, hcl, rules, filters, compose, envFile];
