import { SetMap } from "../../../../lib/util/collections/set-map.ts";
import type { ProxyBackend, RoundRobinBalancer } from "./balancer.ts";
import type { LostTaskDetector, WatchedConnection } from "./lost-task-detector.ts";
import type { ProxiedConnection } from "./node-relay.ts";

/**
 * Maximum number of concurrent proxied connections per process. Each uses two file descriptors and
 * about 10 KB.
 */
const MAX_PROXIED_CONNECTIONS = 16_384;

type Relay = Pick<ProxiedConnection, "isBusy" | "isClosed" | "reset">;

/** Tracks the connections that this process is proxying, and their tasks. */
export class ProxiedConnectionTracker {
  /** Task ID of each relay, or `undefined` if no task is assigned yet. */
  readonly #tasks = new Map<Relay, string | undefined>();
  readonly #byTask = new SetMap<string, Relay>();
  readonly #watched = new Map<Relay, WatchedConnection>();
  readonly #lostTasks: LostTaskDetector;

  constructor(lostTasks: LostTaskDetector) {
    this.#lostTasks = lostTasks;
  }

  /** Registers a relay. Returns `false` if the connection limit is reached. */
  add(relay: Relay): boolean {
    if (this.#tasks.size >= MAX_PROXIED_CONNECTIONS) return false;
    this.#tasks.set(relay, undefined);
    return true;
  }

  /** Assigns a relay to the task that it is about to connect to. */
  assign(relay: Relay, taskId: string): void {
    if (!this.#tasks.has(relay)) return;
    this.#unassign(relay);
    this.#tasks.set(relay, taskId);
    this.#byTask.add(taskId, relay);
  }

  /** Resets a connected relay once its task has left the balancer and is unreachable. */
  watch(relay: Relay, backend: ProxyBackend, balancer: Pick<RoundRobinBalancer, "backends">): void {
    if (relay.isClosed) return;
    const socket = { destroy: () => relay.reset() };
    const watched = { socket, backend, getBalancer: () => balancer };
    this.#watched.set(relay, watched);
    this.#lostTasks.add(watched);
  }

  remove(relay: Relay): void {
    const watched = this.#watched.get(relay);
    if (watched !== undefined) this.#lostTasks.delete(watched);
    this.#watched.delete(relay);
    this.#unassign(relay);
    this.#tasks.delete(relay);
  }

  get size(): number {
    return this.#tasks.size;
  }

  /** IDs of the tasks that a client is waiting for. */
  get activeTasks(): readonly string[] {
    return [...this.#byTask]
      .filter(([, relays]) => [...relays].some((relay) => relay.isBusy))
      .map(([taskId]) => taskId);
  }

  closeAll(): void {
    this.#lostTasks[Symbol.dispose]();
    for (const relay of [...this.#tasks.keys()]) relay.reset();
  }

  #unassign(relay: Relay): void {
    const taskId = this.#tasks.get(relay);
    if (taskId !== undefined) this.#byTask.delete(taskId, relay);
  }
}
