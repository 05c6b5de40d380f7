import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/background.ts";
import type { KnownServer, ServerList } from "./server-list.ts";

/** Age of an unanswered call at which its server is probed. */
const PROBE_AFTER_MS = 250;
/** Together with `PROBE_AFTER_MS`, short enough that a DNS client's first retry succeeds. */
const PROBE_TIMEOUT_MS = 500;
/**
 * Timeout of the second probe, after which blocking queries move too. There can be thousands, so a
 * short pause of their server must not send them all to the next one.
 */
const CONFIRMATION_TIMEOUT_MS = 1_000;

interface PendingRead {
  readonly server: KnownServer;
  readonly isBlocking: boolean;
  readonly interrupt: () => void;
}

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
  /** True while a call is being timed. One sample at a time is enough. */
  #isWatching = false;
  readonly #reads = new Set<PendingRead>();
  /** The names of the servers that are being probed. */
  readonly #probed = new Set<string>();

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
      this.#isWatching = false;
      runInBackground(this.#failOverIfStalled(server), crashOnBug);
    });
    const onSettled = (): void => {
      if (isLate) return;
      rpc.deadlines.cancel(deadline);
      this.#isWatching = false;
    };
    response.then(onSettled, onSettled);
  }

  /**
   * Probes a server if reads are pending on it. A blocking query is expected to wait, so its
   * latency does not show whether the server is unresponsive.
   */
  suspect(name: string): void {
    const server = this.#options.servers.all.find((known) => known.name === name);
    if (server !== undefined && this.#findReads(server).length > 0)
      runInBackground(this.#failOverIfStalled(server), crashOnBug);
  }

  /** Interrupts the read if the agent fails over to another server before `response` settles. */
  trackRead(read: PendingRead, response: Promise<unknown>): void {
    this.#reads.add(read);
    const forget = (): void => void this.#reads.delete(read);
    response.then(forget, forget);
  }

  #findReads({ name }: KnownServer): readonly PendingRead[] {
    return [...this.#reads].filter(({ server }) => server.name === name);
  }

  /** Moves only to a server that responds in time, so that a slow network causes no rotation. */
  async #failOverIfStalled(server: KnownServer): Promise<void> {
    const { servers } = this.#options;
    if (this.#probed.has(server.name)) return;
    this.#probed.add(server.name);
    try {
      if (await this.#probe(server)) return;
      const next = servers.all.find(({ name }) => name !== server.name);
      if (next === undefined) return;
      if (!(await this.#probe(next))) return servers.markFailed(next);
      servers.markFailed(server);
      for (const read of this.#findReads(server)) if (!read.isBlocking) read.interrupt();
      if (await this.#probe(server, CONFIRMATION_TIMEOUT_MS)) return;
      for (const read of this.#findReads(server)) read.interrupt();
    } finally {
      this.#probed.delete(server.name);
    }
  }

  /** Returns whether the server answers a call that needs neither a leader nor a token. */
  async #probe({ address }: KnownServer, timeoutMs = PROBE_TIMEOUT_MS): Promise<boolean> {
    const { rpc, datacenter } = this.#options;
    try {
      await rpc.call({ address, datacenter }, "Status.Leader", { datacenter: "" }, { timeoutMs });
      return true;
    } catch (error) {
      crashOnBug(error);
      return false;
    }
  }
}
