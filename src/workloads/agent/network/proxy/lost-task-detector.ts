import { connect, type Socket } from "node:net";
import type { Clock } from "../../../../lib/platform/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import { LOST_TASK_CHECK_INTERVAL_MS, LOST_TASK_PROBE_TIMEOUT_MS } from "./limits.ts";

const UNREACHABLE_CODES = new Set(["EHOSTUNREACH", "ENETUNREACH"]);

/** An HTTP request, an upgraded connection, or a connection to a published port. */
export interface WatchedConnection {
  readonly socket: { destroy(): void };
  readonly backend: ProxyBackend;
  readonly getBalancer: () => { readonly backends: readonly ProxyBackend[] };
}

/**
 * Closes the connections whose task is unreachable, once it has left the routing table or may be lost.
 * A failed node resets no connections, and TCP takes up to 15 minutes to time out. A task that is
 * draining or not ready accepts or refuses a probe, so its connections continue. It is probed at
 * doubling intervals, because servers such as MySQL block a host after many empty connections.
 */
export class LostTaskDetector implements Disposable {
  readonly #clock: Clock;
  readonly #dial: (backend: ProxyBackend) => Socket;
  readonly #connections = new Set<WatchedConnection>();
  /** Probes in progress, by task ID. */
  readonly #probes = new Map<string, Socket>();
  /** The number of consecutive checks that found a task outside the routing table, by task ID. */
  #absences = new Map<string, number>();
  #timer: Disposable | undefined;

  constructor(clock: Clock, dial = ({ host, port }: ProxyBackend) => connect({ host, port })) {
    this.#clock = clock;
    this.#dial = dial;
  }

  add(connection: WatchedConnection): void {
    this.#connections.add(connection);
    this.#scheduleCheck();
  }

  delete(connection: WatchedConnection): void {
    this.#connections.delete(connection);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    for (const probe of this.#probes.values()) probe.destroy();
  }

  #scheduleCheck(): void {
    this.#timer ??= this.#clock.after(LOST_TASK_CHECK_INTERVAL_MS, () => {
      this.#timer = undefined;
      this.#check();
      if (this.#connections.size > 0) this.#scheduleCheck();
    });
  }

  #check(): void {
    const previous = this.#absences;
    this.#absences = new Map();
    const checked = new Set<ProxyBackend>();
    for (const connection of this.#connections) {
      const { backend } = connection;
      const { taskId } = backend;
      if (checked.has(backend) || this.#absences.has(taskId)) continue;
      checked.add(backend);
      if (isRouted(connection)) continue;
      const count = (previous.get(taskId) ?? 0) + 1;
      this.#absences.set(taskId, count);
      if (Number.isInteger(Math.log2(count)) && !this.#probes.has(taskId)) this.#probe(backend);
    }
  }

  #probe(backend: ProxyBackend): void {
    const probe = this.#dial(backend);
    this.#probes.set(backend.taskId, probe);
    const timeout = this.#clock.after(LOST_TASK_PROBE_TIMEOUT_MS, () => {
      probe.destroy();
      this.#abortConnections(backend);
    });
    probe.once("connect", () => probe.destroy());
    probe.on("error", ({ code = "" }: NodeJS.ErrnoException) => {
      if (UNREACHABLE_CODES.has(code)) this.#abortConnections(backend);
    });
    probe.once("close", () => {
      timeout[Symbol.dispose]();
      this.#probes.delete(backend.taskId);
    });
  }

  #abortConnections({ taskId, port }: ProxyBackend): void {
    for (const connection of this.#connections) {
      const { backend, socket } = connection;
      if (backend.taskId === taskId && backend.port === port && !isRouted(connection))
        socket.destroy();
    }
  }
}

function isRouted({ backend, getBalancer }: WatchedConnection): boolean {
  return getBalancer().backends.some(
    ({ taskId, mayBeLost }) => taskId === backend.taskId && !mayBeLost,
  );
}
