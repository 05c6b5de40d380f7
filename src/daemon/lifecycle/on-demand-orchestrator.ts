import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { RPC_METHODS } from "../../model/index.ts";
import { generateSwarmId, type WorkloadChange } from "../../model/workload/index.ts";
import {
  ACTIVATION_TABLES,
  areWorkloadsActive,
  createStoreOnlyError,
  type OrchestratorContext,
  type OrchestratorHandler,
  type OrchestratorMethod,
  type OrchestratorService,
} from "../../server/index.ts";
import { bootstrapSwarm, type ClusterOptions } from "../../workloads/orchestrator/index.ts";
import { ACTIVATION_POLL_INTERVAL_MS, ACTIVATION_TIMEOUT_MS } from "./limits.ts";

export interface OnDemandOrchestratorOptions {
  readonly cluster: ClusterOptions;
  /** Whether the `store_only` setting forbids activation. */
  readonly isStoreOnly: boolean;
  /** Loads the orchestrator's code and creates it. */
  readonly load: () => Promise<OrchestratorService>;
  /** Makes this server's agent register as a node, which activates workloads on all agents. */
  readonly startNode: () => Promise<unknown>;
}

/**
 * Creates an orchestrator that starts once workloads are active. Until then, a preview answers
 * requests, and the leader only creates the cluster row, whose ID and CA the store also uses.
 */
export function createOnDemandOrchestrator(
  context: OrchestratorContext,
  options: OnDemandOrchestratorOptions,
): OrchestratorService {
  let loading: Promise<OrchestratorService> | undefined;
  /** The latest leadership term, and the orchestrator's start in it. */
  let leading: { readonly term: Scope; started?: Promise<OrchestratorService> } | undefined;
  let activation: Promise<void> | undefined;
  let replacing: Promise<void> | undefined;

  const load = (): Promise<OrchestratorService> => {
    loading ??= options.load();
    return loading;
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
  const isInactiveLeader = (): boolean =>
    leading?.term.closed === false && !areWorkloadsActive(context.view());
  const isDisabled = (): boolean => options.isStoreOnly && isInactiveLeader();
  const activate = async (): Promise<void> => {
    if (isDisabled()) throw createStoreOnlyError();
    if (activation === undefined && !areWorkloadsActive(context.view())) {
      // Before that, the state may be incomplete. The error makes the caller retry.
      if (leading === undefined || leading.term.closed)
        throw new KvorumError("not-leader", "The new leader is not ready yet");
      context.logger.info("Starting the orchestrator, because a request needs it");
      const { signal } = leading.term;
      activation = options.startNode().then(() => waitForNodes(context, signal));
      // A later request tries again, for example under the next leader.
      activation.catch(() => (activation = undefined));
    }
    await activation;
  };
  const selectHandler = async (method: OrchestratorMethod): Promise<OrchestratorHandler> => {
    const properties = RPC_METHODS[method];
    if (properties.activation === "object" && isDisabled()) throw createStoreOnlyError();
    if (properties.activation === "node" && isDisabled())
      throw createStoreOnlyError("permission-denied");
    if (properties.activation === "node" && isInactiveLeader()) {
      replacing ??= replaceJoinSecrets(context).finally(() => (replacing = undefined));
      await replacing;
    }
    if (properties.activation === "preview") {
      await activation;
      if (isInactiveLeader()) {
        const { createDockerPreview } = await import("../../workloads/daemon/orchestrator.ts");
        return createDockerPreview(context, () => activate().then(get)) as OrchestratorHandler;
      }
    }
    return (await (properties.orchestrator === "loaded" ? load() : get())).handle;
  };
  const startWhenActive = (term: Scope): void => {
    let subscription: Disposable | undefined;
    const check = (): void => {
      if (term.closed) return;
      if (!areWorkloadsActive(context.view())) {
        subscription = context.onceChanged(check, ACTIVATION_TABLES);
        return;
      }
      if (options.isStoreOnly)
        context.logger.warn("Ignoring store_only, because the cluster uses the orchestrator");
      term.spawn("orchestrator", async () => void (await get()));
    };
    term.defer(() => subscription?.[Symbol.dispose]());
    check();
  };

  return {
    async start(term) {
      await bootstrapSwarm(context, options.cluster);
      if (options.isStoreOnly) await deactivateIfUnused(context);
      leading = { term };
      startWhenActive(term);
    },
    activate,
    handle: async (method, request, call) => (await selectHandler(method))(method, request, call),
    summarize: async () =>
      areWorkloadsActive(context.view()) ? (await load()).summarize() : undefined,
    listRequestProblems: async () =>
      areWorkloadsActive(context.view()) ? (await load()).listRequestProblems() : [],
    readLogTail: async (...args) => (await load()).readLogTail?.(...args) ?? [],
    listNodeProblems: async () =>
      areWorkloadsActive(context.view()) ? (await load()).listNodeProblems() : [],
  };
}

/**
 * Replaces the join secrets of a cluster from files before its first node registers. Until then, any
 * caller may have saved a snapshot, which contains them.
 */
async function replaceJoinSecrets(context: OrchestratorContext): Promise<void> {
  const { cluster } = context.view();
  if (cluster === undefined || cluster.restricted === true) return;
  const { random } = context.platform;
  const joinSecrets = { worker: generateSwarmId(random), manager: generateSwarmId(random) };
  const put = { ...cluster, joinSecrets };
  await context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], { atomic: true });
}

/** Deletes the nodes of a cluster without workloads, which makes it store-only again. */
async function deactivateIfUnused(context: OrchestratorContext): Promise<void> {
  const view = context.view();
  if (view.nodes.size === 0 || context.isInUse?.() !== false) return;
  context.logger.info("Turning the orchestrator off, because store_only is set");
  const deletions = [...view.nodes.entries()].map(
    ([id]): WorkloadChange => ({ table: "nodes", seen: undefined, delete: id }),
  );
  await context.write(deletions, { atomic: true });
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
