import { FairQueue, TimeSlicer } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  DELIVERY_REQUEST_EVENT,
  getCaller,
  RPC_METHODS,
  TASK_STREAM_REQUEST_EVENT,
  WriteOrigin,
} from "../../model/index.ts";
import type {
  AcmeSettings,
  NodeReport,
  NodeReportResult,
  StreamRequest,
} from "../../model/workload/index.ts";
import type {
  OrchestratorContext,
  OrchestratorMethod,
  OrchestratorService,
} from "../../server/index.ts";
import { NodeAdmissionQueue } from "./admissions.ts";
import { NetworkAttachmentManager } from "./attachments.ts";
import { Autoscaler } from "./autoscale/autoscaler.ts";
import { bootstrapSwarm, type ClusterOptions } from "./bootstrap.ts";
import { watchCaRotation } from "./ca-rotation.ts";
import {
  handleControlRequest,
  judgeVolumeRequest,
  recordVolumeData,
  recordVolumeDirectory,
} from "./control/index.ts";
import { ControllerManager } from "./controllers.ts";
import { DeliveryBroker } from "./delivery-broker.ts";
import { type ControlRunner, createDispatcher, type EngineAdapterFactory } from "./dispatch.ts";
import { replaceExposedCredentials } from "./exposed-credentials.ts";
import { startKubernetesControllers } from "./kubernetes/start.ts";
import { TaskLogBroker } from "./log-broker.ts";
import { NetworkPolicyPublisher } from "./network-policy/publisher.ts";
import { readLogTail } from "./overview/log-tail.ts";
import { OverviewReader } from "./overview/reader.ts";
import { ServiceTaskCounter } from "./queries/task-counts.ts";
import { VolumeSizeCache } from "./queries/volumes.ts";
import { StatusReportBatcher } from "./reports.ts";
import { syncNodeRoles } from "./roles.ts";
import { RoutingTablePublisher } from "./routing/routing-publisher.ts";
import { removeExpiredServices } from "./service-expiry.ts";
import { SpareCopyPlanner } from "./spare-copies.ts";
import { StaleNodeFinder } from "./stale-nodes.ts";
import { startAcme } from "./start-acme.ts";
import { checkStop, type StoppingRequest } from "./stops/requests.ts";
import { openLocalStream, StreamRelay } from "./streams/relay.ts";
import { authorizeStream } from "./streams/target.ts";
import { VolumeTransferManager } from "./transfers/manager.ts";
import { watchUnattendedMachines } from "./unattended-machines.ts";
import { judgeUnhealthyTask } from "./unhealthy-tasks.ts";
import { findUnusedImages } from "./unused-images.ts";
import { deleteOrphanedVolumes, deleteRemovedVolumes } from "./volume-removal.ts";

export interface OrchestratorOptions extends ClusterOptions {
  readonly acme?: AcmeSettings;
}

/** Returns a per-term component of the leader. Throws `BugError` if it has not started. */
function requireStarted<Component>(component: Component | undefined): Component {
  assert(component !== undefined, "a ready leader has started its components");
  return component;
}

const loadRegistry = () => import("./kubernetes/registry/index.ts");

/** Answers the questions in a node's report. */
async function answerReport(
  context: OrchestratorContext,
  {
    nodeId,
    inventory,
    volumeRequest,
    volumeDirectory,
    volumeData,
    unhealthyTask,
    images,
  }: NodeReport,
): Promise<NodeReportResult> {
  if (volumeDirectory) await recordVolumeDirectory(context, nodeId, volumeDirectory);
  if (volumeData) await recordVolumeData(context, nodeId, volumeData);
  const search = images && findUnusedImages(context.view(), images);
  return {
    known: true,
    ...(inventory && { hasInventory: true }),
    ...(volumeRequest && {
      volumeVerdict: await judgeVolumeRequest(context, nodeId, volumeRequest),
    }),
    ...(unhealthyTask && { verdict: judgeUnhealthyTask(context.view(), unhealthyTask) }),
    ...(search && { unusedImages: await new TimeSlicer(context.platform.clock).drive(search) }),
  };
}

