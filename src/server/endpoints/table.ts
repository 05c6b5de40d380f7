import { KvorumError } from "../../lib/util/errors.ts";
import {
  DELIVERY_REQUEST_EVENT,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type MethodsWith,
  TASK_STREAM_REQUEST_EVENT,
} from "../../model/index.ts";
import { buildControlMethodTable, type ControlMethod } from "../../model/workload/index.ts";
import type { CancelCallbackRegistrar } from "../cancel.ts";
import type { ServerContext } from "../context.ts";
import { readJournal } from "../journal.ts";
import type { AclReplicator } from "../leader/acl-replication.ts";
import type { Autopilot } from "../leader/autopilot.ts";
import type { CoordinateUpdateBatcher } from "../leader/coordinate-batch.ts";
import type { SessionTimers } from "../leader/session-ttl.ts";
import type { LeaderTaskRunner } from "../leader/tasks.ts";
import type { OnDemandNotifier } from "../notifications.ts";
import type { OrchestratorService } from "../orchestrator-service.ts";
import { listLeaderProblems } from "../overview/leader-problems.ts";
import { readClusterOverview } from "../overview/overview.ts";
import { watchRetainedMemory } from "../reads/large-reads.ts";
import type { ReadStreamLimiter } from "../reads/read-streams.ts";
import { createUpgradeRequiredError } from "../state/index.ts";
import { readNodeUsageHistory, readServiceUsageHistory } from "../usage/history.ts";
import { listNodeUsage, listServiceUsage, listTaskUsage } from "../usage/latest.ts";
import { authorizeAutoConfig } from "./acl/auto-config.ts";
import { bootstrapAcl } from "./acl/bootstrap.ts";
import { createMissingBuiltInPolicies } from "./acl/built-in-policies.ts";
import { login, logout } from "./acl/login.ts";
import { shouldForwardAclDelete, shouldForwardAclWrite, withoutDatacenter } from "./acl/primary.ts";
import { deleteAcl, writeAcl } from "./acl/table.ts";
import { deregisterFromCatalog, registerInCatalog } from "./catalog.ts";
import { applyConfigEntry, deleteConfigEntry } from "./config-entries.ts";
import { updateCoordinate } from "./coordinate.ts";
import { authorizeKubeletRequest, locateKubelet } from "./kubelet.ts";
import { applyKv, applyTxn } from "./kv.ts";
import { validateAdmission, validateNodeReport } from "./node-input.ts";
import { attachNodeToken, renewNodeToken } from "./node-tokens.ts";
import {
  addPeer,
  getRaftConfiguration,
  removePeer,
  setAutopilotConfig,
  transferLeader,
} from "./operator.ts";
import { fireEvent } from "./pools.ts";
import { createQuery, deleteQuery, updateQuery } from "./query.ts";
import { fetchRaftServerStates, traceEntry } from "./raft.ts";
import { announceKubernetesServer, enableKubernetes } from "./resources.ts";
import { createSession, destroySession, renewSession } from "./session.ts";
import { getLeaderAddress, getServerStats, getVoterAddresses } from "./status.ts";
import { requestSamples, revealsJoinToken } from "./store-only.ts";
import {
  describeApplication,
  listApplications,
  listBackupStatuses,
  listVolumes,
  summarizeObjects,
} from "./volume-lists.ts";

/**
 * Methods that the receiving server handles without forwarding. `Query.Execute` is composed of
 * reads and is handled separately.
 */
export type LocalMethodName = Exclude<MethodsWith<{ by: "asked" }>, "Query.Execute">;
export type LeaderMethodName = MethodsWith<{ by: "leader" }>;

export interface LeaderDeps {
  readonly context: ServerContext;
  readonly leaderTasks: LeaderTaskRunner;
  readonly timers: SessionTimers;
  readonly autopilot: Autopilot;
  readonly coordinates: CoordinateUpdateBatcher;
  readonly replicator: AclReplicator;
  readonly notifier: OnDemandNotifier;
  readonly streams: ReadStreamLimiter;
  /** Undefined if the server was started without an orchestrator. */
  readonly orchestrator: OrchestratorService | undefined;
}

/**
 * The cast is needed because the compiler cannot infer that each handler returns the response type
 * of its own method.
 */
