import { LruCache } from "../../lib/util/collections/lru-cache.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type AclGrants,
  ALLOW_ALL,
  type Authorizer,
  AuthorizerFactory,
} from "../../model/acl/index.ts";
import { type AclTokenRow, ANONYMOUS_SECRET, ANONYMOUS_TOKEN_ID } from "../../model/index.ts";
import { getTaskAccessorId, getTokenTaskId, isTaskToken } from "../../model/key-access/index.ts";
import type { StateStore } from "../state/index.ts";
import { createUnknownTokenError } from "./authorization.ts";
import { EMPTY_TOKEN_PERMISSIONS, resolveTokenPermissions } from "./grants.ts";

/**
 * Maximum number of tokens whose authorizer is cached. An entry takes a few hundred bytes, and a
 * miss takes microseconds, because tokens share their compiled policies.
 */
const MAX_RESOLVED_TOKENS = 50_000;

/** The server's ACL configuration. */
export interface ServerAclSettings {
  readonly enabled: boolean;
  readonly defaultPolicy: "allow" | "deny";
  /** `acl.enable_key_list_policy`: listing keys requires `list` access. */
  readonly needsKeyList: boolean;
  /** `acl.enable_host_policy`: running programs on agent hosts requires a `host` rule. */
  readonly needsHost?: boolean;
  readonly datacenter: string;
  /** `acl.tokens.master`: the leader creates this token if it does not exist. */
  readonly masterToken?: string | undefined;
  /** Whether `kvorum init` has chosen that token. It is then created once, so that it can be revoked. */
  readonly isFoundingToken?: boolean;
  /**
   * The primary datacenter, which owns policies, roles and global tokens. Undefined if this
   * datacenter manages its own.
   */
  readonly primary?: string | undefined;
  /** Returns the token for requests to the primary datacenter (`acl.tokens.replication`). */
  readonly replicationToken?: (() => string) | undefined;
  /**
   * Reads and removes the ACL bootstrap reset file. ACLs can be bootstrapped again if this file
   * contains the index of the previous bootstrap.
   */
  readonly reset?: { read(): Promise<number | undefined>; remove(): Promise<void> } | undefined;
}

export const ACL_DISABLED_SETTINGS: ServerAclSettings = {
  enabled: false,
  defaultPolicy: "allow",
  needsKeyList: false,
  datacenter: "",
};

interface ResolvedToken {
  readonly token: AclTokenRow | undefined;
  readonly authorizer: Authorizer;
  /** The index of the token table at which `token` was last known to be current. */
  checkedAt: number;
}

/**
 * Resolves token secrets to authorizers from local state. A result is cached until its token, or
 * any policy or role, changes. Resolving it again compiles only the policies that have changed.
 */
export class TokenResolver {
  readonly #state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
  readonly #settings: ServerAclSettings;
  readonly #wall: () => number;
  readonly #resolveSigned: ((secret: string) => Authorizer | undefined) | undefined;
  readonly #authorizers: AuthorizerFactory;
  readonly #cache = new LruCache<string, ResolvedToken>(MAX_RESOLVED_TOKENS);
  #asOf = { generation: -1, lastIndex: -1, policyIndex: -1, tokenIndex: -1 };

  constructor(options: {
    readonly state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
    readonly settings: ServerAclSettings;
    readonly wall: () => number;
    /** Resolves a secret that no stored token has, but that a server has signed. */
    readonly resolveSigned?: (secret: string) => Authorizer | undefined;
  }) {
    this.#resolveSigned = options.resolveSigned;
    this.#state = options.state;
    this.#settings = options.settings;
    this.#wall = options.wall;
    this.#authorizers = new AuthorizerFactory(options.settings);
  }

  /** Number of policies that were compiled. */
  get compilations(): number {
    return this.#authorizers.compilations;
  }

  /**
   * Returns the token's authorizer. Throws an error with code `permission-denied` with Consul's
   * message if the token is unknown or has expired.
   */
  authorizer(secret: string): Authorizer {
    const isEnforced = this.#settings.enabled || isTaskToken(secret);
    return isEnforced ? this.#resolve(secret).authorizer : ALLOW_ALL;
  }

  /**
   * Returns the token that has this secret. Returns `undefined` for the anonymous token if the
   * leader has not created it yet. Throws the same errors as `authorizer`.
   */
  token(secret: string): AclTokenRow | undefined {
    return this.#resolve(secret).token;
  }

