import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodName, MethodsBy, RequestOf, ResponseOf } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { readJournal } from "../journal.ts";
import type { AclReplicator } from "../leader/acl-replication.ts";
import type { Autopilot } from "../leader/autopilot.ts";
import type { CoordinateBatch } from "../leader/coordinate-batch.ts";
import type { Duties } from "../leader/duties.ts";
import type { SessionTimers } from "../leader/session-ttl.ts";
import type { OrchestratorPort } from "../orchestrator-port.ts";
import { upgradeRequiredError } from "../state/index.ts";
import { bootstrap } from "./acl/bootstrap.ts";
import { introduce } from "./acl/introduce.ts";
import { login, logout } from "./acl/login.ts";
import { deletesInPrimary, toOwn, writesToPrimary } from "./acl/primary.ts";
import { deleteAcl, writeAcl } from "./acl/table.ts";
import { deregister, register } from "./catalog.ts";
import { updateCoordinate } from "./coordinate.ts";
import { applyKv, applyTxn } from "./kv.ts";
import { validAdmission, validReport } from "./node-input.ts";
import { renewNodeToken, withAccess } from "./node-tokens.ts";
import { addPeer, raftConfiguration, removePeer, setAutopilot, transferLeader } from "./operator.ts";
import { fireEvent } from "./pools.ts";
import { createQuery, deleteQuery, updateQuery } from "./query.ts";
import { raftServers, traceEntry } from "./raft.ts";
import { createSession, destroySession, renewSession } from "./session.ts";
import { serverStats, statusLeader, statusPeers } from "./status.ts";

/** What the server that is asked answers by itself; `Query.Execute`, which is made of reads, has a place of its own. */
export type LocalMethodName = Exclude<MethodsBy<"asked">, "Query.Execute">;
export type LeaderMethodName = MethodsBy<"leader">;

export interface LeaderParts {
  readonly context: ServerContext;
  readonly duties: Duties;
  readonly timers: SessionTimers;
  readonly autopilot: Autopilot;
  readonly coordinates: CoordinateBatch;
  readonly replicator: AclReplicator;
  /** None where this server was started without one. */
  readonly orchestrator: OrchestratorPort | undefined;
}

export const LOCAL: { readonly [M in LocalMethodName]: (context: ServerContext, request: RequestOf<M>) => ResponseOf<M> | Promise<ResponseOf<M>> } = {
  "Catalog.Datacenters": ({ pools }) => pools.datacenters(),
  "Coordinate.Datacenters": ({ pools }) => pools.datacenterCoordinates(),
  "Event.Fire": fireEvent,
  "Journal.Read": readJournal,
  "Operator.RaftServers": raftServers,
  "Operator.RaftTrace": traceEntry,
  "Operator.Keyring": ({ pools }, request) => pools.keyring(request),
  "Status.Leader": statusLeader,
  "Status.Peers": statusPeers,
  "Status.Server": serverStats,
  "Status.Pledge": ({ promises }, request) => promises.ask(request),
};

export type LeaderEndpoint<M extends LeaderMethodName> = (parts: LeaderParts, request: RequestOf<M>) => ResponseOf<M> | Promise<ResponseOf<M>>;

export const ON_LEADER: { readonly [M in LeaderMethodName]: LeaderEndpoint<M> } = {
  "KV.Apply": ({ context }, request) => applyKv(context, request),
  "Txn.Apply": ({ context }, request) => applyTxn(context, request),
  "Session.Create": ({ context }, request) => createSession(context, request),
  "Session.Destroy": ({ context }, request) => destroySession(context, request),
  "Session.Renew": ({ context, timers }, request) => renewSession(context, timers, request),
  "Catalog.Register": ({ context }, request) => register(context, request),
  "Catalog.Deregister": ({ context }, request) => deregister(context, request),
  "Coordinate.Update": ({ coordinates }, request) => updateCoordinate(coordinates, request),
  "Query.Create": ({ context }, request) => createQuery(context, request),
  "Query.Update": ({ context }, request) => updateQuery(context, request),
  "Query.Delete": ({ context }, request) => deleteQuery(context, request),
  "Acl.Write": async ({ context, replicator }, request) =>
    writesToPrimary(context, request) ? (replicator.primary?.call("Acl.Write", toOwn(request)) ?? writeAcl(context, request)) : writeAcl(context, request),
  "Acl.Delete": async ({ context, replicator }, request) =>
    deletesInPrimary(context, request) ? (replicator.primary?.call("Acl.Delete", toOwn(request)) ?? deleteAcl(context, request)) : deleteAcl(context, request),
  "Acl.Replication": ({ replicator }) => replicator.status,
  "Acl.Bootstrap": async ({ context, replicator }, request) => replicator.primary?.call("Acl.Bootstrap", toOwn(request)) ?? bootstrap(context),
  "Acl.Introduce": ({ context }, request) => introduce(context, request),
  "Acl.Login": ({ context }, request) => login(context, request),
  "Acl.Logout": ({ context }, request) => logout(context, request),
  "Swarm.Request": (parts, { request, options }) => orchestratorOf(parts).request(request, () => parts.context.access.checkHost(options.token)),
  "Swarm.Report": (parts, { report }) => orchestratorOf(parts).report(validReport(report)),
  "Swarm.Admit": async (parts, { admission }) => {
    const admitted = await orchestratorOf(parts).admit(validAdmission(admission));
    return admission.secret === "" ? admitted : withAccess(parts.context, admitted);
  },
  "Swarm.RenewToken": ({ context }, request) => renewNodeToken(context, request),
  "Swarm.TellLogs": async (parts, { session, pieces }) => ({ isWanted: await orchestratorOf(parts).tellLogs(session, pieces) }),
  "Swarm.TakeLogs": (parts, request) => orchestratorOf(parts).takeLogs(request),
  "Swarm.Attach": async (parts, request) => ({ address: await orchestratorOf(parts).attach(request) }),
  "Swarm.NameAttached": (parts, request) => orchestratorOf(parts).nameAttached(request),
  "Swarm.Detach": (parts, request) => orchestratorOf(parts).detach(request),
  "Swarm.Traffic": (parts, request) => orchestratorOf(parts).traffic(request),
  "Swarm.Retire": (parts, request) => orchestratorOf(parts).retire(request),
  "Operator.RaftConfiguration": ({ context }) => raftConfiguration(context),
  "Operator.RaftRemovePeer": ({ context }, request) => removePeer(context, request),
  "Operator.RaftAddPeer": ({ context }, request) => addPeer(context, request),
  "Operator.RaftTransferLeader": ({ context }, request) => transferLeader(context, request),
  "Operator.AutopilotGetConfig": ({ autopilot }) => autopilot.config(),
  "Operator.AutopilotSetConfig": ({ context }, request) => setAutopilot(context, request),
  "Operator.AutopilotHealth": ({ autopilot }) => autopilot.health(),
};

export function isLocal(method: MethodName): method is LocalMethodName {
  return Object.hasOwn(LOCAL, method);
}

function orchestratorOf({ context, orchestrator }: LeaderParts): OrchestratorPort {
  if (orchestrator === undefined) throw new KvorumError("internal", "This server runs no orchestrator");
  const { common, negotiation } = context.logVersions;
  if (common < 1 && negotiation === undefined) throw upgradeRequiredError("the orchestrator");
  return orchestrator;
}
