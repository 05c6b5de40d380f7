import { connect } from "node:net";
import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { CONNECT_TIMEOUT_MS, type ProxyBackend } from "../proxy/index.ts";
import { REFUSAL_GRACE_MS, REFUSAL_PROBE_INTERVAL_MS } from "./limits.ts";

/**
 * Finds the upstreams whose tasks all keep refusing connections. Probing starts with a failed
 * request and ends when a task no longer refuses, so a working route costs nothing.
 */
export class RefusalDetector implements Disposable {
  readonly #clock: Clock;
  readonly #probe: typeof probeForRefusal;
  /** The upstreams that are being probed, by key. Each has at most one probe in progress. */
  readonly #suspects = new Map<string, { isRefusing: boolean; readonly end: AbortController }>();
  #isDisposed = false;

  constructor(clock: Clock, probe = probeForRefusal) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** The keys of the upstreams of which every task has refused for the grace period. */
  get refusing(): readonly string[] {
    return [...this.#suspects].flatMap(([key, { isRefusing }]) => (isRefusing ? [key] : []));
  }

  /** Starts probing an upstream, unless it is being probed already. */
  suspect(key: string, listBackends: () => readonly ProxyBackend[]): void {
    if (!this.#isDisposed && !this.#suspects.has(key))
      runInBackground(this.#watch(key, listBackends), crashOnBug);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const { end } of this.#suspects.values()) end.abort();
  }

  async #watch(key: string, listBackends: () => readonly ProxyBackend[]): Promise<void> {
    const suspect = { isRefusing: false, end: new AbortController() };
    const { signal } = suspect.end;
    this.#suspects.set(key, suspect);
    // Each task gets its own grace period, because a replacement may still be starting.
    let since = new Map<string, number>();
    try {
      for (;;) {
        await sleepUnlessAborted(this.#clock, REFUSAL_PROBE_INTERVAL_MS, signal);
        const backends = listBackends();
        if (backends.length === 0) return;
        for (const backend of backends.flatMap((one) => [one, one.fallback ?? []].flat()))
          if (signal.aborted || !(await this.#probe(this.#clock, backend, signal))) return;
        const now = this.#clock.now();
        since = new Map(backends.map(({ taskId }) => [taskId, since.get(taskId) ?? now]));
        suspect.isRefusing = [...since.values()].every((time) => now - time >= REFUSAL_GRACE_MS);
      }
    } finally {
      this.#suspects.delete(key);
    }
  }
}

/**
 * Reports whether a task refuses a connection. One that is closed at once without data counts too,
 * because Docker's userland proxy accepts a connection before it tries the container.
 */
function probeForRefusal(
  clock: Clock,
  { host, port }: ProxyBackend,
  signal: AbortSignal,
): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const finish = (isRefused: boolean): void => {
      timeout[Symbol.dispose]();
      signal.removeEventListener("abort", cancel);
      socket.destroy();
      resolve(isRefused);
    };
    const cancel = (): void => finish(false);
    const timeout = clock.after(CONNECT_TIMEOUT_MS, cancel);
    signal.addEventListener("abort", cancel);
    socket.once("data", cancel);
    socket.once("end", () => finish(true));
    socket.on("error", ({ code }: NodeJS.ErrnoException) =>
      finish(code === "ECONNREFUSED" || code === "ECONNRESET"),
    );
  });
}
