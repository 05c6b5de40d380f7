import { connect, type Socket } from "node:net";
import type { Clock } from "../../../lib/platform/index.ts";
import type { ProxyBackend } from "../proxy/index.ts";
import { LOST_TASK_CHECK_INTERVAL_MS, LOST_TASK_PROBE_TIMEOUT_MS } from "./limits.ts";

const UNREACHABLE_CODES = new Set(["EHOSTUNREACH", "ENETUNREACH"]);

interface ActiveRequest {
  readonly socket: Socket;
  readonly backend: ProxyBackend;
  readonly getBalancer: () => { readonly backends: readonly ProxyBackend[] };
}

/**
 * Closes the connections of requests whose task has left the routing table and is unreachable.
 * A failed node resets no connections, and TCP takes up to 15 minutes to time out. A task that is
 * draining or not ready accepts or refuses a probe, so its requests continue.
 */
export class LostTaskDetector implements Disposable {
  readonly #clock: Clock;
  readonly #dial: (backend: ProxyBackend) => Socket;
  readonly #requests = new Set<ActiveRequest>();
  /** Probes in progress, by task ID. */
  readonly #probes = new Map<string, Socket>();
  #timer: Disposable | undefined;

  constructor(clock: Clock, dial = ({ host, port }: ProxyBackend) => connect({ host, port })) {
    this.#clock = clock;
    this.#dial = dial;
  }

  add(request: ActiveRequest): void {
    this.#requests.add(request);
    this.#scheduleCheck();
  }

  delete(request: ActiveRequest): void {
    this.#requests.delete(request);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    for (const probe of this.#probes.values()) probe.destroy();
  }

  #scheduleCheck(): void {
    this.#timer ??= this.#clock.after(LOST_TASK_CHECK_INTERVAL_MS, () => {
      this.#timer = undefined;
      const checked = new Set(this.#probes.keys());
      for (const request of this.#requests) {
        if (checked.has(request.backend.taskId)) continue;
        checked.add(request.backend.taskId);
        if (!isRouted(request)) this.#probe(request.backend);
      }
      if (this.#requests.size > 0) this.#scheduleCheck();
    });
  }

  #probe(backend: ProxyBackend): void {
    const probe = this.#dial(backend);
    this.#probes.set(backend.taskId, probe);
    const timeout = this.#clock.after(LOST_TASK_PROBE_TIMEOUT_MS, () => {
      probe.destroy();
      this.#abortRequests(backend);
    });
    probe.once("connect", () => probe.destroy());
    probe.on("error", ({ code = "" }: NodeJS.ErrnoException) => {
      if (UNREACHABLE_CODES.has(code)) this.#abortRequests(backend);
    });
    probe.once("close", () => {
      timeout[Symbol.dispose]();
      this.#probes.delete(backend.taskId);
    });
  }

  #abortRequests({ taskId, port }: ProxyBackend): void {
    for (const request of this.#requests) {
      const { backend, socket } = request;
      if (backend.taskId === taskId && backend.port === port && !isRouted(request))
        socket.destroy();
    }
  }
}

function isRouted({ backend, getBalancer }: ActiveRequest): boolean {
  return getBalancer().backends.some(({ taskId }) => taskId === backend.taskId);
}
