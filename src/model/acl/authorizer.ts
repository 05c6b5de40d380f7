import { type ByteString, byteStringToUtf8, utf8ToByteString } from "../../lib/util/byte-string.ts";
import { PrefixTree } from "./prefix-tree.ts";
import type { Access, NamedResource, NamedRule, PolicyRules, WholeResource } from "./rules.ts";

/** Whoever asks for something: allowed or not, with the default policy settled. */
export interface Authorizer {
  /** Of the token; empty for whoever shows none. */
  readonly accessorId: string;
  /** To see or change one thing. `list`: to list keys below it, where `acl.enable_key_list_policy` asks for a right of its own. */
  allows(resource: NamedResource, name: string, access: "read" | "list" | "write"): boolean;
  allowsWhole(resource: WholeResource, access: "read" | "write"): boolean;
  /** To change everything whose name begins with the prefix, whatever rules there are below it. */
  allowsWriteUnder(prefix: string): boolean;
  /** To see or change intentions whose destination is this service. */
  allowsIntentions(service: string, access: "read" | "write"): boolean;
  /** To save and restore the whole state. */
  readonly allowsSnapshots: boolean;
  /** What was refused last and to which token, such as `key "a/b": write, token 7c5a…`; empty: nothing yet. */
  readonly lastRefusal: string;
}

/** Which of two rules for the same thing counts when policies are joined. Consul docs: deny, write, list, read. */
const PRECEDENCE: { readonly [A in Access]: number } = { deny: 3, write: 2, list: 1, read: 0 };
const GRANTS: { readonly [A in Access]: number } = { deny: 0, read: 1, list: 2, write: 3 };

export interface AuthorizerOptions {
  /** Of the token; empty for whoever shows none. */
  readonly accessorId?: string;
  /** `acl.enable_host_policy`: without a rule `host` the default counts for it too. Otherwise what has no such rule is allowed: policies are older than the rule. */
  readonly needsHost?: boolean;
}

/** Joins the policies of a token. An exact rule counts before all prefixes, the longest prefix before shorter ones, and the default where there is no rule. */
export function authorizerOf(
  policies: readonly PolicyRules[],
  defaultAccess: "allow" | "deny",
  { accessorId = "", needsHost = false }: AuthorizerOptions = {},
): Authorizer {
  const tables = new Map<NamedResource, RuleTable>();
  const intentions = new RuleTable();
  const whole: { [R in WholeResource]?: Access } = {};
  for (const policy of policies) {
    for (const rule of policy.named) {
      // Keys are looked up as UTF-8 bytes.
      const name = rule.resource === "key" ? utf8ToByteString(rule.name) : rule.name;
      tableOf(tables, rule.resource).add({ name, isPrefix: rule.isPrefix }, rule.access);
      if (rule.resource === "service") intentions.add(rule, rule.intentions ?? (rule.access === "deny" ? "deny" : "read"));
    }
    for (const [resource, access] of Object.entries(policy.whole) as [WholeResource, Access][]) whole[resource] = stronger(whole[resource], access);
  }
  const byDefault = defaultAccess === "allow";
  if (!needsHost) whole.host ??= "write";
  const decide = (rule: Access | undefined, wanted: "read" | "list" | "write"): boolean => (rule === undefined ? byDefault : GRANTS[rule] >= GRANTS[wanted]);
  // Kept in parts: lists are filtered by asking for each row, and nobody reads why one is missing.
  let refused: { readonly what: string; readonly name: string | undefined; readonly access: string } | undefined;
  const note = (allowed: boolean, what: string, name: string | undefined, access: string): boolean => {
    if (!allowed) refused = { what, name, access };
    return allowed;
  };
  return {
    accessorId,
    allows: (resource, name, access) => note(decide(tables.get(resource)?.find(name), access), resource, name, access),
    allowsWhole: (resource, access) => note(decide(whole[resource], access), resource, undefined, access),
    allowsWriteUnder: (prefix) => {
      const keys = tables.get("key");
      const allowed = keys === undefined ? byDefault : keys.allWritableUnder(prefix) && decide(keys.findPrefix(prefix), "write");
      return note(allowed, "key_prefix", prefix, "write");
    },
    allowsIntentions: (service, access) => note(decide(intentions.find(service), access), "intentions of service", service, access),
    get allowsSnapshots() {
      return note(decide(whole.acl, "write"), "acl", undefined, "write");
    },
    get lastRefusal() {
      if (refused === undefined) return "";
      const { what, name, access } = refused;
      const shown = name === undefined ? "" : ` ${JSON.stringify(what.startsWith("key") ? byteStringToUtf8(name as ByteString) : name)}`;
      return `${what}${shown}: ${access}, token ${accessorId || "anonymous"}`;
    },
  };
}

/** The rules of one resource. A look-up costs one pass over the name, however many rules there are. */
class RuleTable {
  readonly #exact = new Map<string, Access>();
  readonly #prefixes = new Map<string, Access>();
  readonly #tree = new PrefixTree<Access>();

  add({ name, isPrefix }: Pick<NamedRule, "name" | "isPrefix">, access: Access): void {
    const rules = isPrefix ? this.#prefixes : this.#exact;
    const joined = stronger(rules.get(name), access);
    rules.set(name, joined);
    if (isPrefix) this.#tree.set(name, joined);
  }

  find(name: string): Access | undefined {
    // Even an empty map would hash the name.
    return (this.#exact.size === 0 ? undefined : this.#exact.get(name)) ?? this.findPrefix(name);
  }

  findPrefix(name: string): Access | undefined {
    return this.#tree.longest(name);
  }

  allWritableUnder(prefix: string): boolean {
    for (const rules of [this.#exact, this.#prefixes]) for (const [name, access] of rules) if (access !== "write" && name.startsWith(prefix)) return false;
    return true;
  }
}

function stronger(before: Access | undefined, access: Access): Access {
  return before === undefined || PRECEDENCE[access] > PRECEDENCE[before] ? access : before;
}

function tableOf(tables: Map<NamedResource, RuleTable>, resource: NamedResource): RuleTable {
  const found = tables.get(resource) ?? new RuleTable();
  tables.set(resource, found);
  return found;
}

/** May do everything, or nothing: management tokens, and the default where a token has no policy. */
export const ALLOW_ALL: Authorizer = authorizerOf([], "allow");
export const DENY_ALL: Authorizer = authorizerOf([], "deny", { needsHost: true });
