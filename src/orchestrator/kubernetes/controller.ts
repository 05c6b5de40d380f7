import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { listResources, type ResourceRow, SWARM_TABLES } from "../../model/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { SwarmStateView } from "../../server/state/index.ts";
import { InterruptibleSleeper } from "../interruptible-sleeper.ts";
import { reconcileCluster } from "./cluster.ts";
import {
  COOLDOWN_FACTOR,
  MAX_CHANGES_PER_WRITE,
  MAX_COOLDOWN_MS,
  RECONCILE_RETRY_DELAY_MS,
} from "./limits.ts";
import { reconcileNamespace } from "./namespaces.ts";
import { diffRows, OwnedRowIndex } from "./owned-rows.ts";
import { ReconcileContext } from "./reconcile-context.ts";

/** The queue key for reconciling cluster-scoped objects, which have no namespace. */
const CLUSTER_SCOPE = "";

/** Reconciles the namespaces whose objects or rows have changed, one at a time. */
export class KubernetesController {
  readonly #context: OrchestratorContext;
  readonly #owned = new OwnedRowIndex();
  /**
   * Maps each queued namespace to the time of its next reconciliation, as Unix time in
   * milliseconds.
   */
  readonly #queue = new Map<string, number>([[CLUSTER_SCOPE, 0]]);
  /**
   * Rate-limits reconciliation. Maps each recently reconciled namespace to the monotonic time
   * before which it is not reconciled again.
   */
  readonly #cooldowns = new Map<string, number>();
  #view: SwarmStateView | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Runs until the signal aborts, which must happen when the leadership term ends. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const wake = new InterruptibleSleeper(clock);
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted) {
      using _store = this.#context.onceChanged(wake.call, SWARM_TABLES);
      const view = this.#refresh();
      const delays = this.#listDelays();
      const [namespace] = [...delays].find(([, delayMs]) => delayMs <= 0) ?? [];
      if (namespace === undefined) await wake.sleep(Math.min(...delays.values()));
      else await this.#reconcile(view, namespace, signal);
    }
  }

  /** Returns the time until each queued namespace may be reconciled, in milliseconds. */
  #listDelays(): ReadonlyMap<string, number> {
    const { clock } = this.#context.platform;
    const [now, wall] = [clock.now(), clock.wall()];
    for (const [namespace, end] of this.#cooldowns)
      if (end <= now) this.#cooldowns.delete(namespace);
    return new Map(
      [...this.#queue].map(([namespace, due]) => [
        namespace,
        Math.max(due - wall, (this.#cooldowns.get(namespace) ?? now) - now),
      ]),
    );
  }

  async #reconcile(view: SwarmStateView, namespace: string, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#context;
    const { clock, random } = platform;
    const startedAt = clock.now();
    const pass = new ReconcileContext({
      view,
      namespace,
      now: clock.wall(),
      random,
      owned: this.#owned,
    });
    // Delete the entry so that the namespace is requeued at the end. This prevents one namespace
    // from starving other namespaces.
    this.#queue.delete(namespace);
    try {
      if (namespace === CLUSTER_SCOPE) reconcileCluster(pass);
      else reconcileNamespace(pass);
      const changes = pass.listChanges();
      const elapsedMs = clock.now() - startedAt;
      for (let at = 0; at < changes.length && !signal.aborted; at += MAX_CHANGES_PER_WRITE) {
        const batch = changes.slice(at, at + MAX_CHANGES_PER_WRITE);
        const { conflicts } = await this.#context.write(batch, { whole: false });
        if (conflicts.length > 0) pass.scheduleAt(0);
      }
      if (pass.due !== Number.POSITIVE_INFINITY) this.#queue.set(namespace, pass.due);
      // During a rollout, every task update changes the namespace. Delay the next reconciliation,
      // so that it handles several updates together.
      const cooldownMs = Math.min(elapsedMs * COOLDOWN_FACTOR, MAX_COOLDOWN_MS);
      if (elapsedMs >= 1) this.#cooldowns.set(namespace, clock.now() + cooldownMs);
      // Leave at least half of the CPU time to the rest of the server.
      if (elapsedMs >= 1) await sleepUnlessAborted(clock, elapsedMs, signal);
    } catch (error) {
      if (signal.aborted) return;
      // Log the error and retry. Otherwise one object that a controller cannot handle would crash
      // each server that becomes leader.
      logger.warn("Failed to reconcile Kubernetes objects; retrying", {
        namespace,
        error: getErrorMessage(error),
      });
      this.#queue.set(namespace, clock.wall() + RECONCILE_RETRY_DELAY_MS);
    }
  }

  /** Reads the store and queues the namespaces that its changes affect. */
  #refresh(): SwarmStateView {
    const previous = this.#view;
    const view = this.#context.view();
    this.#view = view;
    const changed = new Set(this.#owned.update(previous, view));
    for (const { before, after } of diffRows(previous?.tasks, view.tasks)) {
      const { Instance, Namespace } = (after ?? before)?.spec ?? {};
      if (Instance !== undefined && Namespace !== undefined) changed.add(Namespace);
    }
    let affectsAll = diffRows(previous?.nodes, view.nodes).next().done !== true;
    for (const { before, after } of diffRows(previous?.resources, view.resources)) {
      const { kind, metadata } = (after ?? before)?.object ?? {};
      changed.add((kind === "Namespace" ? metadata?.name : metadata?.namespace) ?? CLUSTER_SCOPE);
      affectsAll ||= isSharedResource(before) || isSharedResource(after);
    }
    if (affectsAll) {
      changed.add(CLUSTER_SCOPE);
      for (const { object } of listResources(view.resources, "Namespace"))
        changed.add(object.metadata.name);
    }
    for (const namespace of changed) this.#queue.set(namespace, 0);
    return view;
  }
}

/**
 * Reports whether a change to this object can affect other namespaces. This is true of storage
 * objects and of objects that use ports on the nodes.
 */
function isSharedResource(row: ResourceRow | undefined): boolean {
  const object = row?.object;
  if (object?.kind === "Service") return object.spec.type === "LoadBalancer";
  return ["Ingress", "PersistentVolume", "StorageClass"].includes(object?.kind ?? "");
}
