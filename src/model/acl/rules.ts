import { parseHcl } from "../../lib/hcl/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

/**
 * Access levels in increasing order of privilege. When policies are merged, `deny` overrides the
 * others.
 */
export type AccessLevel = "deny" | "read" | "list" | "write";

/** Resource types whose rules match a name, exactly or by prefix. */
export const NAMED_RESOURCES = [
  "agent",
  "event",
  "key",
  "kubernetes_namespace",
  "node",
  "query",
  "service",
  "session",
] as const;
export type NamedResource = (typeof NAMED_RESOURCES)[number];
/**
 * Resource types with a single, unnamed rule. `host` (running privileged programs on agent hosts)
 * is a Kvorum extension that Consul ignores.
 */
export const GLOBAL_RESOURCES = ["acl", "host", "keyring", "mesh", "operator"] as const;
export type GlobalResource = (typeof GLOBAL_RESOURCES)[number];

export interface NamedRule {
  readonly resource: NamedResource;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly access: AccessLevel;
  /**
   * The access level for intentions that target the service. Only service rules can set this field.
   */
  readonly intentions?: AccessLevel | undefined;
}
export interface PolicyRules {
  readonly named: readonly NamedRule[];
  readonly global: { readonly [R in GlobalResource]?: AccessLevel };
}

/**
 * The Go type and field names that Consul uses when it prints an invalid rule in an error message.
 */
const GO_FIELDS: {
  readonly [R in NamedResource]: readonly [type: string, name: string, more: string];
} = {
  agent: ["AgentRule", "Node", ""],
  event: ["EventRule", "Event", ""],
  key: ["KeyRule", "Prefix", ", EnterpriseRule:acl.EnterpriseRule{}"],
  kubernetes_namespace: ["KubernetesNamespaceRule", "Name", ""],
  node: ["NodeRule", "Name", ", EnterpriseRule:acl.EnterpriseRule{}"],
  query: ["PreparedQueryRule", "Prefix", ""],
  service: ["ServiceRule", "Name", ", EnterpriseRule:acl.EnterpriseRule{}"],
  session: ["SessionRule", "Node", ""],
};

/**
 * Parses policy rules in HCL or JSON. Ignores unknown resource types, as Consul 1.8 does. Throws
 * `KvorumError` with code `internal` and Consul's message.
 */
export function parseAclRules(text: string): PolicyRules {
  const tree = parseRuleTree(text);
  const whole: { [R in GlobalResource]?: AccessLevel } = {};
  for (const resource of GLOBAL_RESOURCES) {
    const raw = tree[resource];
    if (raw === undefined || raw === "") continue;
    if (raw === "read" || raw === "write" || raw === "deny") whole[resource] = raw;
    // Treat an invalid `mesh` rule as `deny`. Earlier versions did not validate `mesh` rules, and
    // the policies that those versions stored must still load.
    else if (resource === "mesh") whole.mesh = "deny";
    else throw invalidPolicyError(resource, JSON.stringify(raw));
  }
  const named = NAMED_RESOURCES.flatMap((resource) => [
    ...parseNamedRules(tree[resource], resource, false),
    ...parseNamedRules(tree[`${resource}_prefix`], resource, true),
  ]);
  return { named, global: whole };
}

function parseRuleTree(text: string): JsonObject {
  if (text.trim() === "") return {};
  try {
    const tree = parseHcl(text);
    return isJsonObject(tree) ? tree : {};
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new KvorumError("internal", `Failed to parse ACL rules: ${error.message}`, {
      cause: error,
    });
  }
}

/**
 * Parses blocks such as `key "a" { … }`. The HCL decoder returns a list of objects, and each object
 * maps a block name to a list of block bodies. The same name may appear more than once.
 */
function parseNamedRules(
  raw: JsonValue | undefined,
  resource: NamedResource,
  isPrefix: boolean,
): readonly NamedRule[] {
  return toBlocks(raw).flatMap((block) =>
    Object.entries(block).flatMap(([name, bodies]) =>
      toBlocks(bodies).map((body) => parseNamedRule({ resource, name, isPrefix }, body)),
    ),
  );
}

function parseNamedRule(
  target: Pick<NamedRule, "resource" | "name" | "isPrefix">,
  body: JsonObject,
): NamedRule {
  const { resource, name, isPrefix } = target;
  const policy = stringOrEmpty(body["policy"]);
  const intentions = stringOrEmpty(body["intentions"]);
  const kind = isPrefix ? `${resource}_prefix` : resource;
  const goText = (): string => {
    const [type, field, more] = GO_FIELDS[resource];
    const intentionsField =
      resource === "service" ? `, Intentions:${JSON.stringify(intentions)}` : "";
    return `&acl.${type}{${field}:${JSON.stringify(name)}, Policy:${JSON.stringify(policy)}${intentionsField}${more}}`;
  };
  if (!isAccess(policy, resource === "key")) throw invalidPolicyError(kind, goText());
  if (resource !== "service" || intentions === "") return { ...target, access: policy };
  if (!isAccess(intentions, false)) throw invalidPolicyError(`${kind} intentions`, goText());
  return { ...target, access: policy, intentions };
}

function isAccess(word: string, withList: boolean): word is AccessLevel {
  return word === "deny" || word === "read" || word === "write" || (withList && word === "list");
}

function toBlocks(value: JsonValue | undefined): readonly JsonObject[] {
  return (Array.isArray(value) ? value : [value]).filter(
    (item): item is JsonObject => item !== undefined && isJsonObject(item),
  );
}

function stringOrEmpty(value: JsonValue | undefined): string {
  return typeof value === "string" ? value : "";
}

function invalidPolicyError(kind: string, rule: string): KvorumError {
  return new KvorumError("internal", `Invalid ${kind} policy: ${rule}`);
}
