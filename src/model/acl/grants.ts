import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import type { ResolvedTokenPermissions } from "../index.ts";
import {
  type Authorizer,
  type AuthorizerOptions,
  createAuthorizer,
  LayeredAuthorizer,
} from "./authorizer.ts";
import {
  type CompiledPolicy,
  compilePolicies,
  compilePoliciesInSteps,
  mergeCompiledPolicies,
} from "./compiled-policy.ts";
import {
  MAX_INLINE_RULE_CHARS,
  type NamedRule,
  type PolicyRules,
  parseAclRulesInSteps,
} from "./rules.ts";

/**
 * Maximum total weight of the compiled policies that an agent caches. A policy weighs the length of
 * its text, and takes about four bytes of heap for each character.
 */
const MAX_COMPILED_POLICY_WEIGHT = 16 * 1024 * 1024;
/** The weight of a cache entry without rules, and of each rule of a merged policy. */
const COMPILED_POLICY_BASE_WEIGHT = 256;
const MERGED_RULE_WEIGHT = 40;
/** Number of a token's largest policies that are never merged, however small they are. */
const UNMERGED_POLICIES = 3;
/**
 * Maximum number of rules in a policy that is merged with others. Merging speeds up access checks,
 * but copies the rules for each combination of policies, and blocks the event loop while it does.
 */
const MAX_MERGEABLE_RULES = 64;

const rule = (
  resource: NamedRule["resource"],
  name: string,
  isPrefix: boolean,
  access: NamedRule["access"],
): NamedRule => ({
  resource,
  name,
  isPrefix,
  access,
});

/** A token's permissions: policy rules as text, plus its service and node identities. */
export type AclGrants = Omit<ResolvedTokenPermissions, "expiresAt">;

export interface AuthorizerFactoryOptions extends Pick<AuthorizerOptions, "needsHost"> {
  readonly defaultPolicy: "allow" | "deny";
  /** Replaces `MAX_COMPILED_POLICY_WEIGHT`. */
  readonly capacity?: number;
}

interface Compilation {
  readonly text: string;
  readonly steps: Generator<void, CachedPolicy>;
}

interface CachedPolicy {
  /** Identifies the policy in the cache keys of merged policies. */
  readonly id: number;
  readonly policy: CompiledPolicy;
}

/**
 * Creates authorizers that share their compiled policies. The cache is keyed by the text of the
 * rules, so it never needs to be invalidated, and an edit compiles only the edited policy.
 */
export class AuthorizerFactory {
  readonly #options: AuthorizerFactoryOptions;
  /** Policies by their text. */
  readonly #policies: LruCache<string, CachedPolicy>;
  /** Identities and merged policies, by their names or the IDs of their parts. */
  readonly #derived: LruCache<string, CachedPolicy>;
  #compilations = 0;
  /** The policy that `precompile` is working on. */
  #pending: Compilation | undefined;

  constructor(options: AuthorizerFactoryOptions) {
    const { capacity = MAX_COMPILED_POLICY_WEIGHT } = options;
    this.#options = options;
    this.#policies = new LruCache(capacity);
    this.#derived = new LruCache(Math.ceil(capacity / 2));
  }

  /** Number of policies, identities and merged policies that were compiled. */
  get compilations(): number {
    return this.#compilations;
  }

  /** Number of evicted policies. An authorizer that uses one keeps it in memory. */
  get evictions(): number {
    return this.#policies.evictions + this.#derived.evictions;
  }

