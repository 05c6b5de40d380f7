import { createHash } from "node:crypto";
import { sleepUnlessAborted, TimeSlicer } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { Listeners } from "../../../lib/util/listeners.ts";
import {
  generateSwarmId,
  type NodeAddresses,
  type RoutingTableUpdate,
  type RoutingUpdateRequest,
  WORKLOAD_TABLES,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { Condition } from "../condition.ts";
import {
  ROUTING_ACK_TIMEOUT_MS,
  ROUTING_CONNECT_ATTEMPTS_MS,
  ROUTING_WATCHER_IDLE_TIMEOUT_MS,
} from "../limits.ts";
import type { RemovalCheck } from "../stale-nodes.ts";
import { VersionedRoutingTable } from "./routing-table.ts";

/** Time for which a new leader waits for nodes to send their first routing table poll. */
const ROUTING_FIRST_POLL_GRACE_MS = 1_000;

/** The routing state of a node that load-balances traffic. */
interface Subscriber {
  version: number;
  busy: ReadonlySet<string>;
  /** The time at which `busy` last stopped being empty. */
  busySince: number;
  /** Error messages by published port, for ports that the node failed to open. */
  closed: Readonly<Record<string, string>>;
  /** Number of long polls in progress. */
  waiting: number;
  gone: Disposable | undefined;
}

/**
 * Serves the routing table to nodes. Each poll acknowledges the version that the node has applied,
 * so the leader knows when a task no longer receives traffic and can stop.
 */
export class RoutingTablePublisher {
  readonly #context: OrchestratorContext;
  readonly #table = new VersionedRoutingTable();
  readonly #addresses = new NodeAddressList();
  /** The digest of the node address list at the time that polling nodes were last notified. */
  #announcedDigest = "";
  readonly #subscribers = new Map<string, Subscriber>();
  /** The last version that each node has applied in this term, even if it no longer polls. */
  readonly #applied = new Map<string, number>();
  /** Wakes the nodes that wait for changes. */
  readonly #nodes: Condition;
  /** Wakes the tasks that wait for acknowledgements. */
  readonly #tasks: Condition;
  readonly #portListeners = new Listeners<string>();
  /**
   * A random ID that distinguishes this leader's routing table versions from those of other
   * leaders.
   */
  readonly #epochId: string;
  /** Incremented when this server loses leadership. */
  #term = 0;
  #armed = false;
  /** Whether any node has requested the node addresses. Until then they are not computed. */
  #servesAddresses = false;
  /** The time after which nodes that have not polled are assumed to route no traffic. */
  #knownAt = 0;
  #closed = false;
  /** The table update in progress. The table must not be used until it has finished. */
  #update: Promise<void> | undefined;
  /** The store index that the table reflects. */
  #appliedIndex = -1;
  #appliedGeneration: number | undefined;

  readonly #onPoll: ((request: RoutingUpdateRequest) => void) | undefined;

  constructor(context: OrchestratorContext, onPoll?: (request: RoutingUpdateRequest) => void) {
    this.#onPoll = onPoll;
    this.#context = context;
    this.#nodes = new Condition(context.platform.clock);
    this.#tasks = new Condition(context.platform.clock);
    this.#epochId = generateSwarmId(context.platform.random);
  }

  /**
   * Starts serving the routing table when this server becomes leader. The new leader does not know
   * which nodes route traffic until they poll, which they do promptly.
   */
  open(): void {
    this.#closed = false;
    this.#knownAt = this.#context.platform.clock.now() + ROUTING_FIRST_POLL_GRACE_MS;
  }

  /**
   * Fails current and future polls when this server loses leadership. A pending poll would delay
   * process exit.
   */
  close(): void {
    this.#closed = true;
    this.#term += 1;
    for (const { gone } of this.#subscribers.values()) gone?.[Symbol.dispose]();
    this.#subscribers.clear();
    this.#applied.clear();
    this.#nodes.notify();
    this.#tasks.notify();
  }

  /**
   * Returns why a published port such as `8080/tcp` is not open on a node, or an empty string if no
   * error is known.
   */
  getPortError(nodeId: string, port: string): string {
    return this.#subscribers.get(nodeId)?.closed[port] ?? "";
  }

  /** Returns the ID and the error of each node on which a port such as `8080/tcp` is not open. */
  listPortErrors(port: string): ReadonlyMap<string, string> {
    const errors = new Map<string, string>();
    for (const [nodeId, { closed }] of this.#subscribers)
      if (closed[port] !== undefined) errors.set(nodeId, closed[port]);
    return errors;
  }

  /** Returns the errors of each node's closed ports, by node ID. */
  listClosedPorts(): ReadonlyMap<string, Subscriber["closed"]> {
    return new Map([...this.#subscribers].map(([nodeId, { closed }]) => [nodeId, closed]));
  }

  /** Calls `listener` with each port whose errors change, until the result is disposed of. */
  watchPortErrors(listener: (port: string) => void): Disposable {
    return this.#portListeners.add(listener);
  }

  #setPortErrors(subscriber: Subscriber, closed: Subscriber["closed"]): void {
    const before = subscriber.closed;
    subscriber.closed = closed;
    for (const port of Object.keys({ ...before, ...closed }))
      if (before[port] !== closed[port]) this.#portListeners.emit(port);
  }

  async changes(request: RoutingUpdateRequest): Promise<RoutingTableUpdate> {
    this.#onPoll?.(request);
    const { nodeId, seen, busy, closed = {}, nodesDigest, waitMs } = request;
    const [name, version] = seen.split("/");
    const known = name === this.#epochId ? Number(version) : 0;
    const subscriber = this.#subscribers.get(nodeId) ?? {
      version: 0,
      busy: new Set(),
      busySince: 0,
      closed: {},
      waiting: 0,
      gone: undefined,
    };
    this.#subscribers.set(nodeId, subscriber);
    subscriber.gone?.[Symbol.dispose]();
    if (!this.#closed && this.#context.view().nodes.get(nodeId)) this.#applied.set(nodeId, known);
    // A restarted agent has no table yet, and so lists all of its proxy's tasks.
    if (subscriber.busy.size === 0 || subscriber.version === 0)
      subscriber.busySince = this.#context.platform.clock.now();
    subscriber.version = known;
    subscriber.busy = new Set(busy);
    this.#setPortErrors(subscriber, closed);
    subscriber.waiting += 1;
    this.#servesAddresses ||= nodesDigest !== undefined;
    this.#tasks.notify();
    const nodes = () =>
      nodesDigest === undefined
        ? undefined
        : this.#addresses.since(this.#context.view(), nodesDigest);
    await this.#waitUntil(() => this.#table.version > known || nodes()?.addresses !== undefined, {
      waitMs,
      waiters: this.#nodes,
    });
    subscriber.waiting -= 1;
    if (subscriber.waiting === 0) {
      subscriber.gone = this.#context.platform.clock.after(ROUTING_WATCHER_IDLE_TIMEOUT_MS, () => {
        if (this.#subscribers.get(nodeId) === subscriber) this.#subscribers.delete(nodeId);
        this.#setPortErrors(subscriber, {});
        this.#tasks.notify();
      });
    }
    while (this.#update !== undefined) await this.#update;
    const addresses = nodes();
    const { ingress, ...changes } = this.#table.since(known);
    // Only current members of the cluster receive private keys.
    const isMember = this.#context.view().nodes.get(nodeId) !== undefined;
    return {
      seen: `${this.#epochId}/${this.#table.version}`,
      ...changes,
      ...(ingress && {
        ingress: isMember ? ingress : { routes: ingress.routes, certificates: [] },
      }),
      ...(addresses && { nodes: addresses }),
    };
  }

  /**
   * Removes a task from the routing table and waits for nodes to drain it. The wait for
   * acknowledgements is short, because a node may be hung.
   */
  async retire({
    taskId,
    waitMs,
  }: {
    readonly taskId: string;
    readonly waitMs: number;
  }): Promise<boolean> {
    await this.#refresh();
    while (this.#update !== undefined) await this.#update;
    const version = this.#table.retire(taskId);
    this.#nodes.notify();
    await this.#waitForFirstPolls(waitMs);
    const isAcknowledged = await this.#waitForAll(
      ({ version: known }) => known >= version,
      Math.min(waitMs, ROUTING_ACK_TIMEOUT_MS),
    );
    return (await this.#waitForAll(({ busy }) => !busy.has(taskId), waitMs)) && isAcknowledged;
  }

  /**
   * Waits until every node that is not down has applied the current state, or for about `waitMs`.
   * This includes nodes that have not polled lately, because a proxy serves through a restart.
   */
  async waitForNodes(waitMs: number = ROUTING_WATCHER_IDLE_TIMEOUT_MS): Promise<void> {
    await this.#waitForFirstPolls(waitMs);
    await this.#refresh();
    const { version } = this.#table;
    const isApplied = (): boolean =>
      [...this.#context.view().nodes.entries()].every(
        ([id, { status }]) =>
          status.state === "down" || (this.#subscribers.get(id)?.version ?? -1) >= version,
      );
    await this.#waitUntil(isApplied, { waitMs, waiters: this.#tasks });
  }

  /** Returns a check of whether a node has stopped routing to the tasks that are gone by now. */
  async createRemovalCheck(): Promise<RemovalCheck> {
    await this.#refresh();
    const { lastRemoval } = this.#table;
    return ({ id }, wasStale) =>
      (this.#applied.get(id) ?? 0) >= lastRemoval && !(wasStale && this.#mayBeConnecting(id));
  }

  /** Reports whether a node may still repeat an attempt to connect to a task that it has removed. */
  #mayBeConnecting(nodeId: string): boolean {
    const { busy, busySince = 0 } = this.#subscribers.get(nodeId) ?? {};
    const busyMs = this.#context.platform.clock.now() - busySince;
    return busy !== undefined && busy.size > 0 && busyMs < ROUTING_CONNECT_ATTEMPTS_MS;
  }

  async #waitForFirstPolls(waitMs: number): Promise<void> {
    const { clock } = this.#context.platform;
    if (clock.now() < this.#knownAt)
      await sleepUnlessAborted(clock, Math.min(waitMs, this.#knownAt - clock.now()));
  }

  /** Waits like `#waitUntil`, for a condition to hold on every node that is not down. */
  #waitForAll(condition: (subscriber: Subscriber) => boolean, waitMs: number): Promise<boolean> {
    const holds = (): boolean =>
      [...this.#subscribers].every(
        ([nodeId, subscriber]) => condition(subscriber) || this.#isDown(nodeId),
      );
    return this.#waitUntil(holds, { waitMs, waiters: this.#tasks });
  }

  #isDown(nodeId: string): boolean {
    return (this.#context.view().nodes.get(nodeId)?.status.state ?? "down") === "down";
  }

  /**
   * Resolves to `true` when the condition holds, or `false` on timeout. Rejects with code
   * `unavailable` if this server loses leadership.
   */
  async #waitUntil(
    condition: () => boolean,
    { waitMs, waiters }: { readonly waitMs: number; readonly waiters: Condition },
  ): Promise<boolean> {
    const { clock } = this.#context.platform;
    const end = clock.now() + waitMs;
    for (const term = this.#term; ; ) {
      if (!this.#closed) await this.#refresh();
      if (this.#closed || this.#term !== term)
        throw new KvorumError("unavailable", "The leader has changed; retry the request");
      if (condition()) return true;
      const leftMs = end - clock.now();
      if (leftMs <= 0) return false;
      this.#arm();
      // The store may have changed while the table was being updated.
      if (this.#context.view().index > this.#appliedIndex) this.#refreshInBackground();
      await waiters.next(leftMs);
    }
  }

  #addressesChanged(): boolean {
    if (!this.#servesAddresses) return false;
    const before = this.#announcedDigest;
    this.#announcedDigest = this.#addresses.since(this.#context.view(), before).digest;
    return this.#announcedDigest !== before;
  }

  /** Brings the table up to date with the store, and wakes the waiting nodes if it has changed. */
  async #refresh(): Promise<void> {
    const { index } = this.#context.view();
    while (this.#update !== undefined) await this.#update;
    // Callers that waited for the same update share the next one.
    if (this.#appliedIndex >= index) return;
    const view = this.#context.view();
    const { version } = this.#table;
    const generation = this.#context.stateGeneration?.();
    if (generation !== (this.#appliedGeneration ?? generation)) this.#table.markRestore(view.index);
    this.#appliedGeneration = generation;
    const slices = new TimeSlicer(this.#context.platform.clock);
    this.#update = slices.drive(this.#table.applyViewInSteps(view)).finally(() => {
      this.#update = undefined;
      this.#appliedIndex = view.index;
      if (this.#table.version === version && !this.#addressesChanged()) return;
      this.#nodes.notify();
      this.#tasks.notify();
    });
    await this.#update;
  }

  #refreshInBackground(): void {
    runInBackground(this.#refresh(), (error) => {
      // The update performs no I/O, so a failure is a bug.
      throw error;
    });
  }

  /** Updates the table after each change to the store, for as long as a caller is waiting. */
  #arm(): void {
    if (this.#armed) return;
    this.#armed = true;
    // Kubernetes objects count too, because they reserve hosts and close paths without a route row.
    this.#context.onceChanged(() => {
      this.#armed = false;
      if (!this.#nodes.hasWaiters && !this.#tasks.hasWaiters) return;
      this.#arm();
      this.#refreshInBackground();
    }, WORKLOAD_TABLES);
  }
}

/**
 * Lists the addresses of the cluster's nodes. The digest depends only on the addresses, so agents
 * do not download the list again after a leader change.
 */
class NodeAddressList {
  #nodes: WorkloadStateView["nodes"] | undefined;
  #list: Required<NodeAddresses> = { digest: "", addresses: [] };

  /**
   * Returns the node addresses and their digest. The addresses are omitted if the caller's `digest`
   * is still current.
   */
  since({ nodes }: Pick<WorkloadStateView, "nodes">, digest: string): NodeAddresses {
    if (this.#hasChanged(nodes)) {
      const unique = new Set([...nodes.entries()].map(([, { status }]) => status.address));
      const addresses = [...unique].filter((address) => address !== "").sort();
      this.#list = {
        digest: createHash("sha256").update(addresses.join()).digest("base64url"),
        addresses,
      };
    }
    this.#nodes = nodes;
    return digest === this.#list.digest ? { digest } : this.#list;
  }

  #hasChanged(nodes: WorkloadStateView["nodes"]): boolean {
    if (this.#nodes === undefined) return true;
    if (this.#nodes === nodes) return false;
    for (const { before, after } of diffTrees(this.#nodes, nodes))
      if (before?.status.address !== after?.status.address) return true;
    return false;
  }
}
