import { TimeSlicer } from "../lib/platform/index.ts";
import { assert } from "../lib/util/assert.ts";
import { SerialQueue } from "../lib/util/async/serial-queue.ts";
import { KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { AcmeSettings, StreamRequest } from "../model/workload/index.ts";
import type { OrchestratorContext, OrchestratorService } from "../server/index.ts";
import { NodeAdmissionQueue } from "./admissions.ts";
import { NetworkAttachmentManager } from "./attachments.ts";
import { Autoscaler } from "./autoscale/autoscaler.ts";
import { bootstrapSwarm, type ClusterOptions } from "./bootstrap.ts";
import { watchCaRotation } from "./ca-rotation.ts";
import { handleControlRequest } from "./control/index.ts";
import { ControllerManager } from "./controllers.ts";
import { DeliveryBroker } from "./delivery-broker.ts";
import { startKubernetesControllers } from "./kubernetes/start.ts";
import { MAX_QUEUED_API_REQUESTS } from "./limits.ts";
import { TaskLogBroker } from "./log-broker.ts";
import { NetworkPolicyPublisher } from "./network-policy/publisher.ts";
import { removeEndedOneOffs } from "./one-offs.ts";
import { OverviewReader } from "./overview/reader.ts";
import type { LeaderQuerySources } from "./queries/context.ts";
import { handleQuery } from "./queries/handlers.ts";
import { ServiceTaskCounter } from "./queries/task-counts.ts";
import { VolumeSizeCache } from "./queries/volumes.ts";
import { StatusReportBatcher } from "./reports.ts";
import { syncNodeRoles } from "./roles.ts";
import { RoutingTablePublisher } from "./routing/routing-publisher.ts";
import { SpareCopyPlanner } from "./spare-copies.ts";
import { StaleNodeFinder } from "./stale-nodes.ts";
import { startAcme } from "./start-acme.ts";
import { openLocalStream } from "./streams/local.ts";
import { StreamRelay } from "./streams/relay.ts";
import { resolveStreamTarget } from "./streams/target.ts";
import { VolumeTransferManager } from "./transfers/manager.ts";
import { findUnusedImages } from "./unused-images.ts";
import { deleteOrphanedVolumes, deleteRemovedVolumes } from "./volume-removal.ts";

/**
 * Creates the handler for `Swarm.Request`. The factory is injected because the Docker API layer,
 * which implements it, depends on the orchestrator.
 */
export type EngineAdapterFactory = (
  leader: LeaderQuerySources & Pick<OrchestratorService, "control">,
) => OrchestratorService["request"];

export interface OrchestratorOptions extends ClusterOptions {
  readonly acme?: AcmeSettings;
}

/** Returns a per-term component of the leader. Throws `BugError` if it has not started. */
function requireStarted<Component>(component: Component | undefined): Component {
  assert(component !== undefined, "a ready leader has started its components");
  return component;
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
  const requests = new SerialQueue(MAX_QUEUED_API_REQUESTS);
  const admissions = new NodeAdmissionQueue(context, requests);
  const controllers = new ControllerManager(context);
  const autoscaler = new Autoscaler(context);
  const attachments = new NetworkAttachmentManager(context, controllers);
  const reports = new StatusReportBatcher(context);
  const logs = new TaskLogBroker(context.platform.clock);
  const relay = new StreamRelay(context.platform);
  const kubernetes = {
    ...context,
    openStream: (request: StreamRequest) => openLocalStream(context, relay, request),
  };
  const transfers = new VolumeTransferManager(context);
  const spareCopies = new SpareCopyPlanner(context.platform.clock);
  const deliveries = new DeliveryBroker(context.platform.clock, spareCopies);
  const traffic = new RoutingTablePublisher(context);
  const volumeSizes = new VolumeSizeCache();
  const overview = new OverviewReader(context);
  const sources = {
    context,
    ports: traffic,
    autoscaler,
    quotaWaits: controllers.quotaWaits,
    volumeSizes,
    spareCopies,
    taskCounts: new ServiceTaskCounter(),
    readObjectProblems: () => overview.readObjectProblems(traffic.listRefusingUpstreams()),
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
  const onceReady =
    <Args extends unknown[], Result>(handler: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result> => {
      if (readyTerm === undefined || readyTerm.closed)
        throw new KvorumError("not-leader", "The new leader is not ready yet");
      return handler(...args);
    };
  const control: OrchestratorService["control"] = onceReady((method, request, checkHost) =>
    requests.run(() => handleControlRequest(context, method, request, checkHost)),
  );
  return {
    publishLogs: (session, chunks) => logs.push(session, chunks),
    takeLogs: (request) => logs.take(request),
    streams: {
      open: onceReady((request, { checkAccess, checkHost, wakeNode }) => {
        const { nodeId, needsHostAccess } = resolveStreamTarget(context.view(), request, checkHost);
        return relay.open(nodeId, request, {
          wakeNode: () => wakeNode(nodeId),
          checkAccess() {
            checkAccess();
            if (needsHostAccess) checkHost();
          },
        });
      }),
      accept: onceReady((nodeId) => relay.accept(nodeId)),
      send: (key, frames) => relay.send(key, frames),
      receive: (key) => relay.receive(key),
      keepAlive: (key) => relay.keepAlive(key),
      close: (key) => relay.close(key),
    },
    transfers: {
      "Transfer.Start": onceReady(({ request }) => requests.run(() => transfers.start(request))),
      "Transfer.Get": onceReady(async ({ volume }) => transfers.get(volume)),
      "Transfer.Cancel": onceReady((request) => transfers.cancel(request)),
      "Transfer.Sync": onceReady(async (request) => transfers.sync(request)),
    },
    deliveries: {
      request: onceReady(async (request, ask) => deliveries.request(context.view(), request, ask)),
      offer: onceReady(async (request) => deliveries.offer(context.view(), request)),
      keep: onceReady(async ({ nodeId, names, failures }) =>
        spareCopies.record(nodeId, names, failures),
      ),
    },
    attach: onceReady((request) => attachments.attach(request)),
    nameAttached: onceReady((request) => attachments.name(request)),
    detach: onceReady((request) => attachments.detach(request)),
    traffic: (request) => traffic.changes(request),
    policies: onceReady((request) => requireStarted(policies).changes(request)),
    listStaleNodes: onceReady((request) => requireStarted(staleNodes).list(request)),
    retire: (request) => traffic.retire(request),
    async start(term: Scope) {
      traffic.open();
      term.defer(() => traffic.close());
      term.defer(() => logs.close());
      term.defer(() => relay.closeAll());
      await bootstrapSwarm(context, options);
      if (term.closed) return;
      readyTerm = term;
      policies = new NetworkPolicyPublisher(context, term);
      staleNodes = new StaleNodeFinder(context, [traffic, policies], term.signal);
      syncNodeRoles(context, term);
      watchCaRotation(context, term);
      deleteOrphanedVolumes(context, term);
      removeEndedOneOffs(context, term, (target) => control("Service.Remove", { target }));
      controllers.start(term);
      transfers.run(term);
      spareCopies.start(context, term);
      startKubernetesControllers(kubernetes, term, traffic, controllers.quotaWaits);
      autoscaler.start(term);
      if (options.acme) startAcme(context, term, { settings: options.acme, nodes: traffic });
    },
    control,
    async writeObject(request, privileges) {
      const { writeObject } = await import("./kubernetes/registry/index.ts");
      return writeObject(kubernetes, request, privileges);
    },
    async deleteObject(request, privileges) {
      const { deleteObject } = await import("./kubernetes/registry/index.ts");
      return deleteObject(kubernetes, request, privileges);
    },
    async convertObjects(request) {
      const { convertCustomObjects } = await import("./kubernetes/registry/index.ts");
      return convertCustomObjects(kubernetes, request);
    },
    query: onceReady((method, request) => handleQuery(sources, method, request)),
    request: onceReady(createEngineAdapter({ ...sources, control })),
    // Wait until the leader has applied all earlier writes. Otherwise it would drop reports for
    // tasks that are not in its store yet.
    report: onceReady(async (report) => {
      await deleteRemovedVolumes(context, report);
      volumeSizes.record(context.view(), report);
      const { known } = await reports.submit(report);
      const result = { known, ...(known && report.inventory && { hasInventory: true }) };
      if (report.images === undefined || !result.known) return result;
      const search = findUnusedImages(context.view(), report.images);
      return {
        ...result,
        unusedImages: await new TimeSlicer(context.platform.clock).drive(search),
      };
    }),
    summarize: async () =>
      context.view().cluster === undefined ? undefined : overview.summarize(),
    listRefusingUpstreams: async () => traffic.listRefusingUpstreams(),
    listClosedPorts: async () => traffic.listClosedPorts(),
    admit: onceReady((admission) => admissions.submit(admission)),
  };
}