  /** Returns a token's authorizer. Throws `KvorumError` if its rules cannot be parsed. */
  create({ accessorId, tokenName, isManagement, rules, services, nodes }: AclGrants): Authorizer {
    if (isManagement) return createAuthorizer([], "manage", { accessorId, tokenName });
    const parts = new Set(rules.map((text) => this.#compileRules(text)));
    if (services.length + nodes.length > 0) parts.add(this.#compileIdentities(services, nodes));
    // The largest policies stay separate, so that a token with a small policy of its own does not
    // hold a copy of a large shared one.
    const layers = [...parts].sort(
      (a, b) => b.policy.ruleCount - a.policy.ruleCount || a.id - b.id,
    );
    const large = layers.filter(({ policy }) => policy.ruleCount > MAX_MERGEABLE_RULES);
    const unmerged = Math.max(large.length, UNMERGED_POLICIES);
    if (layers.length > unmerged + 1) layers.push(this.#merge(layers.splice(unmerged)));
    const { defaultPolicy, needsHost = false } = this.#options;
    const policies = layers.map(({ policy }) => policy);
    return new LayeredAuthorizer(policies, defaultPolicy, { accessorId, tokenName, needsHost });
  }

  /** Frees the compiled form of rules that no policy has any more. */
  forget(rules: string): void {
    this.#policies.delete(rules);
  }

  /** Reports whether `create` would compile so many rules that `precompile` should run first. */
  needsPrecompiling(rules: readonly string[]): boolean {
    let chars = 0;
    for (const text of rules) if (this.#policies.peek(text) === undefined) chars += text.length;
    return chars > MAX_INLINE_RULE_CHARS;
  }

  /**
   * Compiles and caches policies in short steps. Skips invalid ones, for which `create` throws.
   * Concurrent callers advance the same compilation, so only one syntax tree is in memory.
   */
  *precompile(rules: readonly string[]): Generator<void, void> {
    for (const text of rules) {
      yield;
      while (this.#policies.get(text) === undefined) {
        this.#pending ??= { text, steps: this.#compileInSteps(text) };
        const pending: Compilation = this.#pending;
        while (this.#pending === pending && this.#advancePending()) yield;
        if (pending.text === text) break;
      }
    }
  }

  /** Runs one step of the pending compilation, and reports whether more steps remain. */
  #advancePending(): boolean {
    try {
      if (this.#pending?.steps.next().done === false) return true;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
    this.#pending = undefined;
    return false;
  }

  #compileRules(text: string): CachedPolicy {
    // Finish a pending compilation of this policy instead of repeating its work.
    if (this.#pending?.text === text) while (this.#advancePending());
    return this.#policies.get(text) ?? runAllSteps(this.#compileInSteps(text));
  }

  *#compileInSteps(text: string): Generator<void, CachedPolicy> {
    const policy = yield* compilePoliciesInSteps([yield* parseAclRulesInSteps(text)]);
    const compiled = { id: ++this.#compilations, policy };
    cachePolicy(this.#policies, text, compiled, COMPILED_POLICY_BASE_WEIGHT + text.length);
    return compiled;
  }

  #compileIdentities(services: readonly string[], nodes: readonly string[]): CachedPolicy {
    return this.#derive(JSON.stringify([services, nodes]), () =>
      compilePolicies([
        ...services.map(buildServiceIdentityRules),
        ...nodes.map(buildNodeIdentityRules),
      ]),
    );
  }

  #merge(parts: readonly CachedPolicy[]): CachedPolicy {
    const key = parts.map(({ id }) => id).join();
    return this.#derive(key, () => mergeCompiledPolicies(parts.map(({ policy }) => policy)));
  }

  #derive(key: string, compile: () => CompiledPolicy): CachedPolicy {
    const cached = this.#derived.get(key);
    if (cached !== undefined) return cached;
    const compiled = { id: ++this.#compilations, policy: compile() };
    const weight = COMPILED_POLICY_BASE_WEIGHT + compiled.policy.ruleCount * MERGED_RULE_WEIGHT;
    cachePolicy(this.#derived, key, compiled, weight);
    return compiled;
  }
}

/**
 * Returns the rules of a service identity. They allow registering the service and its sidecar
 * proxy, and discovering other services.
 */
export function buildServiceIdentityRules(service: string): PolicyRules {
  return {
    named: [
      rule("service", service, false, "write"),
      rule("service", `${service}-sidecar-proxy`, false, "write"),
      rule("service", "", true, "read"),
      rule("node", "", true, "read"),
    ],
    global: {},
  };
}

/**
 * Returns the rules of a node identity. They allow registering the node and discovering services.
 */
export function buildNodeIdentityRules(node: string): PolicyRules {
  return {
    named: [rule("node", node, false, "write"), rule("service", "", true, "read")],
    global: {},
  };
}

/** Caches a policy even if it exceeds the capacity, so that it is not compiled for every request. */
function cachePolicy(
  cache: LruCache<string, CachedPolicy>,
  key: string,
  policy: CachedPolicy,
  weight: number,
): void {
  cache.set(key, policy, { size: Math.min(weight, cache.maxSize) });
}
