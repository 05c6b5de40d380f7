import { parseHclInSteps } from "../../lib/hcl/index.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../lib/util/json.ts";
import { runAllSteps } from "../../lib/util/steps.ts";

/** Rules of this length take about one time slice to compile. */
export const MAX_INLINE_RULE_CHARS = 16 * 1024;
export const RULES_PER_STEP = 256;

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

export function isGlobalResource(resource: string): resource is GlobalResource {
  return GLOBAL_RESOURCES.some((each) => each === resource);
}

export const KEYWORDS: ReadonlySet<string> = new Set([
  ...GLOBAL_RESOURCES,
  ...NAMED_RESOURCES.flatMap((resource) => [resource, `${resource}_prefix`]),
]);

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
 * Parses policy rules in HCL or JSON. As Consul 1.8 does, ignores unknown resource types, and the
 * case of keywords and access levels. Throws `KvorumError` with code `internal` and Consul's
 * message.
 */
export function parseAclRules(text: string): PolicyRules {
  return runAllSteps(parseAclRulesInSteps(text));
}

/** Like `parseAclRules`, but yields regularly. */
export function* parseAclRulesInSteps(text: string): Generator<void, PolicyRules> {
  const tree = yield* parseRuleTree(text);
  const whole: { [R in GlobalResource]?: AccessLevel } = {};
  for (const resource of GLOBAL_RESOURCES) {
    const raw = getIgnoringCase(tree, resource);
    if (raw === undefined || raw === "") continue;
    const access = parseAccess(stringOrEmpty(raw), false);
    if (access !== undefined) whole[resource] = access;
    // Earlier versions did not validate `mesh` rules or keywords with capitals. The policies that
    // they stored must still load, so such a rule denies access.
    else if (resource === "mesh" || !(resource in tree)) whole[resource] = "deny";
    else throw invalidPolicyError(resource, JSON.stringify(raw));
  }
  const named: NamedRule[] = [];
  for (const resource of NAMED_RESOURCES)
    for (const isPrefix of [false, true])
      for (const rule of parseNamedRules(tree, resource, isPrefix))
        if (named.push(rule) % RULES_PER_STEP === 0) yield;
  return { named, global: whole };
}

/** Parses the text, and returns the members that name a known resource type. */
function* parseRuleTree(text: string): Generator<void, JsonObject> {
  if (text.trim() === "") return {};
  try {
    const tree = asJsonObject(yield* parseHclInSteps(text));
    const known = Object.keys(tree).filter((key) => KEYWORDS.has(key.toLowerCase()));
    return Object.fromEntries(known.map((key) => [key, tree[key] ?? null]));
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw wrapError("internal", "Failed to parse ACL rules", error);
  }
}

/**
 * Parses blocks such as `key "a" { … }`. The HCL decoder returns a list of objects, and each object
 * maps a block name to a list of block bodies. The same name may appear more than once.
 */
function* parseNamedRules(
  tree: JsonObject,
  resource: NamedResource,
  isPrefix: boolean,
): Generator<NamedRule, void> {
  const keyword = isPrefix ? `${resource}_prefix` : resource;
  const spellings = Object.keys(tree).filter((each) => each.toLowerCase() === keyword);
  for (const spelling of spellings)
    for (const block of toBlocks(tree[spelling]))
      for (const name of Object.keys(block))
        for (const body of toBlocks(block[name]))
          yield parseNamedRule({ resource, name, isPrefix }, body, spelling === keyword);
}

/** Parses one block. An invalid access level throws if `isStrict` is set, and denies otherwise. */
function parseNamedRule(
  target: Pick<NamedRule, "resource" | "name" | "isPrefix">,
  body: JsonObject,
  isStrict: boolean,
): NamedRule {
  const { resource, name, isPrefix } = target;
  const policy = stringOrEmpty(getIgnoringCase(body, "policy"));
  const intentions = stringOrEmpty(getIgnoringCase(body, "intentions"));
  const kind = isPrefix ? `${resource}_prefix` : resource;
  const goText = (): string => {
    const [type, field, more] = GO_FIELDS[resource];
    const intentionsField =
      resource === "service" ? `, Intentions:${JSON.stringify(intentions)}` : "";
    return `&acl.${type}{${field}:${JSON.stringify(name)}, Policy:${JSON.stringify(policy)}${intentionsField}${more}}`;
  };
  const access = parseAccess(policy, resource === "key");
  if (access === undefined && isStrict) throw invalidPolicyError(kind, goText());
  const rule = { resource, name, isPrefix, access: access ?? "deny" };
  if (resource !== "service" || intentions === "") return rule;
  const intentionsAccess = parseAccess(intentions, false);
  if (intentionsAccess === undefined && isStrict && "intentions" in body)
    throw invalidPolicyError(`${kind} intentions`, goText());
  return { ...rule, intentions: intentionsAccess ?? "deny" };
}

function parseAccess(text: string, withList: boolean): AccessLevel | undefined {
  const word = text.toLowerCase();
  if (word === "deny" || word === "read" || word === "write") return word;
  return withList && word === "list" ? word : undefined;
}

/** Returns the member with a lowercase name, or else one whose name differs only in case. */
function getIgnoringCase(object: JsonObject, name: string): JsonValue | undefined {
  return object[name] ?? Object.entries(object).find(([key]) => key.toLowerCase() === name)?.[1];
}

export function toBlocks(value: JsonValue | undefined): readonly JsonObject[] {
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
