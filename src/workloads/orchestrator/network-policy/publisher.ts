import { TimeSlicer } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  ENDPOINT_NETWORK,
  generateSwarmId,
  type NodeRow,
  type PolicyUpdate,
  type PolicyUpdateRequest,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { Condition } from "../condition.ts";
import { runControlLoop } from "../control-loop.ts";
import { findMissingCapability, isTaskTerminal, POLICY_REQUIREMENTS } from "../plan/index.ts";
import type { RemovalCheck } from "../stale-nodes.ts";
import { NetworkPolicyTable } from "./table.ts";

/** Serves network policies and the pods that they can select to nodes, for one leadership term. */
export class NetworkPolicyPublisher {
  readonly #context: OrchestratorContext;
  readonly #term: Scope;
  readonly #table = new NetworkPolicyTable();
  /** Distinguishes this term's versions from those of other terms. */
  #epochId: string | undefined;
  /** The last version that each node has applied. */
  readonly #applied = new Map<string, number>();
  /** The polls that are waiting for a change. */
  readonly #polls: Condition;
  /** The table update in progress. The table must not be used until it has finished. */
  #update: Promise<void> | undefined;

  constructor(context: OrchestratorContext, term: Scope) {
    this.#context = context;
    this.#term = term;
    this.#polls = new Condition(context.platform.clock);
  }

  /**
   * Returns the changes since a version, waiting up to `waitMs` for one. The result reflects every
   * write that preceded the call. Rejects with code `unavailable` when the term ends.
   */
  async changes(
    request: PolicyUpdateRequest & { readonly nodeId?: string },
  ): Promise<PolicyUpdate> {
    const { nodeId = "", since, waitMs, isolated = [] } = request;
    this.#epochId ??= this.#start();
    const [epochId, version] = since.split("/");
    const known = epochId === this.#epochId ? Number(version) : 0;
    // A node starts a long poll only after it has written its rules.
    if (waitMs > 0 && this.#context.view().nodes.get(nodeId)) this.#applied.set(nodeId, known);
    await this.#refresh();
    if (known === this.#table.version && waitMs > 0 && !this.#term.closed)
      await this.#polls.next(waitMs);
    while (this.#update !== undefined) await this.#update;
    if (this.#term.closed)
      throw new KvorumError("unavailable", "The leader has changed; retry the request");
    const { index } = this.#table;
    const { tasks } = this.#context.view();
    // A restore either erases a pod, or releases its addresses while it stops.
    const gone = isolated.filter((id) => (tasks.get(id)?.networks.length ?? 0) === 0);
    return {
      version: `${this.#epochId}/${this.#table.version}`,
      index,
      ...this.#table.since(known),
      ...(gone.length > 0 && { gone }),
    };
  }

  /** Returns a check of whether a node's rules have stopped admitting the pods gone by now. */
  async createRemovalCheck(): Promise<RemovalCheck> {
    if (this.#context.view().idOf("networks", ENDPOINT_NETWORK) === undefined) return () => true;
    this.#epochId ??= this.#start();
    await this.#refresh();
    const { lastRemoval, hasPolicies } = this.#table;
    return (node) =>
      !hasPolicies || (this.#applied.get(node.id) ?? 0) >= lastRemoval || !this.#isolatesPods(node);
  }

  #isolatesPods(node: NodeRow): boolean {
    if (findMissingCapability(node, POLICY_REQUIREMENTS) !== undefined) return false;
    const view = this.#context.view();
    for (const task of view.tasksOfNode(node.id))
      if (!isTaskTerminal(task) && view.isSelectedByPolicy(task)) return true;
    return false;
  }

  /** Starts to follow the store, which a cluster without pods never needs. Returns a new epoch. */
  #start(): string {
    this.#term.spawn("network policies", async (signal) => {
      await runControlLoop(this.#context, signal, {
        name: "network policies",
        tables: ["resources", "tasks", "networks"],
        reconcile: () => this.#refresh().then(() => Number.POSITIVE_INFINITY),
      });
      this.#polls.notify();
    });
    return generateSwarmId(this.#context.platform.random);
  }

  /** Brings the table up to date with the store, and wakes the polls if it has changed. */
  async #refresh(): Promise<void> {
    const { index } = this.#context.view();
    while (this.#update !== undefined) await this.#update;
    if (this.#table.index >= index) return;
    const { version } = this.#table;
    const slices = new TimeSlicer(this.#context.platform.clock);
    this.#update = slices.drive(this.#table.applyView(this.#context.view())).finally(() => {
      this.#update = undefined;
      if (this.#table.version !== version) this.#polls.notify();
    });
    await this.#update;
  }
}
