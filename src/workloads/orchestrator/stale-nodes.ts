import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { stripPrefixLength } from "../../lib/util/net/subnet.ts";
import {
  listTaskPortKeys,
  type NodeRow,
  type StaleNodesRequest,
  type StaleNodesResponse,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { ROUTING_ACK_TIMEOUT_MS } from "./limits.ts";
import { isTaskTerminal } from "./plan/index.ts";

const ACK_CHECK_INTERVAL_MS = 20;
const RECOVERY_CHECK_INTERVAL_MS = 250;
/** Duration of a long poll. With a search, it stays below the timeout of a call to the leader. */
const RECOVERY_WAIT_MS = 6_000;

/**
 * Reports whether a node has applied the removals that preceded the creation of this function.
 * `wasStale` is true if the previous search listed the node.
 */
export type RemovalCheck = (node: NodeRow, wasStale: boolean) => boolean;

interface Publisher {
  createRemovalCheck(): Promise<RemovalCheck>;
}

/**
 * Finds the nodes that have missed the removal of a task from the routes or policies, for one
 * leadership term. A node is stale until it confirms otherwise, so an election loses nothing.
 */
export class StaleNodeFinder {
  readonly #context: OrchestratorContext;
  readonly #publishers: readonly Publisher[];
  readonly #signal: AbortSignal;
  /** The first check that each stale node failed. No search waits for it until it passes that. */
  #overdue: ReadonlyMap<string, RemovalCheck> = new Map();
  readonly #requestSearch = coalesceConcurrentCalls(() => this.#search());

  /** `signal` aborts when the term ends. */
  constructor(context: OrchestratorContext, publishers: readonly Publisher[], signal: AbortSignal) {
    this.#context = context;
    this.#publishers = publishers;
    this.#signal = signal;
  }

  /** Lists the stale nodes. Rejects with code `unavailable` when the term ends. */
  async list({ nodeId, awaited }: StaleNodesRequest): Promise<StaleNodesResponse> {
    const { clock } = this.#context.platform;
    const end = clock.now() + RECOVERY_WAIT_MS;
    while (awaited.length > 0 && awaited.every((id) => this.#isOverdue(id)) && clock.now() < end)
      await this.#sleep(RECOVERY_CHECK_INTERVAL_MS);
    // Read this first, so that the search covers the removal of everything that is not listed.
    const inUse = listInUse(this.#context.view(), nodeId);
    const others = (await this.#requestSearch()).filter(({ id }) => id !== nodeId);
    return { nodes: others.map(({ id, status }) => ({ id, address: status.address })), inUse };
  }

  async #search(): Promise<readonly NodeRow[]> {
    const { clock } = this.#context.platform;
    const checks = await Promise.all(this.#publishers.map((one) => one.createRemovalCheck()));
    const isCurrent: RemovalCheck = (...args) => checks.every((check) => check(...args));
    const isExpected = ({ id, status }: NodeRow): boolean =>
      status.state !== "down" && !this.#isOverdue(id);
    const end = clock.now() + ROUTING_ACK_TIMEOUT_MS;
    let stale = [...this.#context.view().nodes.entries()].map(([, node]) => node);
    for (;;) {
      stale = stale.filter((node) => !isCurrent(node, this.#overdue.has(node.id)));
      if (!stale.some(isExpected) || clock.now() >= end) break;
      await this.#sleep(ACK_CHECK_INTERVAL_MS);
    }
    this.#checkTerm();
    this.#overdue = new Map(
      stale.map(({ id }) => [id, (this.#isOverdue(id) && this.#overdue.get(id)) || isCurrent]),
    );
    return stale;
  }

  #isOverdue(nodeId: string): boolean {
    const node = this.#context.view().nodes.get(nodeId);
    return node !== undefined && this.#overdue.get(nodeId)?.(node, true) === false;
  }

  async #sleep(ms: number): Promise<void> {
    await sleepUnlessAborted(this.#context.platform.clock, ms, this.#signal);
    this.#checkTerm();
  }

  #checkTerm(): void {
    if (this.#signal.aborted)
      throw new KvorumError("unavailable", "The leader has changed; retry the request");
  }
}

function listInUse(view: WorkloadStateView, nodeId: string): readonly string[] {
  const tasks = [...view.tasksOfNode(nodeId)].filter((task) => !isTaskTerminal(task));
  const addresses = tasks.flatMap(({ networks }) => networks.flatMap((one) => one.addresses));
  for (const [, { containers = [] }] of view.networks.entries())
    for (const one of containers) if (one.nodeId === nodeId) addresses.push(one.address);
  return [...addresses.map(stripPrefixLength), ...tasks.flatMap(listTaskPortKeys)];
}