function rejectEngineRequest(): never {
  throw new KvorumError("internal", "This server does not serve the Docker API");
}

/**
 * Creates the leader's orchestrator: controllers, control methods, node admission and status
 * reports.
 */
export function createOrchestrator(
  context: OrchestratorContext,
  options: OrchestratorOptions = {},
  createEngineAdapter: EngineAdapterFactory = () => rejectEngineRequest,
): OrchestratorService {
  // Serialize write requests, so that no other request writes between validation and commit.
  const requests = new FairQueue("commits", context.platform.clock);
  const admissions = new NodeAdmissionQueue(context, requests);
  const overview = new OverviewReader(context);
  const controllers = new ControllerManager(context, overview.signals.listRevisionRequests);
  const autoscaler = new Autoscaler(context);
  const attachments = new NetworkAttachmentManager(context, controllers);
  const reports = new StatusReportBatcher(context);
  const logs = new TaskLogBroker(context.platform.clock);
  const relay = new StreamRelay(context.platform);
  const openStream = (request: StreamRequest) => openLocalStream(context, relay, request);
  const kubernetes = { ...context, openStream };
  const transfers = new VolumeTransferManager(context);
  const spareCopies = new SpareCopyPlanner(context.platform.clock);
  const deliveries = new DeliveryBroker(context.platform.clock, spareCopies);
  const traffic = new RoutingTablePublisher(context, (poll) => overview.signals.record(poll));
  const sources = {
    context,
    ports: traffic,
    signals: overview.signals,
    autoscaler,
    quotaWaits: controllers.quotaWaits,
    volumeSizes: new VolumeSizeCache(),
    spareCopies,
    taskCounts: new ServiceTaskCounter(),
    readObjectProblems: () => overview.readObjectProblems(),
  };
  let policies: NetworkPolicyPublisher | undefined;
  let staleNodes: StaleNodeFinder | undefined;
  /**
   * The latest leadership term in which this server became ready. The server is ready once it has
   * applied all earlier writes and the swarm exists.
   */
  let readyTerm: Scope | undefined;
  /**
   * Rejects calls until the leader is ready, since it could otherwise serve stale state. The
   * `not-leader` error makes callers wait and retry.
   */
  const requireReady = (): void => {
    if (readyTerm === undefined || readyTerm.closed)
      throw new KvorumError("not-leader", "The new leader is not ready yet");
  };
  const askSenders = (nodeIds: readonly string[]): void =>
    context.fireEvent(DELIVERY_REQUEST_EVENT, Buffer.from(nodeIds.join()));
  const locate = (name: string) => deliveries.locate(context.view(), name, askSenders);
  const control: ControlRunner = async (method, request, checkPrivilege) => {
    requireReady();
    const error = await checkStop({ ...context, openStream, locate }, request as StoppingRequest);
    if (error) return { error };
    return requests.run({ caller: getCaller(request) }, () =>
      handleControlRequest(context, method, request, checkPrivilege),
    );
  };
  const leader = { ...sources, control };
  const dispatch = createDispatcher<OrchestratorMethod>(leader, {
    "Swarm.Request": ({ request }, { openChunks }) =>
      createEngineAdapter(sources)(request, openChunks),
    "Swarm.Admit": ({ admission }) => admissions.submit(admission),
    "Swarm.Report": async ({ report }) => {
      await deleteRemovedVolumes(context, report);
      sources.volumeSizes.record(context.view(), report);
      const { known } = await reports.submit(report);
      if (known) overview.nodeReports.record(report);
      return known ? answerReport(context, report) : { known };
    },
    "Swarm.TellLogs": async ({ session, pieces }) => ({
      isWanted: await logs.push(session, pieces),
    }),
    "Swarm.TakeLogs": (request) => logs.take(request),
    "Swarm.Attach": async (request) => ({ address: await attachments.attach(request) }),
    "Swarm.NameAttached": (request) => attachments.name(request),
    "Swarm.Detach": (request) => attachments.detach(request),
    "Swarm.Traffic": (request) => traffic.changes(overview.signals.limitPoll(request)),
    "Swarm.Policies": (request) => requireStarted(policies).changes(request),
    "Swarm.StaleNodes": (request) => requireStarted(staleNodes).list(request),
    "Swarm.Retire": (request) => traffic.retire(request),
    "Stream.Open": ({ request, options: { token } }, { access }) => {
      const { nodeId, checkAccess } = authorizeStream(context.view(), request, access, token);
      const wakeNode = () => context.fireEvent(TASK_STREAM_REQUEST_EVENT, Buffer.from(nodeId));
      return relay.open(nodeId, request, { wakeNode, checkAccess });
    },
    "Stream.Accept": ({ nodeId }) => relay.accept(nodeId),
    "Stream.Send": ({ key, frames }) => relay.send(key, frames),
    "Stream.Receive": ({ key }) => relay.receive(key),
    "Stream.KeepAlive": ({ key }) => relay.keepAlive(key),
    "Stream.Close": ({ key }) => relay.close(key),
    "Transfer.Start": (call) =>
      requests.run({ caller: getCaller(call) }, () =>
        transfers.start(call.request, WriteOrigin.of(call)),
      ),
    "Transfer.Get": ({ volume }) => transfers.get(volume),
    "Transfer.Cancel": (request) => transfers.cancel(request),
    "Transfer.Sync": (request) => transfers.sync(request),
    "Delivery.Request": (request) => deliveries.request(context.view(), request, askSenders),
    "Delivery.Offer": (request) => deliveries.offer(context.view(), request),
    "Delivery.Keep": ({ nodeId, names, failures }) => spareCopies.record(nodeId, names, failures),
    "Kubernetes.Write": async (request, { access }) =>
      (await loadRegistry()).writeObject(kubernetes, request, access.getWritePrivileges(request)),
    "Kubernetes.Delete": async (request, { access }) =>
      (await loadRegistry()).deleteObject(kubernetes, request, access.getPrivileges(request)),
    "Kubernetes.AdmitToken": async (request, { access }) =>
      (await loadRegistry()).admitTokenRequest(kubernetes, request, access.getPrivileges(request)),
    "Kubernetes.Convert": async (request) =>
      (await loadRegistry()).convertCustomObjects(kubernetes, request),
  });
  return {
    async handle(method, request, call) {
      if (RPC_METHODS[method].orchestrator === "ready") requireReady();
      return dispatch(method, request, call);
    },
    async start(term: Scope) {
      traffic.open();
      term.use(overview.signals.open());
      term.defer(() => traffic.close());
      term.defer(() => logs.close());
      term.defer(() => relay.closeAll());
      await bootstrapSwarm(context, options);
      if (term.closed) return;
      readyTerm = term;
      policies = new NetworkPolicyPublisher(context, term);
      staleNodes = new StaleNodeFinder(context, [traffic, policies], term.signal);
      startNodeControllers(context, term);
      removeExpiredServices(context, term, (apply) => control("Workload.Apply", { apply }));
      controllers.start(term);
      transfers.run(term);
      spareCopies.start(context, term);
      startKubernetesControllers(kubernetes, term, traffic, controllers.quotaWaits);
      autoscaler.start(term);
      if (options.acme) startAcme(context, term, { settings: options.acme, nodes: traffic });
    },
    summarize: async () => context.view().cluster && overview.summarize(),
    listRequestProblems: () => overview.listRequestProblems(),
    readLogTail: (problem, fireEvent) => readLogTail(problem, { ...context, logs, fireEvent }),
    listNodeProblems: async () => overview.listNodeProblems(traffic),
  };
}

/** Starts the loops that follow the nodes' roles, certificates, machines and volumes during a term. */
function startNodeControllers(context: OrchestratorContext, term: Scope): void {
  syncNodeRoles(context, term);
  watchCaRotation(context, term);
  replaceExposedCredentials(context, term);
  watchUnattendedMachines(context, term);
  deleteOrphanedVolumes(context, term);
}