const CONTROL_HANDLERS = buildControlMethodTable(
  (method) => (deps: LeaderDeps, request: MethodRequest<ControlMethod>) =>
    requireOrchestrator(deps).control(method, request, () =>
      deps.context.access.checkHost(request.options.token),
    ),
) as {
  readonly [M in ControlMethod]: (
    deps: LeaderDeps,
    request: MethodRequest<M>,
  ) => Promise<MethodResponse<M>>;
};

export const LOCAL_HANDLERS: {
  readonly [M in LocalMethodName]: (
    context: ServerContext,
    request: MethodRequest<M>,
    orchestrator: OrchestratorService | undefined,
    onCancel: CancelCallbackRegistrar,
  ) => MethodResponse<M> | Promise<MethodResponse<M>>;
} = {
  "Catalog.Datacenters": ({ pools }) => pools.datacenters(),
  "Coordinate.Datacenters": ({ pools }) => pools.datacenterCoordinates(),
  "Event.Fire": fireEvent,
  "Internal.Overview": readClusterOverview,
  "Internal.LeaderProblems": (context, _request, orchestrator) =>
    listLeaderProblems(context, orchestrator),
  "Journal.Read": readJournal,
  "Operator.RaftServers": fetchRaftServerStates,
  "Operator.RaftTrace": traceEntry,
  "Operator.Keyring": ({ pools }, request) => pools.keyring(request),
  "Status.Leader": getLeaderAddress,
  "Status.Peers": getVoterAddresses,
  "Status.Server": getServerStats,
  "Status.Pledge": ({ promises }, request) => promises.requestPromise(request),
};

export type LeaderEndpoint<M extends LeaderMethodName> = (
  deps: LeaderDeps,
  request: MethodRequest<M>,
) => MethodResponse<M> | Promise<MethodResponse<M>>;