  /** Returns a token's accessor ID, or "" if ACLs are disabled or the token does not exist. */
  findAccessorId(secret: string): string {
    if (isTaskToken(secret)) return getTaskAccessorId(getTokenTaskId(secret));
    if (!this.#settings.enabled) return "";
    if (secret === "") return ANONYMOUS_TOKEN_ID;
    this.#invalidateStaleCache();
    const cached = this.#findCurrent(secret)?.token;
    return (cached ?? this.#state.acl.getByName("aclTokens", secret).value)?.id ?? "";
  }

  /** Returns true if ACLs are enabled and no stored token has this secret. */
  isUnknown(secret: string): boolean {
    if (!this.#settings.enabled || secret === "" || secret === ANONYMOUS_SECRET) return false;
    this.#invalidateStaleCache();
    if (this.#findCurrent(secret) !== undefined) return false;
    return this.#state.acl.getByName("aclTokens", secret).value === undefined;
  }

  isExpired({ expiresAt }: AclTokenRow): boolean {
    return expiresAt !== undefined && expiresAt <= this.#wall();
  }

  /** See `AuthorizerFactory.forget`. */
  forget(rules: string): void {
    this.#authorizers.forget(rules);
  }

  /** Compiles and caches policies before a request needs them, in short steps. */
  *precompile(rules: readonly string[]): Generator<void, void> {
    const { evictions } = this.#authorizers;
    yield* this.#authorizers.precompile(rules);
    if (this.#authorizers.evictions !== evictions) this.#cache.clear();
  }

  /**
   * Returns the steps that compile a token's policies, or `undefined` if `authorizer` is quick
   * without them.
   */
  prepare(secret: string): Generator<void, void> | undefined {
    this.#invalidateStaleCache();
    const effectiveSecret = secret === "" ? ANONYMOUS_SECRET : secret;
    if (this.#findCurrent(effectiveSecret) !== undefined) return undefined;
    const token = this.#state.acl.getByName("aclTokens", effectiveSecret).value;
    if (token === undefined) return undefined;
    const { rules } = resolveTokenPermissions(this.#state, token, this.#settings.datacenter);
    if (this.#authorizers.needsPrecompiling(rules)) return this.precompile(rules);
    try {
      // A follower that only forwards requests would otherwise repeat this check for each one.
      this.#load(effectiveSecret);
    } catch (error) {
      // Requests that use an invalid policy report its error.
      if (!(error instanceof KvorumError)) throw error;
    }
    return undefined;
  }

  /** Returns an authorizer that shares the compiled policies of the tokens. */
  createAuthorizer(grants: AclGrants): Authorizer {
    const { evictions } = this.#authorizers;
    const authorizer = this.#authorizers.create(grants);
    // Cached authorizers would keep evicted policies in memory.
    if (this.#authorizers.evictions !== evictions) this.#cache.clear();
    return authorizer;
  }

  #resolve(secret: string): ResolvedToken {
    this.#invalidateStaleCache();
    const effectiveSecret = secret === "" ? ANONYMOUS_SECRET : secret;
    const resolved = this.#findCurrent(effectiveSecret) ?? this.#load(effectiveSecret);
    const { token } = resolved;
    if (token !== undefined && this.isExpired(token)) throw createUnknownTokenError();
    return resolved;
  }

  /**
   * Clears the cache if a policy or role has changed. This runs on every request, so it checks the
   * ACL tables only after a write.
   */
  #invalidateStaleCache(): void {
    const { generation, lastIndex, acl } = this.#state;
    const before = this.#asOf;
    if (generation === before.generation && lastIndex === before.lastIndex) return;
    const policyIndex = Math.max(acl.getTableIndex("aclPolicies"), acl.getTableIndex("aclRoles"));
    if (generation !== before.generation || policyIndex !== before.policyIndex) this.#cache.clear();
    this.#asOf = { generation, lastIndex, policyIndex, tokenIndex: acl.getTableIndex("aclTokens") };
  }

  #findCurrent(secret: string): ResolvedToken | undefined {
    const cached = this.#cache.peek(secret);
    const { tokenIndex } = this.#asOf;
    if (cached === undefined || cached.checkedAt === tokenIndex) return cached;
    if (this.#state.acl.getByName("aclTokens", secret).value !== cached.token) {
      this.#cache.delete(secret);
      return undefined;
    }
    cached.checkedAt = tokenIndex;
    return cached;
  }

  #load(secret: string): ResolvedToken {
    const token = this.#state.acl.getByName("aclTokens", secret).value;
    if (token === undefined && secret !== ANONYMOUS_SECRET) {
      const authorizer = this.#resolveSigned?.(secret);
      if (authorizer === undefined) throw createUnknownTokenError();
      return { token, authorizer, checkedAt: this.#asOf.tokenIndex };
    }
    const grants =
      token === undefined
        ? EMPTY_TOKEN_PERMISSIONS
        : resolveTokenPermissions(this.#state, token, this.#settings.datacenter);
    const authorizer = this.createAuthorizer(grants);
    const resolved = { token, authorizer, checkedAt: this.#asOf.tokenIndex };
    this.#cache.set(token?.secretId ?? secret, resolved);
    return resolved;
  }
}
