import {
  AnswerStore,
  type CachedReads,
  type CatalogFloor,
  followLists,
  reportOwnChanges,
  serveKeptAnswers,
} from "../../agent/answers/index.ts";
import type { LocalAgent } from "../../agent/discovery/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  type Answers,
  interceptCalls,
  type ReadOptions,
  type RpcBackend,
} from "../../model/index.ts";
import { ReadFloor, repeatWrites } from "../../server/index.ts";
import type { Relay } from "../migration/index.ts";
import { withDefaultToken } from "./access/default-token.ts";
import { AgentTokenStore } from "./access/tokens.ts";
import { withApiMetrics } from "./api-metrics.ts";
import { CatalogRemovalNotifier } from "./membership/removal-notifier.ts";
import type { GossipPools, NodeOptions } from "./options.ts";
import { openRelay } from "./relay.ts";
import type { ReloadableSettings } from "./reloadable-settings.ts";
import { RemoteBackend } from "./remote-backend.ts";

/** The backends through which the parts of an agent call the store. */
export interface AgentBackends {
  readonly tokens: AgentTokenStore;
  /** Set while the agent migrates from Consul. */
  readonly relay: Relay | undefined;
  /** For callers that supply their own token. */
  readonly common: RpcBackend;
  /** For the agent's own operations. */
  readonly own: RpcBackend;
  readonly answers: Answers;
  readonly cache: CachedReads;
  /** Reports whether all of a client's servers are known to be silent, or to have no leader. */
  readonly isOutage: () => boolean;
  createHttp(local: LocalAgent): RpcBackend;
}

interface AgentBackendsDeps {
  /** A client's connection to the servers, or a server's own backend. */
  readonly store: RpcBackend;
  readonly live: ReloadableSettings;
  readonly pools: GossipPools | undefined;
  readonly scope: Scope;
}

/**
 * Applies an agent's wrappers to the store. A call passes them from the last to the first, and then
 * those of `createServerBackends`.
 */
export async function openAgentBackends(
  options: NodeOptions,
  { store, live, pools, scope }: AgentBackendsDeps,
): Promise<AgentBackends> {
  const { config, platform } = options;
  const tokens = new AgentTokenStore(config.access.tokens, options.issuedToken);
  // Repeats are innermost, so that other wrappers see a write once. A server's backend has its own.
  const repeating = store instanceof RemoteBackend ? repeatWrites(store, platform) : store;
  // The relay can send a call to Consul instead, where a write must not be repeated.
  const relay = await openRelay(options, scope, pools, repeating);
  // During a migration, the calls go to Consul.
  const isOutage = (): boolean => !relay && store instanceof RemoteBackend && store.isOutage;
  const answers = scope.use(createAnswerStore(options, relay ? undefined : store, isOutage));
  const isOwn = (datacenter: string): boolean =>
    datacenter === "" || datacenter === config.datacenter;
  const isLocal = ({ datacenter }: ReadOptions): boolean => config.server && isOwn(datacenter);
  const following = relay?.backend ?? followLists(repeating, answers, isLocal);
  // All callers share one rate limit, so it lies inside the wrappers that differ between them.
  const common = live.withRateLimit(reportOwnChanges(following, answers));
  const acl = {
    getDefaultToken: () => tokens.forRequests,
    tokenTtlMs: config.access.tokenTtlMs,
    isWatched: (datacenter: string) => !relay && isOwn(datacenter),
  };
  const cache = answers.openCachedReads({
    backend: common,
    random: platform.random,
    getOutageMs: () => (!relay && store instanceof RemoteBackend ? store.outageMs : 0),
    acl: config.access.enabled ? acl : undefined,
  });
  // Each kind of caller has its own default token.
  const withToken = (backend: RpcBackend, getToken: () => string): RpcBackend =>
    config.access.enabled ? withDefaultToken(backend, getToken) : backend;
  return {
    tokens,
    relay,
    common,
    own: withToken(common, () => tokens.forAgent),
    answers,
    cache: scope.use(cache),
    isOutage,
    createHttp(local) {
      // A server's own state is as quick as a kept answer.
      const keeping = config.server || relay ? common : serveKeptAnswers(common, answers);
      const authenticated = withToken(keeping, () => tokens.forRequests);
      // The event that announces a removal from the catalog needs the default token too.
      const owner = { nodeName: config.nodeName, local };
      const notifier = new CatalogRemovalNotifier(authenticated, owner, platform.log.logger);
      // The metrics are outermost, so that they count the calls that another wrapper refuses.
      return withApiMetrics(interceptCalls(authenticated, notifier.call), platform.metrics);
    },
  };
}

/** Creates the store of answers. Without `backend`, no server tracks them. */
function createAnswerStore(
  { config, platform, readFloors }: NodeOptions,
  backend: RpcBackend | undefined,
  isOutage: () => boolean,
): AnswerStore {
  const floors = new ReadFloor(config.datacenter, readFloors);
  const floor: CatalogFloor = {
    get() {
      const position = floors.getPosition("catalog");
      // A server's reads of its own state do not move its floor to a new epoch.
      return config.server ? { index: position.index } : position;
    },
    raise: (fetchPosition) => floors.raise("catalog", fetchPosition),
  };
  const servers = backend && { backend, floor };
  const { enabled: hasAcls, tokenTtlMs } = config.access;
  const permissions =
    backend && hasAcls ? { backend, datacenter: config.datacenter, tokenTtlMs } : undefined;
  return new AnswerStore({
    clock: platform.clock,
    isServer: config.server,
    defaultWaitMs: config.defaultQueryTimeMs,
    isOutage,
    servers,
    permissions,
  });
}
