import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/background.ts";
import type { KnownServer, ServerList } from "./server-list.ts";

/** Age of an unanswered call at which its server is probed. */
const PROBE_AFTER_MS = 250;
/** Together with `PROBE_AFTER_MS`, short enough that a DNS client's first retry succeeds. */
const PROBE_TIMEOUT_MS = 500;

interface StallDetectorOptions {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly datacenter: string;
}

/**
 * Sends new calls elsewhere when a server stops responding without closing its connection, as after
 * a power failure. Gossip and the connection's idle timeout take several seconds to detect that.
 * Only idempotent calls are interrupted, so suspecting a healthy server fails no request.
 */
export class StallDetector {
  readonly #options: StallDetectorOptions;
  /** True while a call is being timed or a probe is running. One sample at a time is enough. */
  #isWatching = false;
  /** The functions that interrupt pending reads, with the name of each read's server. */
  readonly #reads = new Map<() => void, string>();

  constructor(options: StallDetectorOptions) {
    this.#options = options;
  }

  /** Probes the server if `response`, which is not that of a blocking query, is late. */
  watch(server: KnownServer, response: Promise<unknown>): void {
    const { rpc, servers } = this.#options;
    if (this.#isWatching || servers.size < 2) return;
    this.#isWatching = true;
    let isLate = false;
    const deadline = rpc.deadlines.add(PROBE_AFTER_MS, () => {
      isLate = true;
      runInBackground(this.#failOverIfStalled(server), crashOnBug);
    });
    const onSettled = (): void => {
      if (isLate) return;
      rpc.deadlines.cancel(deadline);
      this.#isWatching = false;
    };
    response.then(onSettled, onSettled);
  }

  /** Calls `interrupt` if the agent fails over to another server before `response` settles. */
  trackRead(server: KnownServer, response: Promise<unknown>, interrupt: () => void): void {
    this.#reads.set(interrupt, server.name);
    const forget = (): void => void this.#reads.delete(interrupt);
    response.then(forget, forget);
  }

  /** Moves only to a server that responds in time, so that a slow network causes no rotation. */
  async #failOverIfStalled(server: KnownServer): Promise<void> {
    const { servers } = this.#options;
    try {
      if (await this.#probe(server)) return;
      const next = servers.all.find(({ name }) => name !== server.name);
      if (next === undefined) return;
      if (!(await this.#probe(next))) return servers.markFailed(next);
      servers.markFailed(server);
      for (const [interrupt, name] of this.#reads) if (name === server.name) interrupt();
    } finally {
      this.#isWatching = false;
    }
  }

  /** Returns whether the server answers a call that needs neither a leader nor a token. */
  async #probe({ address }: KnownServer): Promise<boolean> {
    const { rpc, datacenter } = this.#options;
    try {
      const options = { timeoutMs: PROBE_TIMEOUT_MS };
      await rpc.call({ address, datacenter }, "Status.Leader", { datacenter: "" }, options);
      return true;
    } catch (error) {
      crashOnBug(error);
      return false;
    }
  }
}
