import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import {
  type CompiledPolicy,
  compilePolicies,
  type GlobalRules,
  mergeAccess,
  mergeGlobalRules,
  type RuleTableName,
} from "./compiled-policy.ts";
import {
  type AccessLevel,
  type GlobalResource,
  isGlobalResource,
  type NamedResource,
  type PolicyRules,
} from "./rules.ts";

/** Makes access decisions for one token, falling back to the default policy. */
export interface Authorizer {
  /** The token's accessor ID, or empty for an anonymous request. */
  readonly accessorId: string;
  /** The token's description or login identity, which may be empty. */
  readonly tokenName: string;
  /**
   * Reports whether the token may access a named resource. Listing keys requires `list` access if
   * `acl.enable_key_list_policy` is set.
   */
  allows(resource: NamedResource, name: string, access: "read" | "list" | "write"): boolean;
  allowsGlobal(resource: GlobalResource, access: "read" | "write"): boolean;
  /** Checks write access to every key under the prefix, taking more specific rules into account. */
  allowsWriteUnder(prefix: string): boolean;
  /** Checks access to every name that starts with the prefix. */
  allowsAllUnder(
    resource: NamedResource,
    prefix: string,
    access: "read" | "list" | "write",
  ): boolean;
  /** Reports whether the token may read at least one name that starts with the prefix. */
  allowsAnyReadUnder(resource: NamedResource, prefix: string): boolean;
  /** Lists the rules that grant read access, and whose names start with the prefix. */
  listReadableRules(resource: NamedResource, prefix: string): Generator<RuleName>;
  /** Returns the rule that decides access to a name, or `undefined` if no policy has one. */
  findRule(resource: NamedResource | GlobalResource, name: string): DecidingRule | undefined;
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

interface RuleName {
  readonly name: string;
  readonly isPrefix: boolean;
}

/** A rule as it is after all policies are merged. The name of a global resource is empty. */
export interface DecidingRule extends RuleName {
  readonly resource: NamedResource | GlobalResource;
  readonly access: AccessLevel;
}

const ACCESS_LEVELS: { readonly [A in AccessLevel]: number } = {
  deny: 0,
  read: 1,
  list: 2,
  write: 3,
};

/**
 * The access where no rule applies. Only `manage` includes the ACLs themselves, because they reveal
 * every token's secret, and would let a token escape its own `deny` rules.
 */
type DefaultAccess = "manage" | "allow" | "deny";

export interface AuthorizerOptions {
  /** The token's accessor ID, or empty for an anonymous request. */
  readonly accessorId?: string;
  readonly tokenName?: string | undefined;
  /**
   * The `acl.enable_host_policy` setting. If true, a token without a `host` rule falls back to the
   * default policy. If false, such a token always has host access, which keeps older policies
   * working.
   */
  readonly needsHost?: boolean;
}

/** Compiles policies into an authorizer. `AuthorizerFactory` shares that work among tokens. */
export function createAuthorizer(
  policies: readonly PolicyRules[],
  defaultAccess: DefaultAccess,
  options: AuthorizerOptions = {},
): Authorizer {
  const layers = policies.length === 0 ? [] : [compilePolicies(policies)];
  return new LayeredAuthorizer(layers, defaultAccess, options);
}

/**
 * Decides as if its layers were merged into one policy, without copying their rules. An exact match
 * takes precedence, then the longest matching prefix, then the default policy.
 */
export class LayeredAuthorizer implements Authorizer {
  readonly accessorId: string;
  readonly tokenName: string;
  readonly hasHostRule: boolean;
  readonly #layers: readonly CompiledPolicy[];
  readonly #global: GlobalRules;
  readonly #allowsByDefault: boolean;
  /** The message is built on demand. Filtering a list checks every row, but never reads it. */
  #denial:
    | { readonly what: string; readonly name: string | undefined; readonly access: string }
    | undefined;

  constructor(
    layers: readonly CompiledPolicy[],
    defaultAccess: DefaultAccess,
    { accessorId = "", tokenName = "", needsHost = false }: AuthorizerOptions,
  ) {
    const global = mergeGlobalRules(layers);
    this.accessorId = accessorId;
    this.tokenName = tokenName;
    this.hasHostRule = global.host !== undefined;
    if (!needsHost) global.host ??= "write";
    if (defaultAccess !== "manage") global.acl ??= "deny";
    // As in Consul, the `operator` rule applies if there is no `mesh` rule.
    if (global.operator !== undefined) global.mesh ??= global.operator;
    this.#layers = layers;
    this.#global = global;
    this.#allowsByDefault = defaultAccess !== "deny";
  }

  allows(resource: NamedResource, name: string, access: "read" | "list" | "write"): boolean {
    return this.#decide(this.#find(resource, name), access) || this.#deny(resource, name, access);
  }

  allowsGlobal(resource: GlobalResource, access: "read" | "write"): boolean {
    return this.#decide(this.#global[resource], access) || this.#deny(resource, undefined, access);
  }

  allowsWriteUnder(prefix: string): boolean {
    const isAllowed =
      this.#decide(this.#findPrefix("key", prefix), "write") &&
      this.#areKeyRulesWritable("exact", prefix) &&
      this.#areKeyRulesWritable("prefixes", prefix);
    return isAllowed || this.#deny("key_prefix", prefix, "write");
  }