export const LEADER_HANDLERS: { readonly [M in LeaderMethodName]: LeaderEndpoint<M> } = {
  "KV.Apply": ({ context }, request) => applyKv(context, request),
  "Txn.Apply": ({ context, streams }, request) => applyTxn(context, streams, request),
  "Session.Create": ({ context }, request) => createSession(context, request),
  "Session.Destroy": ({ context }, request) => destroySession(context, request),
  "Session.Renew": ({ context, timers }, request) => renewSession(context, timers, request),
  "Catalog.Register": ({ context }, request) => registerInCatalog(context, request),
  "Catalog.Deregister": ({ context }, request) => deregisterFromCatalog(context, request),
  "Coordinate.Update": ({ coordinates }, request) => updateCoordinate(coordinates, request),
  "Query.Create": ({ context }, request) => createQuery(context, request),
  "Query.Update": ({ context }, request) => updateQuery(context, request),
  "Query.Delete": ({ context }, request) => deleteQuery(context, request),
  "ConfigEntry.Apply": ({ context }, request) => applyConfigEntry(context, request),
  "ConfigEntry.Delete": ({ context }, request) => deleteConfigEntry(context, request),
  "Status.LogVersion": async ({ context: { logVersions } }) => {
    await logVersions.negotiation;
    return logVersions.common;
  },
  "Acl.Write": async ({ context, replicator }, request) => {
    const { primary } = replicator;
    if (primary === undefined) await createMissingBuiltInPolicies(context);
    return primary !== undefined && shouldForwardAclWrite(context, request)
      ? primary.call("Acl.Write", withoutDatacenter(request))
      : writeAcl(context, request);
  },
  "Acl.Delete": async ({ context, replicator }, request) =>
    shouldForwardAclDelete(context, request)
      ? (replicator.primary?.call("Acl.Delete", withoutDatacenter(request)) ??
        deleteAcl(context, request))
      : deleteAcl(context, request),
  "Acl.Replication": ({ replicator }) => replicator.status,
  "Acl.Bootstrap": async ({ context, replicator }, request) =>
    replicator.primary?.call("Acl.Bootstrap", withoutDatacenter(request)) ??
    bootstrapAcl(context, request.secretId),
  "Acl.Introduce": ({ context }, request) => authorizeAutoConfig(context, request),
  "Acl.Login": ({ context }, request) => login(context, request),
  "Acl.Logout": ({ context }, request) => logout(context, request),
  ...CONTROL_HANDLERS,
  "Backup.Authorize": ({ context }, { options }) => context.access.checkSnapshots(options.token),
  "Backup.Status": (deps, request) =>
    listBackupStatuses({ orchestrator: requireOrchestrator(deps), streams: deps.streams }, request),
  "Application.List": (deps, request) =>
    listApplications({ orchestrator: requireOrchestrator(deps), streams: deps.streams }, request),
  "Application.Describe": (deps, request) =>
    describeApplication(
      { orchestrator: requireOrchestrator(deps), streams: deps.streams },
      request,
    ),
  "Service.Describe": (deps, request) =>
    requireOrchestrator(deps).query("Service.Describe", request),
  "Service.CountReplicas": (deps, request) =>
    requireOrchestrator(deps).query("Service.CountReplicas", request),
  "Workload.Explain": (deps, request) =>
    requireOrchestrator(deps).query("Workload.Explain", request),
  "Workload.ExplainPort": (deps, request) =>
    requireOrchestrator(deps).query("Workload.ExplainPort", request),
  "Project.List": (deps, request) => requireOrchestrator(deps).query("Project.List", request),
  "Cluster.Inventory": (deps, request) =>
    requireOrchestrator(deps).query("Cluster.Inventory", request),
  "Volume.List": (deps, request) =>
    listVolumes({ orchestrator: requireOrchestrator(deps), streams: deps.streams }, request),
  "Workload.Summarize": (deps, request) =>
    summarizeObjects({ orchestrator: requireOrchestrator(deps), streams: deps.streams }, request),
  "Network.Describe": (deps, request) =>
    requireOrchestrator(deps).query("Network.Describe", request),
  "Swarm.Request": async (deps, { request, options }) => {
    const orchestrator = requireOrchestrator(deps);
    const response = await orchestrator.request(
      request,
      () => deps.context.access.checkHost(options.token),
      options.acceptsPages === true
        ? (produce) =>
            deps.streams.open("Swarm.Request", produce, watchRetainedMemory(deps.context.state))
        : undefined,
    );
    if (revealsJoinToken(deps.context, response, options.token)) await orchestrator.activate?.();
    return response;
  },
  "Swarm.Report": (deps, { report }) =>
    requireOrchestrator(deps).report(validateNodeReport(report)),
  "Swarm.Admit": async (deps, { admission }) => {
    const admitted = await requireOrchestrator(deps).admit(validateAdmission(admission));
    return admission.secret === "" ? admitted : attachNodeToken(deps.context, admitted);
  },
  "Swarm.RenewToken": ({ context }, request) => renewNodeToken(context, request),
  "Swarm.TellLogs": async (deps, { session, pieces }) => ({
    isWanted: await requireOrchestrator(deps).publishLogs(session, pieces),
  }),
  "Swarm.TakeLogs": (deps, request) => requireOrchestrator(deps).takeLogs(request),
  "Swarm.Attach": async (deps, request) => ({
    address: await requireOrchestrator(deps).attach(request),
  }),
  "Swarm.NameAttached": (deps, request) => requireOrchestrator(deps).nameAttached(request),
  "Swarm.Detach": (deps, request) => requireOrchestrator(deps).detach(request),
  "Swarm.Traffic": (deps, request) => requireOrchestrator(deps).traffic(request),
  "Swarm.Policies": (deps, request) => requireOrchestrator(deps).policies(request),
  "Swarm.StaleNodes": (deps, request) => requireOrchestrator(deps).listStaleNodes(request),
  "Swarm.Retire": (deps, request) => requireOrchestrator(deps).retire(request),
  "Stream.Open": (deps, { request, options }) =>
    requireOrchestrator(deps).streams.open(request, {
      checkAccess: deps.context.access.createStreamCheck(options.token, request),
      checkHost: () => deps.context.access.checkHostTask(options.token),
      wakeNode: (nodeId) =>
        deps.context.pools.fireEvent(TASK_STREAM_REQUEST_EVENT, Buffer.from(nodeId)),
    }),
  "Stream.Accept": (deps, { nodeId }) => requireOrchestrator(deps).streams.accept(nodeId),
  "Stream.Send": (deps, { key, frames }) => requireOrchestrator(deps).streams.send(key, frames),
  "Stream.Receive": (deps, { key }) => requireOrchestrator(deps).streams.receive(key),
  "Stream.KeepAlive": (deps, { key }) => requireOrchestrator(deps).streams.keepAlive(key),
  "Stream.Close": (deps, { key }) => requireOrchestrator(deps).streams.close(key),
  "Transfer.Start": (deps, request) =>
    requireOrchestrator(deps).transfers["Transfer.Start"](request),
  "Transfer.Get": (deps, request) => requireOrchestrator(deps).transfers["Transfer.Get"](request),
  "Transfer.Cancel": (deps, request) =>
    requireOrchestrator(deps).transfers["Transfer.Cancel"](request),
  "Transfer.Sync": (deps, request) => requireOrchestrator(deps).transfers["Transfer.Sync"](request),
  "Delivery.Request": (deps, request) =>
    requireOrchestrator(deps).deliveries.request(request, (nodeIds) =>
      deps.context.pools.fireEvent(DELIVERY_REQUEST_EVENT, Buffer.from(nodeIds.join())),
    ),
  "Delivery.Authorize": ({ orchestrator }) => orchestrator?.activate?.(),
  "Delivery.Offer": (deps, request) => requireOrchestrator(deps).deliveries.offer(request),
  "Delivery.Keep": (deps, request) => requireOrchestrator(deps).deliveries.keep(request),
  "Usage.Report": ({ context }, request) => context.usage.record(request),
  "Usage.Backfill": ({ context }, request) => context.usage.backfill(request),
  "Usage.Describe": ({ context }, request) => context.usage.descriptions.record(request),
  "Usage.Nodes": async ({ context, orchestrator }, { options }) => {
    await requestSamples(context, orchestrator, options.token);
    return listNodeUsage(context.usage);
  },
  "Usage.Services": ({ context }, { namespace }) => listServiceUsage(context.usage, namespace),
  "Usage.Tasks": ({ context }, request) => listTaskUsage(context.usage, request),
  "Usage.NodeHistory": async ({ context, orchestrator }, request) => {
    await requestSamples(context, orchestrator, request.options.token);
    return readNodeUsageHistory(context.usage, request);
  },
  "Usage.ServiceHistory": ({ context }, request) => readServiceUsageHistory(context.usage, request),
  "Kubernetes.Enable": async ({ context, orchestrator }, request) => {
    await orchestrator?.activate?.();
    return enableKubernetes(context, request);
  },
  "Kubernetes.Announce": ({ context }, request) => announceKubernetesServer(context, request),
  "Kubernetes.TaskTokens": async ({ context }, request) =>
    (await import("../access/kubernetes/task-tokens.ts")).issueTaskTokens(context, request),
  "Kubernetes.Write": (deps, request) =>
    requireOrchestrator(deps).writeObject(request, deps.context.access.getWritePrivileges(request)),
  "Kubernetes.Convert": (deps, request) => requireOrchestrator(deps).convertObjects(request),
  "Kubernetes.Delete": (deps, request) =>
    requireOrchestrator(deps).deleteObject(
      request,
      deps.context.access.getDeletePrivileges(request.options.token),
    ),
  "Kubelet.Authorize": ({ context }, request) => authorizeKubeletRequest(context, request),
  "Kubelet.Locate": ({ context }, request) => locateKubelet(context, request),
  "Notify.List": async ({ notifier }) => (await notifier.load()).list(),
  "Notify.SetReceiver": async ({ notifier }, request) =>
    (await notifier.load()).setReceiver(request),
  "Notify.DeleteReceiver": async ({ notifier }, request) =>
    (await notifier.load()).deleteReceiver(request),
  "Notify.Test": async ({ notifier }, request) => (await notifier.load()).test(request),
  "Notify.SetSilence": async ({ notifier }, request) => (await notifier.load()).setSilence(request),
  "Notify.DeleteSilence": async ({ notifier }, request) =>
    (await notifier.load()).deleteSilence(request),
  "Operator.RaftConfiguration": ({ context }) => getRaftConfiguration(context),
  "Operator.RaftRemovePeer": ({ context }, request) => removePeer(context, request),
  "Operator.RaftAddPeer": ({ context }, request) => addPeer(context, request),
  "Operator.RaftTransferLeader": ({ context }, request) => transferLeader(context, request),
  "Operator.AutopilotGetConfig": ({ autopilot }) => autopilot.config(),
  "Operator.AutopilotSetConfig": ({ context }, request) => setAutopilotConfig(context, request),
  "Operator.AutopilotHealth": ({ autopilot }) => autopilot.health(),
};

export function isLocalMethod(method: MethodName): method is LocalMethodName {
  return Object.hasOwn(LOCAL_HANDLERS, method);
}

function requireOrchestrator({ context, orchestrator }: LeaderDeps): OrchestratorService {
  if (orchestrator === undefined)
    throw new KvorumError("internal", "This server runs no orchestrator");
  const { common, negotiation } = context.logVersions;
  if (common < 1 && negotiation === undefined) throw createUpgradeRequiredError("the orchestrator");
  return orchestrator;
}
