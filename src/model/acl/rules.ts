import { parseHcl } from "../../lib/hcl/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

/** Strongest last but for `deny`, which beats all when policies are joined. */
export type Access = "deny" | "read" | "list" | "write";

/** Resources whose rules name a thing, exactly or by a prefix. */
export const NAMED_RESOURCES = ["agent", "event", "key", "node", "query", "service", "session"] as const;
export type NamedResource = (typeof NAMED_RESOURCES)[number];
/** Resources with one rule for all. `host`, programs with rights on the machines of agents, is Kvorum's own: Consul passes over it. */
export const WHOLE_RESOURCES = ["acl", "host", "keyring", "operator"] as const;
export type WholeResource = (typeof WHOLE_RESOURCES)[number];

export interface NamedRule {
  readonly resource: NamedResource;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly access: Access;
  /** Of services: what may be done with intentions whose destination it is; `undefined` where the rule says nothing. */
  readonly intentions?: Access | undefined;
}
export interface PolicyRules {
  readonly named: readonly NamedRule[];
  readonly whole: { readonly [R in WholeResource]?: Access };
}

/** How Go prints the rule at fault in an error: Consul's clients see it. */
const GO_FIELDS: { readonly [R in NamedResource]: readonly [type: string, name: string, more: string] } = {
  agent: ["AgentRule", "Node", ""],
  event: ["EventRule", "Event", ""],
  key: ["KeyRule", "Prefix", ", EnterpriseRule:acl.EnterpriseRule{}"],
  node: ["NodeRule", "Name", ", EnterpriseRule:acl.EnterpriseRule{}"],
  query: ["PreparedQueryRule", "Prefix", ""],
  service: ["ServiceRule", "Name", ", EnterpriseRule:acl.EnterpriseRule{}"],
  session: ["SessionRule", "Node", ""],
};

/**
 * Reads the rules of a policy, in HCL or JSON. Consul docs, ACL rules. Resources that are not known are passed over, as Consul 1.8 does.
 * Throws `KvorumError` with code `internal` and Consul's text.
 */
export function parseRules(text: string): PolicyRules {
  const tree = treeOf(text);
  const whole: { [R in WholeResource]?: Access } = {};
  for (const resource of WHOLE_RESOURCES) {
    const given = tree[resource];
    if (given === undefined || given === "") continue;
    if (given !== "read" && given !== "write" && given !== "deny") throw invalid(resource, JSON.stringify(given));
    whole[resource] = given;
  }
  const named = NAMED_RESOURCES.flatMap((resource) => [
    ...namedRules(tree[resource], resource, false),
    ...namedRules(tree[`${resource}_prefix`], resource, true),
  ]);
  return { named, whole };
}

function treeOf(text: string): JsonObject {
  if (text.trim() === "") return {};
  try {
    const tree = parseHcl(text);
    return isJsonObject(tree) ? tree : {};
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new KvorumError("internal", `Failed to parse ACL rules: ${error.message}`, { cause: error });
  }
}

/** `key "a" { … }` comes as a list of objects name → list of bodies; the same name may stand several times. */
function namedRules(given: JsonValue | undefined, resource: NamedResource, isPrefix: boolean): readonly NamedRule[] {
  return blocksOf(given).flatMap((block) =>
    Object.entries(block).flatMap(([name, bodies]) => blocksOf(bodies).map((body) => namedRule({ resource, name, isPrefix }, body))),
  );
}

function namedRule(about: Pick<NamedRule, "resource" | "name" | "isPrefix">, body: JsonObject): NamedRule {
  const { resource, name, isPrefix } = about;
  const policy = textOf(body["policy"]);
  const intentions = textOf(body["intentions"]);
  const kind = isPrefix ? `${resource}_prefix` : resource;
  const goText = (): string => {
    const [type, field, more] = GO_FIELDS[resource];
    const asked = resource === "service" ? `, Intentions:${JSON.stringify(intentions)}` : "";
    return `&acl.${type}{${field}:${JSON.stringify(name)}, Policy:${JSON.stringify(policy)}${asked}${more}}`;
  };
  if (!isAccess(policy, resource === "key")) throw invalid(kind, goText());
  if (resource !== "service" || intentions === "") return { ...about, access: policy };
  if (!isAccess(intentions, false)) throw invalid(`${kind} intentions`, goText());
  return { ...about, access: policy, intentions };
}

function isAccess(word: string, withList: boolean): word is Access {
  return word === "deny" || word === "read" || word === "write" || (withList && word === "list");
}

function blocksOf(value: JsonValue | undefined): readonly JsonObject[] {
  return (Array.isArray(value) ? value : [value]).filter((item): item is JsonObject => item !== undefined && isJsonObject(item));
}

function textOf(value: JsonValue | undefined): string {
  return typeof value === "string" ? value : "";
}

function invalid(kind: string, rule: string): KvorumError {
  return new KvorumError("internal", `Invalid ${kind} policy: ${rule}`);
}