  allowsAllUnder(
    resource: NamedResource,
    prefix: string,
    access: "read" | "list" | "write",
  ): boolean {
    const allowsPrefix = (name: string): boolean =>
      this.#decide(this.#findPrefix(resource, name), access) ||
      this.#deny(`${resource}_prefix`, name, access);
    for (const { tables } of this.#layers) {
      const rules = tables.get(resource);
      for (const [name] of rules?.prefixes ?? [])
        if (name.startsWith(prefix) && !allowsPrefix(name)) return false;
      for (const [name] of rules?.exact ?? [])
        if (name.startsWith(prefix) && !this.allows(resource, name, access)) return false;
    }
    return allowsPrefix(prefix);
  }

  allowsAnyReadUnder(resource: NamedResource, prefix: string): boolean {
    if (this.#decide(this.#findPrefix(resource, prefix), "read")) return true;
    const [firstRule] = this.listReadableRules(resource, prefix);
    return firstRule !== undefined || this.#deny(`${resource}_prefix`, prefix, "read");
  }

  *listReadableRules(resource: NamedResource, prefix: string): Generator<RuleName> {
    for (const { tables } of this.#layers) {
      const rules = tables.get(resource);
      for (const [name] of rules?.prefixes ?? [])
        if (name.startsWith(prefix) && this.#decide(this.#findPrefix(resource, name), "read"))
          yield { name, isPrefix: true };
      for (const [name] of rules?.exact ?? [])
        if (name.startsWith(prefix) && this.allows(resource, name, "read"))
          yield { name, isPrefix: false };
    }
  }

  findRule(resource: NamedResource | GlobalResource, name: string): DecidingRule | undefined {
    if (isGlobalResource(resource)) {
      // `#global` also has the rules that are only implied.
      const global = mergeGlobalRules(this.#layers);
      const source = resource === "mesh" && global.mesh === undefined ? "operator" : resource;
      const access = global[source];
      return access && { resource: source, name: "", isPrefix: false, access };
    }
    const access = this.#find(resource, name);
    if (access === undefined) return undefined;
    const tables = this.#layers.flatMap((layer) => layer.tables.get(resource) ?? []);
    if (tables.some((table) => table.findExact(name) !== undefined))
      return { resource, name, isPrefix: false, access };
    const length = Math.max(...tables.map((table) => table.findLongestPrefix(name)?.length ?? 0));
    return { resource, name: name.slice(0, length), isPrefix: true, access };
  }

  allowsIntentions(service: string, access: "read" | "write"): boolean {
    const isAllowed = this.#decide(this.#find("intentions", service), access);
    return isAllowed || this.#deny("intentions of service", service, access);
  }

  get allowsSnapshots(): boolean {
    return this.allowsGlobal("acl", "write");
  }

  get lastDenial(): string {
    if (this.#denial === undefined) return "";
    const { what, name, access } = this.#denial;
    const shown =
      name === undefined
        ? ""
        : ` ${JSON.stringify(what.startsWith("key") ? byteStringToUtf8(name as ByteString) : name)}`;
    return `${what}${shown}: ${access}, token ${this.accessorId || "anonymous"}`;
  }

  #decide(rule: AccessLevel | undefined, wanted: "read" | "list" | "write"): boolean {
    return rule === undefined
      ? this.#allowsByDefault
      : ACCESS_LEVELS[rule] >= ACCESS_LEVELS[wanted];
  }

  #deny(what: string, name: string | undefined, access: string): false {
    this.#denial = { what, name, access };
    return false;
  }

  #find(table: RuleTableName, name: string): AccessLevel | undefined {
    let exact: AccessLevel | undefined;
    for (const { tables } of this.#layers) {
      const access = tables.get(table)?.findExact(name);
      if (access !== undefined) exact = mergeAccess(exact, access);
    }
    return exact ?? this.#findPrefix(table, name);
  }

  #findPrefix(table: RuleTableName, name: string): AccessLevel | undefined {
    let access: AccessLevel | undefined;
    let longest = -1;
    for (const { tables } of this.#layers) {
      const rule = tables.get(table)?.findLongestPrefix(name);
      if (rule === undefined || rule.length < longest) continue;
      access = rule.length === longest ? mergeAccess(access, rule.access) : rule.access;
      longest = rule.length;
    }
    return access;
  }

  /** Checks that every key rule of this kind under the prefix grants write access once merged. */
  #areKeyRulesWritable(kind: "exact" | "prefixes", prefix: string): boolean {
    const layers = this.#layers.flatMap(({ tables }) => tables.get("key")?.[kind] ?? []);
    for (const rules of layers)
      for (const [name, access] of rules) {
        if (access === "write" || !name.startsWith(prefix)) continue;
        if (access === "deny" || !layers.some((other) => other.get(name) === "write")) return false;
      }
    return true;
  }
}

/**
 * `ALLOW_ALL` is the authorizer for management tokens. `DENY_ALL` is the authorizer for tokens that
 * have no policy.
 */
export const ALLOW_ALL: Authorizer = createAuthorizer([], "manage");
export const DENY_ALL: Authorizer = createAuthorizer([], "deny", { needsHost: true });
