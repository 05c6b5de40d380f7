import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type AclDefinition,
  formatDefinition,
  getLabel,
} from "../../../src/cli/consul/acl/apply/definitions.ts";

const DEFINITIONS: readonly AclDefinition[] = [
  { kind: "policy", name: "p", description: "text", datacenters: ["dc1"], rules: 'acl = "read"' },
  {
    kind: "role",
    name: "r",
    description: "text",
    policies: ["p"],
    serviceIdentities: [{ serviceName: "web", datacenters: [] }],
    nodeIdentities: [{ nodeName: "n1", datacenter: "dc1" }],
    templatedPolicies: [{ templateName: "builtin/service", name: "web", datacenters: [] }],
  },
  {
    kind: "binding-rule",
    name: "b",
    authMethod: "ci",
    selector: "value.ref == main",
    bindType: "templated-policy",
    bindName: "builtin/service",
    bindVariable: "web",
  },
];

const describeDefinition = (definition: AclDefinition) =>
  `${getLabel(definition)}\n${formatDefinition(definition)}`;

describe("the comparison of acl apply", () => {
  for (const definition of DEFINITIONS)
    it(`notices a change of any field of a ${definition.kind}`, () => {
      for (const [field, value] of Object.entries(definition)) {
        if (field === "kind") continue;
        const changed = { ...definition, [field]: Array.isArray(value) ? [] : "other" };
        assert.notEqual(describeDefinition(changed), describeDefinition(definition), field);
      }
    });
});
