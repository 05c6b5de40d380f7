import { isEpochReplacedBy, type RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { formatDurationMs } from "../../lib/util/duration.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import { asNodeId } from "../../lib/util/ids.ts";
import type {
  EntryTrace,
  MethodRequest,
  RaftConfigurationInfo,
  RaftServerState,
  ServerStats,
  WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { acceptServerLoss } from "../leader/server-losses.ts";
import { MAX_TRACE_WAIT_MS } from "../limits.ts";
import { getServerStats } from "./status.ts";

/** Returns the Raft configuration. */
export function getRaftConfiguration(context: ServerContext): RaftConfigurationInfo {
  const { configuration, configurationIndex } = context.raft.status();
  const leader = context.leadership.view.leader?.id;
  const liveNames = getLiveServerNames(context);
  const servers = configuration.servers.map((server) => ({
    id: server.id,
    node: liveNames.get(server.id) ?? server.name,
    address: server.address,
    leader: server.id === leader,
    protocolVersion: "3",
    voter: server.suffrage === "voter",
  }));
  return { servers, index: configurationIndex };
}

/** Returns the current names of live servers, by ID. Raft keeps the name that each joined with. */
function getLiveServerNames({ members }: ServerContext): ReadonlyMap<string, string> {
  const live = members.servers().filter(({ status }) => status === "alive");
  return new Map(live.map(({ id, name }) => [id, name]));
}

/**
 * Removes a server from the Raft configuration, or confirms autopilot's removal of a failed one.
 * Error messages match Consul's.
 */
export async function removePeer(
  context: ServerContext,
  request: MethodRequest<"Operator.RaftRemovePeer">,
): Promise<void> {
  const { id, address, byAddress = address !== "" } = request;
  const { configuration, configurationIndex } = context.raft.status();
  const matches = configuration.servers.filter((known) =>
    byAddress ? known.address === address : known.id === id,
  );
  // A dead server can share its address with its replacement, which must stay.
  const liveNames = getLiveServerNames(context);
  const server = matches.find((known) => !liveNames.has(known.id)) ?? matches[0];
  if (server === undefined && !byAddress && (await acceptServerLoss(context, id))) return;
  if (server === undefined) {
    // A caller that repeats a removal takes this error for success, so the removal must be committed.
    await context.raft.waitApplied(configurationIndex, context.settings.rpcHoldTimeoutMs);
    if (!context.raft.holdsLease()) await context.raft.readBarrier();
    throw unknownServerError(byAddress ? `address "${address}"` : `id "${id}"`);
  }
  context.logger.warn("Removing server as requested by an operator", {
    server: server.name,
    id: server.id,
    address: server.address,
  });
  await context.raft.changeMembership({ kind: "remove", id: server.id });
}

/**
 * Adds the server at `address` as a learner, which autopilot promotes later. If the server is
 * already a member, updates its address. Rejects a server that has another cluster's log, because
 * joining would overwrite that log.
 */
export async function addPeer(
  context: ServerContext,
  { address }: MethodRequest<"Operator.RaftAddPeer">,
): Promise<{ readonly id: string }> {
  const stats = await fetchServerStats(context, address);
  const known = context.raft
    .status()
    .configuration.servers.find((server) => server.id === stats.id);
  if (known === undefined) checkServerCanJoin(context, stats, address);
  await context.raft.changeMembership({
    kind: "add-learner",
    id: asNodeId(stats.id),
    address: stats.address,
    name: stats.name,
  });
  context.logger.info(
    known === undefined ? "Server added as a learner" : "Server address updated",
    {
      server: stats.name,
      id: stats.id,
      address: stats.address,
    },
  );
  return { id: stats.id };
}

export async function transferLeader(
  context: ServerContext,
  { id }: MethodRequest<"Operator.RaftTransferLeader">,
): Promise<void> {
  if (id === "") return context.raft.transferLeadership();
  const server: RaftConfigurationServer | undefined = context.raft
    .status()
    .configuration.servers.find((known) => known.id === id);
  if (server === undefined) throw unknownServerError(`id "${id}"`);
  await context.raft.transferLeadership(server.id);
}

function unknownServerError(named: string): KvorumError {
  return new KvorumError("unknown-server", `${named} was not found in the Raft configuration`);
}

export async function setAutopilotConfig(
  context: ServerContext,
  origin: WriteOrigin,
  { config, cas }: MethodRequest<"Operator.AutopilotSetConfig">,
): Promise<boolean> {
  return unwrapWriteOutcome(await propose(context, "autopilot.set", { config, cas }, origin));
}

async function fetchServerStats(context: ServerContext, address: string): Promise<ServerStats> {
  if (address === context.rpc.address) return getServerStats(context);
  try {
    return await context.rpc.call({ address }, "Status.Server", {});
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw wrapError("internal", `Cannot add server at "${address}"`, error);
  }
}

function describeLastContact({ raft }: ServerContext, id: string): string {
  const ms = raft.status().peers.find((peer) => peer.id === id)?.lastContactMs;
  return ms === undefined
    ? "before this server became leader"
    : `${formatDurationMs(Math.round(ms / 1_000) * 1_000)} ago`;
}

/**
 * Throws an error with code `conflict` if the server may not be added. A server with a log is
 * accepted only if that has the same epoch, and is told otherwise. Logs that began before epochs
 * must have a server in common instead.
 */
export function checkServerCanJoin(
  context: ServerContext,
  stats: ServerStats,
  address: string,
): void {
  context.logVersions.checkCanJoin(stats);
  const { servers, epoch } = context.raft.status().configuration;
  const isMember = (id: string): boolean => servers.some((known) => known.id === id);
  const hasLog = !stats.empty && stats.lastIndex > 0;
  const sharesHistory = (): boolean =>
    stats.epoch === epoch && (epoch !== undefined || stats.servers.some(isMember));
  if (stats.condition?.kind === "replaced" || (hasLog && !sharesHistory())) {
    if (hasLog && isEpochReplacedBy(stats.epoch ?? "", epoch ?? ""))
      context.raft.refusePeer(asNodeId(stats.id), address);
    throw new KvorumError(
      "conflict",
      `Cannot add server at "${address}": it has a log of its own; run \`kvorum recover\` to compare the two`,
    );
  }
  const sameName = servers.find((server) => server.name.toLowerCase() === stats.name.toLowerCase());
  if (sameName !== undefined) {
    const holder = `server "${sameName.id}" at ${sameName.address}, last heard ${describeLastContact(context, sameName.id)}`;
    const command = `kvorum operator raft remove-peer -id=${sameName.id}`;
    throw new KvorumError(
      "conflict",
      `Cannot add server at "${address}": its name "${stats.name}" is held by ${holder}; if that server is permanently lost, run: ${command}`,
    );
  }
}

/** Fetches the Raft status of every server in the cluster. */
export async function fetchRaftServerStates(
  context: ServerContext,
): Promise<readonly RaftServerState[]> {
  const { raft, settings } = context;
  const { servers } = raft.status().configuration;
  return Promise.all(
    servers.map(async ({ id, name, address, suffrage }) => {
      const stats =
        id === settings.id
          ? getServerStats(context)
          : await tryFetchStats(context, { id, address });
      return { id, name, address, voter: suffrage === "voter", stats };
    }),
  );
}

async function tryFetchStats(
  { rpc }: ServerContext,
  server: Parameters<ServerContext["rpc"]["call"]>[0],
): Promise<ServerStats | undefined> {
  try {
    return await rpc.call(server, "Status.Server", {});
  } catch (error) {
    crashOnBug(error);
    return undefined; // The caller reports the server as unreachable.
  }
}

/**
 * Traces the next log entry. Followers forward the request, because only the leader observes the
 * whole replication.
 */
export async function traceEntry(
  context: ServerContext,
  request: MethodRequest<"Operator.RaftTrace">,
): Promise<EntryTrace | undefined> {
  const { leadership, rpc, raft, settings, platform } = context;
  const waitMs = Math.min(request.waitMs, MAX_TRACE_WAIT_MS);
  const { leader } = leadership.view;
  if (!leadership.isLeader)
    return leader === undefined || leader.id === settings.id
      ? undefined
      : rpc.call(leader, "Operator.RaftTrace", { ...request, waitMs });
  return new Promise((resolve) => {
    const timer = platform.clock.after(waitMs, () => {
      tracing[Symbol.dispose]();
      resolve(undefined);
    });
    const tracing = raft.traceNext((trace) => {
      timer[Symbol.dispose]();
      resolve({ leader: settings.nodeName, ...trace });
    });
  });
}
