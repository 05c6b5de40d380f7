// The objects that `acl apply` manages, in a form that both files and the API convert to.
import { assertNever } from "../../../../lib/util/assert.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import type { NodeIdentity, ServiceIdentity, TemplatedPolicy } from "../../../../model/index.ts";

interface PolicyDefinition {
  readonly kind: "policy";
  readonly name: string;
  readonly description: string;
  readonly datacenters: readonly string[];
  readonly rules: string;
}

interface RoleDefinition {
  readonly kind: "role";
  readonly name: string;
  readonly description: string;
  /** The names of its policies. */
  readonly policies: readonly string[];
  readonly serviceIdentities: readonly ServiceIdentity[];
  readonly nodeIdentities: readonly NodeIdentity[];
  readonly templatedPolicies: readonly TemplatedPolicy[];
}

interface BindingRuleDefinition {
  readonly kind: "binding-rule";
  /** A stored binding rule has no name, so its description holds it. */
  readonly name: string;
  readonly authMethod: string;
  readonly selector: string;
  readonly bindType: string;
  readonly bindName: string;
  readonly bindVariable: string;
}

export type AclDefinition = PolicyDefinition | RoleDefinition | BindingRuleDefinition;

/** The kinds in the order of their dependencies. */
export const ACL_KINDS: readonly AclDefinition["kind"][] = ["policy", "role", "binding-rule"];

/** Returns the text that identifies an object, such as `role shop-team`. */
export function getLabel(definition: AclDefinition): string {
  const method = definition.kind === "binding-rule" ? `${definition.authMethod}/` : "";
  return `${definition.kind} ${method}${definition.name}`;
}

/** Returns an object's content as text, which is equal for two objects that mean the same. */
export function formatDefinition(definition: AclDefinition): string {
  switch (definition.kind) {
    case "policy": {
      const { description, datacenters, rules } = definition;
      const lines = [
        ...formatText("description", description),
        ...formatList("datacenters", datacenters),
      ];
      // A checkout on Windows, or an editor's final newline, must not count as a difference.
      return [...lines, rules.replace(/\r\n/g, "\n").trim()].join("\n").trim();
    }
    case "role":
      return [
        ...formatText("description", definition.description),
        ...formatList("policies", definition.policies),
        ...formatList(
          "service-identities",
          definition.serviceIdentities.map((each) =>
            joinParts(each.serviceName, `${each.datacenters}`),
          ),
        ),
        ...formatList(
          "node-identities",
          definition.nodeIdentities.map((each) => joinParts(each.nodeName, each.datacenter)),
        ),
        ...formatList(
          "templated-policies",
          definition.templatedPolicies.map((each) =>
            joinParts(each.templateName, each.name, `${each.datacenters}`),
          ),
        ),
      ].join("\n");
    case "binding-rule":
      return [
        ...formatText("selector", definition.selector),
        ...formatText("bind-type", definition.bindType),
        ...formatText("bind-name", definition.bindName),
        ...formatText("bind-vars", definition.bindVariable && `name=${definition.bindVariable}`),
      ].join("\n");
    default:
      return assertNever(definition);
  }
}

function formatText(field: string, text: string): readonly string[] {
  return text === "" ? [] : [`${field}: ${text}`];
}

/** Returns a line for each item, because neither order nor repetition means anything. */
function formatList(field: string, items: readonly string[]): readonly string[] {
  if (items.length === 0) return [];
  return [`${field}:`, ...[...new Set(items)].sort().map((item) => `  ${item}`)];
}

function joinParts(...parts: readonly string[]): string {
  return parts.join(":").replace(/:+$/, "");
}

/** Returns the body of the request that creates or replaces an object. */
export function toRequestBody(definition: AclDefinition): JsonObject {
  switch (definition.kind) {
    case "policy":
      return {
        Name: definition.name,
        Description: definition.description,
        Datacenters: definition.datacenters,
        Rules: definition.rules,
      };
    case "role":
      return {
        Name: definition.name,
        Description: definition.description,
        Policies: definition.policies.map((Name) => ({ Name })),
        ServiceIdentities: definition.serviceIdentities.map(({ serviceName, datacenters }) => ({
          ServiceName: serviceName,
          Datacenters: datacenters,
        })),
        NodeIdentities: definition.nodeIdentities.map(({ nodeName, datacenter }) => ({
          NodeName: nodeName,
          Datacenter: datacenter,
        })),
        TemplatedPolicies: definition.templatedPolicies.map((policy) => ({
          TemplateName: policy.templateName,
          TemplateVariables: { Name: policy.name },
          Datacenters: policy.datacenters,
        })),
      };
    case "binding-rule":
      return {
        Description: definition.name,
        AuthMethod: definition.authMethod,
        Selector: definition.selector,
        BindType: definition.bindType,
        BindName: definition.bindName,
        BindVars: { Name: definition.bindVariable },
      };
    default:
      return assertNever(definition);
  }
}
