import { ALLOW_ALL, type Authorizer, createAuthorizerFromGrants } from "../../model/acl/index.ts";
import { type AclTokenRow, ANONYMOUS_SECRET } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";
import { createUnknownTokenError } from "./authorization.ts";
import { EMPTY_TOKEN_PERMISSIONS, resolveTokenPermissions } from "./grants.ts";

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
}

/**
 * Resolves token secrets to authorizers from local state. Results are cached until tokens, policies
 * or roles change.
 */
export class TokenResolver {
  readonly #state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
  readonly #settings: ServerAclSettings;
  readonly #wall: () => number;
  readonly #cache = new Map<string, ResolvedToken>();
  #asOf = { generation: -1, lastIndex: -1, decisionIndex: -1 };

  constructor(options: {
    readonly state: Pick<StateStore, "acl" | "generation" | "lastIndex">;
    readonly settings: ServerAclSettings;
    readonly wall: () => number;
  }) {
    this.#state = options.state;
    this.#settings = options.settings;
    this.#wall = options.wall;
  }

  /**
   * Returns the token's authorizer. Throws an error with code `permission-denied` with Consul's
   * message if the token is unknown or has expired.
   */
  authorizer(secret: string): Authorizer {
    return this.#settings.enabled ? this.#resolve(secret).authorizer : ALLOW_ALL;
  }

  /**
   * Returns the token that has this secret. Returns `undefined` for the anonymous token if the
   * leader has not created it yet. Throws the same errors as `authorizer`.
   */
  token(secret: string): AclTokenRow | undefined {
    return this.#resolve(secret).token;
  }

  #resolve(secret: string): ResolvedToken {
    this.#invalidateStaleCache();
    const effectiveSecret = secret === "" ? ANONYMOUS_SECRET : secret;
    const resolved = this.#cache.get(effectiveSecret) ?? this.#load(effectiveSecret);
    const { token } = resolved;
    if (token?.expiresAt !== undefined && token.expiresAt <= this.#wall())
      throw createUnknownTokenError();
    return resolved;
  }

  /**
   * Clears the cache if ACL data has changed. This runs on every request, so it checks the ACL
   * tables only after a write.
   */
  #invalidateStaleCache(): void {
    const { generation, lastIndex } = this.#state;
    const before = this.#asOf;
    if (generation === before.generation && lastIndex === before.lastIndex) return;
    const { decisionIndex } = this.#state.acl;
    if (generation !== before.generation || decisionIndex !== before.decisionIndex)
      this.#cache.clear();
    this.#asOf = { generation, lastIndex, decisionIndex };
  }

  #load(secret: string): ResolvedToken {
    const token = this.#state.acl.getByName("aclTokens", secret).value;
    if (token === undefined && secret !== ANONYMOUS_SECRET) throw createUnknownTokenError();
    const { defaultPolicy, needsHost = false, datacenter } = this.#settings;
    const grants =
      token === undefined
        ? EMPTY_TOKEN_PERMISSIONS
        : resolveTokenPermissions(this.#state, token, datacenter);
    const resolved = {
      token,
      authorizer: createAuthorizerFromGrants(grants, defaultPolicy, { needsHost }),
    };
    this.#cache.set(secret, resolved);
    return resolved;
  }
}
