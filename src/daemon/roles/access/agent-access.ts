import type { AgentAclService } from "../../../api/consul/index.ts";
import { type Clock, TimeSlicer, waitAtMost } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { LruCache } from "../../../lib/util/collections/lru-cache.ts";
import {
  getErrorMessage,
  KvorumError,
  NoLeaderError,
  UNCHECKED_TOKEN_DETAIL,
} from "../../../lib/util/errors.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  ALLOW_ALL,
  type Authorizer,
  AuthorizerFactory,
  createAuthorizer,
  DENY_ALL,
  withDenialDetail,
} from "../../../model/acl/index.ts";
import { ANONYMOUS_SECRET, DEFAULT_READ_OPTIONS, type RpcBackend } from "../../../model/index.ts";
import type { AclConfig, AgentTokens } from "../../config/index.ts";
import type { HostAccessAuthorizer } from "../options.ts";
import type { TokenFile } from "./token-file.ts";
import type { AgentTokenStore } from "./tokens.ts";

/** Maximum number of resolved ACL tokens that an agent caches. */
const MAX_CACHED_TOKENS = 10_000;
/**
 * Timeout for resolving the agent's own token during a request for local containers. After the
 * timeout, the cached result is used.
 */
const AGENT_TOKEN_RESOLVE_TIMEOUT_MS = 1_000;

/** How often a request that waits for its token's permissions looks whether the servers are down. */
const OUTAGE_POLL_MS = 100;

interface CachedToken {
  readonly at: number;
  readonly expiresAt: number | undefined;
  readonly authorizer: Authorizer;
}

export interface AgentAclResolverOptions {
  readonly config: AclConfig;
  readonly tokens: AgentTokenStore;
  /** Absent unless tokens persist across restarts. */
  readonly tokenFile: TokenFile | undefined;
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly nodeName: string;
  /**
   * Whether this agent is a server. Servers resolve tokens from their own state on every request
   * instead of using the cache.
   */
  readonly isServer: boolean;
  /** Reports whether all servers are known to be silent, or to have no leader. */
  readonly isOutage: () => boolean;
}

/**
 * Resolves ACL tokens for this agent. Caches the servers' responses and applies the down policy
 * when no server is reachable.
 */
export class AgentAclResolver implements AgentAclService, HostAccessAuthorizer {
  readonly #options: AgentAclResolverOptions;
  readonly #cache = new LruCache<string, CachedToken>(MAX_CACHED_TOKENS);
  /** The calls that clients have stopped waiting for, by token. Bounded by `MAX_CACHED_TOKENS`. */
  readonly #abandoned = new Set<string>();
  /** Whether the last call to end has found no server that could answer it. */
  #hasFailed = false;
  readonly #authorizers: AuthorizerFactory;
  readonly #master: Authorizer;
  /**
   * The authorizer to use when the agent's own token cannot be resolved. It keeps local containers
   * accessible while the cluster is unreachable, unless the host policy is enabled.
   */
  readonly #ownTokenFallback: Authorizer;

