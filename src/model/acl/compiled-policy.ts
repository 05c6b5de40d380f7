import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import {
  type AccessLevel,
  type GlobalResource,
  type NamedResource,
  type PolicyRules,
  RULES_PER_STEP,
} from "./rules.ts";

/** The rules for intentions form a table of their own, next to those of the named resources. */
export type RuleTableName = NamedResource | "intentions";
export type GlobalRules = { [R in GlobalResource]?: AccessLevel };

interface PrefixRule {
  readonly length: number;
  readonly access: AccessLevel;
}

/** The rules of one or more policies, indexed for lookups. It is immutable, so tokens share it. */
export interface CompiledPolicy {
  readonly tables: ReadonlyMap<RuleTableName, RuleTable>;
  readonly global: Readonly<GlobalRules>;
  readonly ruleCount: number;
}

/**
 * Precedence of conflicting rules when policies are merged: deny, write, list, read, as in Consul.
 */
const PRECEDENCE: { readonly [A in AccessLevel]: number } = { deny: 3, write: 2, list: 1, read: 0 };

export function mergeAccess(before: AccessLevel | undefined, access: AccessLevel): AccessLevel {
  return before === undefined || PRECEDENCE[access] > PRECEDENCE[before] ? access : before;
}

export function mergeGlobalRules(
  policies: readonly { readonly global: Readonly<GlobalRules> }[],
): GlobalRules {
  const merged: GlobalRules = {};
  for (const { global } of policies)
    for (const [resource, access] of Object.entries(global) as [GlobalResource, AccessLevel][])
      merged[resource] = mergeAccess(merged[resource], access);
  return merged;
}

export function compilePolicies(policies: readonly PolicyRules[]): CompiledPolicy {
  return runAllSteps(compilePoliciesInSteps(policies));
}

export function* compilePoliciesInSteps(
  policies: readonly PolicyRules[],
): Generator<void, CompiledPolicy> {
  let count = 0;
  const tables = new Map<RuleTableName, RuleTable>();
  for (const { named } of policies)
    for (const { resource, name, isPrefix, access, intentions } of named) {
      if (++count % RULES_PER_STEP === 0) yield;
      // Convert key names to UTF-8 byte strings, the form in which KV keys are looked up.
      const lookupName = resource === "key" ? utf8ToByteString(name) : name;
      getOrCreateTable(tables, resource).add(lookupName, isPrefix, access);
      if (resource !== "service") continue;
      const intentionAccess = intentions ?? (access === "deny" ? "deny" : "read");
      getOrCreateTable(tables, "intentions").add(name, isPrefix, intentionAccess);
    }
  return { tables, global: mergeGlobalRules(policies), ruleCount: countRules(tables) };
}

export function mergeCompiledPolicies(policies: readonly CompiledPolicy[]): CompiledPolicy {
  const tables = new Map<RuleTableName, RuleTable>();
  for (const policy of policies)
    for (const [tableName, { exact, prefixes }] of policy.tables) {
      const merged = getOrCreateTable(tables, tableName);
      for (const [name, access] of exact) merged.add(name, false, access);
      for (const [name, access] of prefixes) merged.add(name, true, access);
    }
  return { tables, global: mergeGlobalRules(policies), ruleCount: countRules(tables) };
}

/**
 * The rules for one resource type. The cost of a lookup depends on the length of the name, not on
 * the number of rules.
 */
class RuleTable {
  readonly exact = new Map<string, AccessLevel>();
  readonly prefixes = new Map<string, AccessLevel>();
  readonly #tree = new PrefixTree<PrefixRule>();

  add(name: string, isPrefix: boolean, access: AccessLevel): void {
    const rules = isPrefix ? this.prefixes : this.exact;
    const merged = mergeAccess(rules.get(name), access);
    rules.set(name, merged);
    if (isPrefix) this.#tree.set(name, { length: name.length, access: merged });
  }

  findExact(name: string): AccessLevel | undefined {
    // Skip the lookup in an empty map, which would still hash the name.
    return this.exact.size === 0 ? undefined : this.exact.get(name);
  }

  findLongestPrefix(name: string): PrefixRule | undefined {
    return this.#tree.findLongestPrefix(name);
  }
}

function getOrCreateTable(tables: Map<RuleTableName, RuleTable>, name: RuleTableName): RuleTable {
  const found = tables.get(name) ?? new RuleTable();
  tables.set(name, found);
  return found;
}

function countRules(tables: ReadonlyMap<RuleTableName, RuleTable>): number {
  let count = 0;
  for (const { exact, prefixes } of tables.values()) count += exact.size + prefixes.size;
  return count;
}

interface Branch<V> {
  /** The full prefix, starting at the root. */
  readonly prefix: string;
  value: V | undefined;
  /** Child nodes, keyed by the UTF-16 code unit that follows this node's prefix. */
  children: Map<number, Branch<V>> | undefined;
}

/**
 * A radix tree that finds the longest prefix of a name in one pass, without allocating or hashing
 * strings.
 */
export class PrefixTree<V> {
  readonly #root: Branch<V> = { prefix: "", value: undefined, children: undefined };

  set(prefix: string, value: V): void {
    let parent = this.#root;
    while (parent.prefix.length < prefix.length) {
      const code = prefix.charCodeAt(parent.prefix.length);
      parent.children ??= new Map();
      let child = parent.children.get(code) ?? { prefix, value: undefined, children: undefined };
      const common = commonPrefixLength(child, prefix, parent.prefix.length);
      if (common < child.prefix.length)
        child = {
          prefix: prefix.slice(0, common),
          value: undefined,
          children: new Map([[child.prefix.charCodeAt(common), child]]),
        };
      parent.children.set(code, child);
      parent = child;
    }
    parent.value = value;
  }

  /** Returns the value stored under the longest matching prefix of `name`. */
  findLongestPrefix(name: string): V | undefined {
    let parent = this.#root;
    let found = parent.value;
    while (parent.prefix.length < name.length) {
      const child = parent.children?.get(name.charCodeAt(parent.prefix.length));
      if (
        child === undefined ||
        commonPrefixLength(child, name, parent.prefix.length) < child.prefix.length
      )
        break;
      found = child.value ?? found;
      parent = child;
    }
    return found;
  }
}

/** Returns the length of the common prefix, assuming the first `from` characters already match. */
function commonPrefixLength({ prefix }: Branch<unknown>, name: string, from: number): number {
  const end = Math.min(prefix.length, name.length);
  let at = from;
  while (at < end && prefix.charCodeAt(at) === name.charCodeAt(at)) at++;
  return at;
}
