import { type Definitions, LocalAgent } from "../../agent/discovery/index.ts";
import { type MemberEvent, NEW_LEADER_EVENT, parseServerTags } from "../../cluster/gossip/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { Backend } from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { checkIdentity } from "./https.ts";
import type { NodeOptions, RunningClient, RunningNode } from "./options.ts";
import { Removals } from "./removals.ts";

/** Starts what this agent does about its own services and checks; `backend` is its own way to the servers. On a server and on a client it is the same. */
export async function startLocalAgent(
  agent: RunningNode | RunningClient,
  backend: Backend,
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
        meta: nodeMetaOf(config),
      },
      settings: config.agent,
      definitions: definitionsOf(config),
      identity: await checkIdentity(config, platform.files),
      folder: config.dataDir,
      backend,
      serviceToken: () => agent.tokens.forRequests,
      platform,
      logger: platform.log.logger,
      dockerHost,
      members: () => pools?.lan.members().length ?? 1,
    }),
  );
  if ("raft" in agent) scope.use(agent.raft.onLeadership(({ leader }) => leader !== undefined && local.serverUp()));
  if (pools !== undefined) {
    scope.use(
      pools.lan.onMember((event) => {
        if (bringsServer(event, config.datacenter)) local.serverUp();
      }),
    );
    scope.use(
      pools.lan.onEvent((event) => {
        if (event.name === NEW_LEADER_EVENT) local.serverUp();
        Removals.receive(event, config.nodeName, local);
      }),
    );
  }
  return local;
}

function bringsServer({ change, member }: MemberEvent, datacenter: string): boolean {
  return (change === "join" || change === "update") && parseServerTags(member)?.datacenter === datacenter;
}

/** The metadata of a node as the catalog has it. */
export function nodeMetaOf({ nodeMeta }: RuntimeConfig): Readonly<Record<string, string>> {
  return { ...nodeMeta, "consul-network-segment": "" };
}

/** What the configuration says of services and checks. */
export function definitionsOf({ services, checks }: RuntimeConfig): Definitions {
  return { services: services as readonly JsonValue[], checks: checks as readonly JsonValue[] };
}