  constructor(options: AgentAclResolverOptions) {
    this.#options = options;
    this.#authorizers = new AuthorizerFactory({
      defaultPolicy: options.config.defaultPolicy,
      needsHost: options.config.enableHostPolicy,
    });
    // As in Consul, `acl.tokens.agent_master` grants write access to this agent and read access to
    // all nodes.
    this.#master = createAuthorizer(
      [
        {
          named: [
            { resource: "agent", name: options.nodeName, isPrefix: false, access: "write" },
            { resource: "node", name: "", isPrefix: true, access: "read" },
          ],
          global: {},
        },
      ],
      "deny",
      { needsHost: options.config.enableHostPolicy },
    );
    this.#ownTokenFallback = createAuthorizer([], "deny", {
      needsHost: options.config.enableHostPolicy,
    });
  }

  async authorizer(requestToken: string): Promise<Authorizer> {
    const { tokens, config, clock, isServer } = this.#options;
    const token = requestToken || tokens.forRequests;
    if (tokens.isMaster(token)) return this.#master;
    const cached = this.#cache.get(token);
    if (
      cached !== undefined &&
      !isServer &&
      clock.now() - cached.at < config.tokenTtlMs &&
      !this.#isExpired(cached)
    )
      return cached.authorizer;
    try {
      return await this.#resolveUnlessOutage(token, cached);
    } catch (error) {
      // The down policy must not admit a token that a server has looked for and not found.
      if (isUnknownTokenError(error)) throw error;
      const isCallersToken = !["", ANONYMOUS_SECRET].includes(token) && !tokens.isOwn(token);
      const usesCache = config.downPolicy !== "allow" && config.downPolicy !== "deny";
      if (isCallersToken && usesCache && cached === undefined)
        return this.#resolveWithoutLeader(token, error);
      return this.#applyDownPolicy(cached, tokens.isOwn(token) ? this.#ownTokenFallback : DENY_ALL);
    }
  }

  async checkHost(requestToken: string, access: "read" | "write"): Promise<void> {
    const authz =
      requestToken === "" ? await this.#resolveOwnToken() : await this.authorizer(requestToken);
    withDenialDetail(authz, () => {
      if (!authz.allowsGlobal("host", access))
        throw new KvorumError("permission-denied", "Permission denied");
    });
  }

  async checkSwarm(
    requestToken: string,
    action: "events" | "membership" | "change",
  ): Promise<void> {
    const authz =
      requestToken === "" ? await this.#resolveOwnToken() : await this.authorizer(requestToken);
    // A request without a token uses the agent's own token, which has only a node identity on a
    // worker. Accept `host` write access for such requests, so that any user who controls the
    // worker's Docker Engine can run `docker swarm leave`.
    const managesNode =
      (requestToken === "" && authz.allowsGlobal("host", "write")) ||
      authz.allows("agent", this.#options.nodeName, "write");
    withDenialDetail(authz, () => {
      const isAllowed =
        action === "events"
          ? authz.allowsGlobal("operator", "read")
          : (action === "membership" && managesNode) || authz.allowsGlobal("operator", "write");
      if (!isAllowed) throw new KvorumError("permission-denied", "Permission denied");
    });
  }

  async identify(requestToken: string): Promise<Pick<Authorizer, "accessorId" | "tokenName">> {
    try {
      const { accessorId, tokenName } =
        requestToken === "" ? await this.#resolveOwnToken() : await this.authorizer(requestToken);
      return { accessorId, tokenName };
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return { accessorId: "", tokenName: "" };
    }
  }

  /**
   * Resolves the agent's own token. Uses a fallback if no server responds in time or the cluster no
   * longer knows the token, so that local containers stay accessible.
   */
  async #resolveOwnToken(): Promise<Authorizer> {
    const { tokens, clock } = this.#options;
    const token = tokens.forRequests || tokens.forAgent;
    const cached = this.#cache.get(token);
    try {
      const resolving = this.authorizer(token);
      const resolved = await waitAtMost(clock, AGENT_TOKEN_RESOLVE_TIMEOUT_MS, resolving);
      return resolved ?? this.#applyDownPolicy(cached, this.#ownTokenFallback);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return this.#ownTokenFallback;
    }
  }

  async setToken(name: string, token: string): Promise<{ readonly isPersisted: boolean }> {
    const { tokens, tokenFile } = this.#options;
    const field = getOwnEntry(TOKEN_NAMES, name);
    if (field === undefined)
      throw new KvorumError("not-found", `Token ${JSON.stringify(name)} is unknown`);
    tokens.set(field, token);
    await tokenFile?.save(tokens.listStored());
    return { isPersisted: tokenFile !== undefined };
  }

  /**
   * Asks the servers, but does not wait for those that are known to be down. An election also looks
   * like an outage, so a request that the down policy would refuse waits until one call has failed.
   */
  async #resolveUnlessOutage(token: string, cached: CachedToken | undefined): Promise<Authorizer> {
    const { clock, isOutage, isServer, config } = this.#options;
    if (isServer) return this.#resolveAndRecord(token);
    const isCovered = cached !== undefined && config.downPolicy !== "deny";
    const mayGiveUp = (): boolean => isOutage() && (isCovered || this.#hasFailed);
    const isAsked = this.#abandoned.has(token) || this.#abandoned.size >= MAX_CACHED_TOKENS;
    if (isAsked && mayGiveUp()) throw new NoLeaderError();
    const resolving = this.#resolveAndRecord(token);
    while (!mayGiveUp()) {
      const authorizer = await waitAtMost(clock, OUTAGE_POLL_MS, resolving);
      if (authorizer !== undefined) return authorizer;
    }
    // The call goes on, so that the end of the outage is noticed and the cache is renewed.
    this.#abandoned.add(token);
    runInBackground(
      resolving.finally(() => this.#abandoned.delete(token)),
      crashOnBug,
    );
    throw new NoLeaderError();
  }

  /**
   * Asks any server about a token that is not cached, as after a restart in an outage. That server's
   * copy stands in for the cache. A late answer still serves the caller's next request.
   */
  async #resolveWithoutLeader(token: string, cause: unknown): Promise<Authorizer> {
    const { clock, isServer } = this.#options;
    const resolving = isServer ? undefined : this.#resolveToken(token, "stale").catch(crashOnBug);
    const authorizer = await waitAtMost(clock, OUTAGE_POLL_MS, resolving);
    if (authorizer) return authorizer;
    const message = `Cannot check the ACL token: ${getErrorMessage(cause)}`;
    throw new KvorumError("unavailable", message, { detail: UNCHECKED_TOKEN_DETAIL });
  }

  async #resolveAndRecord(token: string): Promise<Authorizer> {
    try {
      const authorizer = await this.#resolveToken(
        token,
        this.#options.isServer ? "stale" : "default",
      );
      this.#hasFailed = false;
      return authorizer;
    } catch (error) {
      this.#hasFailed = !isUnknownTokenError(error);
      if (!this.#hasFailed) this.#cache.delete(token);
      throw error;
    }
  }

  async #resolveToken(token: string, consistency: "default" | "stale"): Promise<Authorizer> {
    const { backend, datacenter, clock } = this.#options;
    const options = { ...DEFAULT_READ_OPTIONS, token, consistency } as const;
    const { value } = await backend.call("Acl.Resolve", { datacenter, options });
    if (this.#authorizers.needsPrecompiling(value.rules))
      await new TimeSlicer(clock).drive(this.#authorizers.precompile(value.rules));
    const authz = this.#authorizers.create(value);
    this.#cache.set(token, { at: clock.now(), expiresAt: value.expiresAt, authorizer: authz });
    return authz;
  }

  #applyDownPolicy(cached: CachedToken | undefined, unknown: Authorizer): Authorizer {
    const { downPolicy } = this.#options.config;
    if (downPolicy === "allow") return ALLOW_ALL;
    if (cached === undefined) return unknown;
    return downPolicy === "deny" || this.#isExpired(cached) ? DENY_ALL : cached.authorizer;
  }

  #isExpired({ expiresAt }: CachedToken): boolean {
    return expiresAt !== undefined && expiresAt <= this.#options.clock.wall();
  }
}

function isUnknownTokenError(error: unknown): boolean {
  return (
    error instanceof KvorumError &&
    (error.code === "permission-denied" || error.detail === UNCHECKED_TOKEN_DETAIL)
  );
}

/** The token names of Consul's `agent/token` API, including those from before 1.4. */
const TOKEN_NAMES: Readonly<Record<string, keyof AgentTokens>> = {
  default: "default",
  acl_token: "default",
  agent: "agent",
  acl_agent_token: "agent",
  agent_master: "agentMaster",
  agent_recovery: "agentMaster",
  dns: "dns",
  external_checks: "externalChecks",
  config_file_service_registration: "configFileRegistration",
  acl_agent_master_token: "agentMaster",
  replication: "replication",
  acl_replication_token: "replication",
};
