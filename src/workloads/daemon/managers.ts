// Keeps a node able to find its managers, however long it was away. It stores their current
// addresses for its next start, and fetches the gossip keys if it has missed their rotation.

import type { SwarmMembership } from "../../daemon/lifecycle/membership.ts";
import type {
  GossipPools,
  PoolMember,
  RunningClient,
  RunningServer,
} from "../../daemon/roles/index.ts";
import {
  formatAddress,
  type Logger,
  type Platform,
  parseAddress,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";

/** Time for an ordinary join, after which a node without managers asks for the gossip keys. */
const FIRST_KEY_REQUEST_DELAY_MS = 1_000;
/** Every node repeats that request while most managers are down, so it must stay rare. */
const MAX_KEY_REQUEST_DELAY_MS = 30_000;

type Pool = GossipPools["lan"];

export interface ManagerTrackingOptions {
  readonly agent: RunningServer | RunningClient;
  readonly platform: Pick<Platform, "clock">;
  readonly logger: Logger;
  readonly membership: () => SwarmMembership | undefined;
  readonly store: (changed: Partial<SwarmMembership>) => Promise<void>;
}

/** Follows the managers until the scope closes. Needs no timer while most of them are alive. */
export function followManagers(scope: Scope, options: ManagerTrackingOptions): void {
  const lan = options.agent.pools?.lan;
  if (lan === undefined) return;
  let isFetching = false;
  const update = (): void => {
    if (scope.closed || lan.stopped) return;
    const changed = findChangedAddresses(options, lan);
    if (changed !== undefined) scope.spawn("manager addresses", () => options.store(changed));
    if (isFetching || !isCutOff(options, lan)) return;
    isFetching = true;
    scope.spawn("gossip keys", (signal) =>
      fetchKeysWhileCutOff(options, lan, signal).finally(() => (isFetching = false)),
    );
  };
  scope.use(
    lan.onMember(({ member }) => {
      if (isManager(member)) update();
    }),
  );
  update();
}

/** Returns the addresses of the other managers, if gossip knows them and they are not stored. */
function findChangedAddresses(
  { agent, membership }: ManagerTrackingOptions,
  lan: Pool,
): Partial<SwarmMembership> | undefined {
  const managers = listManagers(lan);
  if (!isListComplete(agent, managers)) return undefined;
  const others = managers.filter(({ name, status }) => name !== lan.name && status !== "left");
  const current = {
    servers: others.map(({ ip, port }) => formatAddress(ip, port)),
    serverRpcAddresses: others.map(({ ip, tags }) => formatAddress(ip, Number(tags.get("port")))),
  };
  const { servers, serverRpcAddresses } = membership() ?? current;
  return deepEqual(current, { servers, serverRpcAddresses }) ? undefined : current;
}

/** Reports whether the node has joined its pool, so that an unlisted manager is really gone. */
function isListComplete(
  agent: RunningServer | RunningClient,
  managers: readonly PoolMember[],
): boolean {
  if (!("raft" in agent)) return managers.some(isAlive);
  const listed = new Set(managers.map(({ tags }) => tags.get("id")));
  const { servers } = agent.raft.status().configuration;
  return servers.some(({ id }) => id === agent.id) && servers.every(({ id }) => listed.has(id));
}

/** Reports whether the node gossips with no more than half of the managers that it has stored. */
function isCutOff({ agent, membership }: ManagerTrackingOptions, lan: Pool): boolean {
  const { servers = [], identity } = membership() ?? {};
  if (servers.length === 0 || identity === undefined || !lan.encrypted) return false;
  const total = servers.length + ("raft" in agent ? 1 : 0);
  return listManagers(lan).filter(isAlive).length * 2 <= total;
}

async function fetchKeysWhileCutOff(
  options: ManagerTrackingOptions,
  lan: Pool,
  signal: AbortSignal,
): Promise<void> {
  for (let round = 0; ; round++) {
    const delayMs = getBackoffMs(round, FIRST_KEY_REQUEST_DELAY_MS, MAX_KEY_REQUEST_DELAY_MS);
    await sleepUnlessAborted(options.platform.clock, delayMs, signal);
    for (const address of listRpcAddresses(options)) {
      if (signal.aborted || lan.stopped || !isCutOff(options, lan)) return;
      if (await adoptKeys(options, lan, address)) break;
    }
    if (signal.aborted || !isCutOff(options, lan)) return;
  }
}

/** Takes over the keys of one manager, and rejoins with them. Returns false if it gives none. */
async function adoptKeys(
  { agent, membership, logger }: ManagerTrackingOptions,
  lan: Pool,
  address: string,
): Promise<boolean> {
  const { nodeId = "", servers = [] } = membership() ?? {};
  try {
    const options = { datacenter: "", token: agent.tokens.forAgent };
    const keys = await agent.fetchGossipKeys(address, { nodeId, options });
    if (lan.stopped || deepEqual(keys.lan, lan.ownKeys)) return true;
    await lan.replaceOwnKeys(keys.lan);
    await agent.pools?.wan?.replaceOwnKeys(keys.wan);
    logger.info("Received the current gossip keys", { manager: address });
    await lan.join(servers);
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.debug("Failed to fetch the gossip keys", { manager: address, error });
    return false;
  }
}

function listRpcAddresses({ agent, membership }: ManagerTrackingOptions): readonly string[] {
  const { servers = [], serverRpcAddresses } = membership() ?? {};
  const { port } = parseAddress(agent.config.rpcAdvertise);
  return serverRpcAddresses ?? servers.map((each) => formatAddress(parseAddress(each).host, port));
}

function listManagers(lan: Pool): readonly PoolMember[] {
  return lan.members().filter(isManager);
}

function isManager({ tags }: PoolMember): boolean {
  return tags.get("role") === "consul";
}

function isAlive({ status }: PoolMember): boolean {
  return status === "alive";
}
