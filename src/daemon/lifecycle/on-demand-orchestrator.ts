import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { EngineRequest, WorkloadQueryMethod } from "../../model/workload/index.ts";
import { bootstrapSwarm, type ClusterOptions } from "../../orchestrator/index.ts";
import {
  ACTIVATION_TABLES,
  areWorkloadsActive,
  type OrchestratorContext,
  type OrchestratorService,
} from "../../server/index.ts";
import { ACTIVATION_POLL_INTERVAL_MS, ACTIVATION_TIMEOUT_MS } from "./limits.ts";

export interface OnDemandOrchestratorOptions {
  readonly cluster: ClusterOptions;
  /** Loads the orchestrator's code and creates it. */
  readonly load: () => Promise<OrchestratorService>;
  /** Makes this server's agent register as a node, which activates workloads on all agents. */
  readonly startNode: () => Promise<unknown>;
}

/** The reads whose answer depends on the nodes. Other reads are correct without any node. */
const NODE_READS = /^\/(info|nodes|swarm)(\/|$)/;
const NODE_QUERIES: readonly WorkloadQueryMethod[] = [
  "Cluster.Inventory",
  "Volume.List",
  "Workload.Explain",
  "Workload.ExplainPort",
];

/**
 * Creates an orchestrator that is loaded only when workloads are active or a request needs it.
 * Until then, the leader only creates the cluster row, whose ID and CA the store also uses.
 */
export function createOnDemandOrchestrator(
  context: OrchestratorContext,
  options: OnDemandOrchestratorOptions,
): OrchestratorService {
  let loading: Promise<OrchestratorService> | undefined;
  let loaded: OrchestratorService | undefined;
  /** The latest leadership term, and the orchestrator's start in it. */
  let leading: { readonly term: Scope; started?: Promise<OrchestratorService> } | undefined;
  let activation: Promise<void> | undefined;

  const load = async (): Promise<OrchestratorService> => {
    loading ??= options.load();
    loaded = await loading;
    return loaded;
  };
  /** Returns the orchestrator, started if this server leads. Otherwise it rejects most calls. */
  const get = (): Promise<OrchestratorService> => {
    const current = leading;
    if (current === undefined || current.term.closed) return load();
    current.started ??= load().then(async (orchestrator) => {
      if (!current.term.closed) await orchestrator.start(current.term);
      return orchestrator;
    });
    return current.started;
  };
  const activate = async (): Promise<void> => {
    if (activation === undefined && !areWorkloadsActive(context.view())) {
      // Before that, the state may be incomplete. The error makes the caller retry.
      if (leading === undefined || leading.term.closed)
        throw new KvorumError("not-leader", "The new leader is not ready yet");
      context.logger.info("Starting the orchestrator, because a request needs it");
      const { signal } = leading.term;
      activation = options.startNode().then(() => waitForNodes(context, signal));
    }
    await activation;
  };
  const startWhenActive = (term: Scope): void => {
    let subscription: Disposable | undefined;
    const check = (): void => {
      if (term.closed) return;
      if (areWorkloadsActive(context.view()))
        term.spawn("orchestrator", async () => void (await get()));
      else subscription = context.onceChanged(check, ACTIVATION_TABLES);
    };
    term.defer(() => subscription?.[Symbol.dispose]());
    check();
  };

  return {
    async start(term) {
      await bootstrapSwarm(context, options.cluster);
      leading = { term };
      startWhenActive(term);
    },
    activate,
    async request(request, checkHost, openChunks) {
      if (needsNodes(request)) await activate();
      return (await get()).request(request, checkHost, openChunks);
    },
    async query(method, request) {
      if (NODE_QUERIES.includes(method)) await activate();
      return (await get()).query(method, request);
    },
    async control(method, request, checkHost) {
      await activate();
      return (await get()).control(method, request, checkHost);
    },
    writeObject: async (request, privileges) => (await load()).writeObject(request, privileges),
    deleteObject: async (request, privileges) => (await load()).deleteObject(request, privileges),
    convertObjects: async (request) => (await load()).convertObjects(request),
    summarize: async () =>
      areWorkloadsActive(context.view()) ? (await load()).summarize() : undefined,
    listRefusingUpstreams: async () =>
      areWorkloadsActive(context.view()) ? (await load()).listRefusingUpstreams() : [],
    listClosedPorts: async () =>
      areWorkloadsActive(context.view()) ? (await load()).listClosedPorts() : new Map(),
    report: async (report) => (await get()).report(report),
    admit: async (admission) => (await get()).admit(admission),
    publishLogs: async (session, chunks) => (await get()).publishLogs(session, chunks),
    takeLogs: async (request) => (await get()).takeLogs(request),
    attach: async (request) => (await get()).attach(request),
    nameAttached: async (request) => (await get()).nameAttached(request),
    detach: async (request) => (await get()).detach(request),
    traffic: async (request) => (await get()).traffic(request),
    policies: async (request) => (await get()).policies(request),
    listStaleNodes: async (request) => (await get()).listStaleNodes(request),
    retire: async (request) => (await get()).retire(request),
    transfers: {
      "Transfer.Start": async (request) => (await get()).transfers["Transfer.Start"](request),
      "Transfer.Get": async (request) => (await get()).transfers["Transfer.Get"](request),
      "Transfer.Cancel": async (request) => (await get()).transfers["Transfer.Cancel"](request),
      "Transfer.Sync": async (request) => (await get()).transfers["Transfer.Sync"](request),
    },
    deliveries: {
      request: async (request, ask) => (await get()).deliveries.request(request, ask),
      offer: async (request) => (await get()).deliveries.offer(request),
      keep: async (request) => (await get()).deliveries.keep(request),
    },
    streams: {
      open: async (request, hooks) => (await get()).streams.open(request, hooks),
      accept: async (nodeId) => (await get()).streams.accept(nodeId),
      send: async (key, frames) => (await get()).streams.send(key, frames),
      receive: async (key) => (await get()).streams.receive(key),
      keepAlive: async (key) => (await get()).streams.keepAlive(key),
      close: (key) => loaded?.streams.close(key),
    },
  };
}

function needsNodes({ method, path }: EngineRequest): boolean {
  return method !== "GET" || NODE_READS.test(path);
}

/**
 * Waits until every live agent is a ready node, so that the first request sees the whole cluster.
 * Gives up after a timeout, because an agent may lack the permission to register.
 */
async function waitForNodes(context: OrchestratorContext, signal: AbortSignal): Promise<void> {
  const { clock } = context.platform;
  const deadline = clock.now() + ACTIVATION_TIMEOUT_MS;
  while (clock.now() < deadline && !signal.aborted) {
    const ready = new Set<string>();
    for (const [, { agentId, description, status }] of context.view().nodes.entries())
      if (description !== undefined && status.state === "ready") ready.add(agentId);
    if (context.members().every(({ id, status }) => status !== "alive" || ready.has(id))) return;
    await sleepUnlessAborted(clock, ACTIVATION_POLL_INTERVAL_MS, signal);
  }
}
