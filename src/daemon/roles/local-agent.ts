import { LocalAgent, type ServiceAndCheckDefinitions } from "../../agent/discovery/index.ts";
import { type MemberEvent, NEW_LEADER_EVENT, parseServerTags } from "../../cluster/gossip/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RpcBackend } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { withDefaultToken } from "./access/default-token.ts";
import { getSyncAddressee } from "./announcements.ts";
import { loadCheckTlsIdentity } from "./https.ts";
import { CatalogRemovalNotifier } from "./membership/removal-notifier.ts";
import type { NodeOptions, RunningClient, RunningServer } from "./options.ts";

/**
 * Starts the local service and check manager, on both servers and clients. `backend` must use the
 * agent's own token.
 */
export async function startLocalAgent(
  agent: RunningServer | RunningClient,
  { backend, listening }: { readonly backend: RpcBackend; readonly listening: Promise<void> },
  { config, platform, dockerHost }: NodeOptions,
  scope: Scope,
): Promise<LocalAgent> {
  const { pools } = agent;
  const local = scope.use(
    await LocalAgent.start({
      node: {
        id: agent.id,
        node: config.nodeName,
        address: config.advertiseAddr,
        datacenter: config.datacenter,
        taggedAddresses: config.taggedAddresses,
        meta: getCatalogNodeMeta(config),
      },
      settings: config.agent,
      definitions: getServiceAndCheckDefinitions(config),
      identity: await loadCheckTlsIdentity(config, platform.files),
      directory: config.dataDir,
      isTakeover: config.migration.consulDataDir !== "",
      listening,
      backend,
      nodeToken: () => agent.tokens.forAgent,
      serviceToken: () => agent.tokens.forRequests,
      configFileToken: () => agent.tokens.all.configFileRegistration,
      platform,
      logger: platform.log.logger,
      dockerHost,
      members: () => pools?.lan.members().length ?? 1,
    }),
  );
  subscribeToServerAvailable(agent, scope, (isUpdate) =>
    isUpdate ? local.serverChanged() : local.serverUp(),
  );
  scope.use(agent.tokens.onChange(() => local.serverUp()));
  if (pools !== undefined)
    scope.use(
      pools.lan.onEvent((event) => {
        CatalogRemovalNotifier.receive(event, config.nodeName, local);
        const addressee = getSyncAddressee(event);
        if (addressee === "") local.serverUp();
        else if (addressee === config.nodeName) local.syncNow();
      }),
    );
  if (config.agent.externalChecks) {
    const { ExternalChecker } = await import("../../agent/external-checks/index.ts");
    const { nodeName, agent: settings } = config;
    const { clock } = platform;
    const logger = platform.log.logger.named("external_checks");
    scope.use(
      new ExternalChecker({
        jobs: platform.jobs,
        nodeName,
        settings,
        local,
        lan: pools?.lan,
        backend: withDefaultToken(backend, () => agent.tokens.all.externalChecks),
        hasAcls: config.access.enabled,
        clock,
        logger,
      }),
    );
  }
  return local;
}

/**
 * Calls `listener` whenever a server joins or a leader is elected, until the scope closes. With
 * `isUpdate`, a server has only changed its tags.
 */
export function subscribeToServerAvailable(
  agent: RunningServer | RunningClient,
  scope: Scope,
  listener: (isUpdate?: boolean) => void,
): void {
  if ("raft" in agent)
    scope.use(agent.raft.onLeadership(({ leader }) => leader !== undefined && listener()));
  const lan = agent.pools?.lan;
  if (lan === undefined) return;
  scope.use(
    lan.onMember((event) => {
      if (isServerUpEvent(event, agent.datacenter)) listener(event.change === "update");
    }),
  );
  scope.use(
    lan.onEvent(({ name }) => {
      if (name === NEW_LEADER_EVENT) listener();
    }),
  );
  // Gossip can drop the new-leader event during a join, so call the listener after each join too.
  scope.use(lan.onJoined(() => listener()));
}

function isServerUpEvent({ change, member }: MemberEvent, datacenter: string): boolean {
  return (
    (change === "join" || change === "update") && parseServerTags(member)?.datacenter === datacenter
  );
}

/** Returns the node metadata in the form stored in the catalog. */
export function getCatalogNodeMeta({ nodeMeta }: RuntimeConfig): Readonly<Record<string, string>> {
  return { ...nodeMeta, "consul-network-segment": "" };
}

/** Returns the configured service and check definitions. */
export function getServiceAndCheckDefinitions({
  services,
  checks,
}: RuntimeConfig): ServiceAndCheckDefinitions {
  return { services: services as readonly JsonValue[], checks: checks as readonly JsonValue[] };
}
