import { type ByteString, byteStringToUtf8, utf8ToByteString } from "../../lib/util/byte-string.ts";
import { PrefixTree } from "./prefix-tree.ts";
import type {
  AccessLevel,
  GlobalResource,
  NamedResource,
  NamedRule,
  PolicyRules,
} from "./rules.ts";

/** Makes access decisions for one token, falling back to the default policy. */
export interface Authorizer {
  /** The token's accessor ID, or empty for an anonymous request. */
  readonly accessorId: string;
  /**
   * Reports whether the token may access a named resource. Listing keys requires `list` access if
   * `acl.enable_key_list_policy` is set.
   */
  allows(resource: NamedResource, name: string, access: "read" | "list" | "write"): boolean;
  allowsGlobal(resource: GlobalResource, access: "read" | "write"): boolean;
  /** Checks write access to every key under the prefix, taking more specific rules into account. */
  allowsWriteUnder(prefix: string): boolean;
  /** Checks access to the intentions whose destination is this service. */
  allowsIntentions(service: string, access: "read" | "write"): boolean;
  /** Whether the token may save and restore snapshots. */
  readonly allowsSnapshots: boolean;
  /** Whether one of the token's policies has a `host` rule. */
  readonly hasHostRule: boolean;
  /**
   * Describes the most recent denial, such as `key "a/b": write, token 7c5a…`. Empty if there was
   * none.
   */
  readonly lastDenial: string;
}

/**
 * Precedence of conflicting rules when policies are merged: deny, write, list, read, as in Consul.
 */
const PRECEDENCE: { readonly [A in AccessLevel]: number } = { deny: 3, write: 2, list: 1, read: 0 };
const ACCESS_LEVELS: { readonly [A in AccessLevel]: number } = {
  deny: 0,
  read: 1,
  list: 2,
  write: 3,
};

export interface AuthorizerOptions {
  /** The token's accessor ID, or empty for an anonymous request. */
  readonly accessorId?: string;
  /**
   * The `acl.enable_host_policy` setting. If true, a token without a `host` rule falls back to the
   * default policy. If false, such a token always has host access, which keeps older policies
   * working.
   */
  readonly needsHost?: boolean;
}

/**
 * Merges a token's policies into an authorizer. An exact match takes precedence, then the longest
 * matching prefix, then the default policy.
 */
export function createAuthorizer(
  policies: readonly PolicyRules[],
  defaultAccess: "allow" | "deny",
  { accessorId = "", needsHost = false }: AuthorizerOptions = {},
): Authorizer {
  const tables = new Map<NamedResource, RuleTable>();
  const intentions = new RuleTable();
  const whole: { [R in GlobalResource]?: AccessLevel } = {};
  for (const policy of policies) {
    for (const rule of policy.named) {
      // Convert key names to UTF-8 byte strings, the form in which KV keys are looked up.
      const name = rule.resource === "key" ? utf8ToByteString(rule.name) : rule.name;
      getOrCreateTable(tables, rule.resource).add({ name, isPrefix: rule.isPrefix }, rule.access);
      if (rule.resource === "service")
        intentions.add(rule, rule.intentions ?? (rule.access === "deny" ? "deny" : "read"));
    }
    for (const [resource, access] of Object.entries(policy.global) as [
      GlobalResource,
      AccessLevel,
    ][])
      whole[resource] = mergeAccess(whole[resource], access);
  }
  const allowByDefault = defaultAccess === "allow";
  if (!needsHost) whole.host ??= "write";
  // As in Consul, the `operator` rule applies if there is no `mesh` rule.
  if (whole.operator !== undefined) whole.mesh ??= whole.operator;
  const decide = (rule: AccessLevel | undefined, wanted: "read" | "list" | "write"): boolean =>
    rule === undefined ? allowByDefault : ACCESS_LEVELS[rule] >= ACCESS_LEVELS[wanted];
  // Build the denial message only on demand. Filtering a list checks every row, but never reads the
  // message.
  let denial:
    | { readonly what: string; readonly name: string | undefined; readonly access: string }
    | undefined;
  const recordDecision = (
    allowed: boolean,
    what: string,
    name: string | undefined,
    access: string,
  ): boolean => {
    if (!allowed) denial = { what, name, access };
    return allowed;
  };
  return {
    accessorId,
    allows: (resource, name, access) =>
      recordDecision(decide(tables.get(resource)?.find(name), access), resource, name, access),
    allowsGlobal: (resource, access) =>
      recordDecision(decide(whole[resource], access), resource, undefined, access),
    allowsWriteUnder: (prefix) => {
      const keys = tables.get("key");
      const allowed =
        keys === undefined
          ? allowByDefault
          : keys.allWritableUnder(prefix) && decide(keys.findPrefix(prefix), "write");
      return recordDecision(allowed, "key_prefix", prefix, "write");
    },
    allowsIntentions: (service, access) =>
      recordDecision(
        decide(intentions.find(service), access),
        "intentions of service",
        service,
        access,
      ),
    hasHostRule: policies.some((policy) => policy.global.host !== undefined),
    get allowsSnapshots() {
      return recordDecision(decide(whole.acl, "write"), "acl", undefined, "write");
    },
    get lastDenial() {
      if (denial === undefined) return "";
      const { what, name, access } = denial;
      const shown =
        name === undefined
          ? ""
          : ` ${JSON.stringify(what.startsWith("key") ? byteStringToUtf8(name as ByteString) : name)}`;
      return `${what}${shown}: ${access}, token ${accessorId || "anonymous"}`;
    },
  };
}

/**
 * The rules for one resource type. The cost of a lookup depends on the length of the name, not on
 * the number of rules.
 */
class RuleTable {
  readonly #exact = new Map<string, AccessLevel>();
  readonly #prefixes = new Map<string, AccessLevel>();
  readonly #tree = new PrefixTree<AccessLevel>();

  add({ name, isPrefix }: Pick<NamedRule, "name" | "isPrefix">, access: AccessLevel): void {
    const rules = isPrefix ? this.#prefixes : this.#exact;
    const joined = mergeAccess(rules.get(name), access);
    rules.set(name, joined);
    if (isPrefix) this.#tree.set(name, joined);
  }

  find(name: string): AccessLevel | undefined {
    // Skip the lookup in an empty map, which would still hash the name.
    return (this.#exact.size === 0 ? undefined : this.#exact.get(name)) ?? this.findPrefix(name);
  }

  findPrefix(name: string): AccessLevel | undefined {
    return this.#tree.findLongestPrefix(name);
  }

  allWritableUnder(prefix: string): boolean {
    for (const rules of [this.#exact, this.#prefixes])
      for (const [name, access] of rules)
        if (access !== "write" && name.startsWith(prefix)) return false;
    return true;
  }
}

function mergeAccess(before: AccessLevel | undefined, access: AccessLevel): AccessLevel {
  return before === undefined || PRECEDENCE[access] > PRECEDENCE[before] ? access : before;
}

function getOrCreateTable(
  tables: Map<NamedResource, RuleTable>,
  resource: NamedResource,
): RuleTable {
  const found = tables.get(resource) ?? new RuleTable();
  tables.set(resource, found);
  return found;
}

/**
 * `ALLOW_ALL` is the authorizer for management tokens. `DENY_ALL` is the authorizer for tokens that
 * have no policy.
 */
export const ALLOW_ALL: Authorizer = createAuthorizer([], "allow");
export const DENY_ALL: Authorizer = createAuthorizer([], "deny", { needsHost: true });
