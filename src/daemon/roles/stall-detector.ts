import type { Deadline, RpcTransport } from "../../cluster/rpc/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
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
/** Interval for probing the servers of blocking queries, whose latency cannot reveal a stall. */
const POLL_INTERVAL_MS = 5_000;

type ServerHealth = "healthy" | "leaderless" | "silent";

interface PendingCall {
  readonly server: KnownServer;
  readonly isBlocking: boolean;
  /** Makes the call move to the next server. It is `undefined` if the call may not move. */
  readonly interrupt: (() => void) | undefined;
}

interface StallDetectorOptions {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly datacenter: string;
}

/**
 * Sends calls elsewhere when a server loses its leader, or stops responding without closing its
 * connection. Gossip and the idle timeout miss the former, and take seconds to detect the latter.
 * Only idempotent calls are interrupted, so suspecting a healthy server fails no request.
 */
export class StallDetector {
  readonly #options: StallDetectorOptions;
  /** The call that is being timed. One sample at a time is enough. */
  #sample: { readonly id: number; readonly deadline: Deadline } | undefined;
  #isPollScheduled = false;
  /** The calls that may fail over to another server. */
  readonly #reads = new IdTable<PendingCall>();
  #lastId = 0;
  /** The names of the servers that are being probed. */
  readonly #probed = new Set<string>();

  constructor(options: StallDetectorOptions) {
    this.#options = options;
  }

  /**
   * Tracks a call until `end` is called with the returned ID. Probes the server if the call is late,
   * and interrupts the call if the agent then fails over to another server.
   */
  begin(call: PendingCall): number {
    const { rpc, servers } = this.#options;
    const id = ++this.#lastId;
    if (call.interrupt !== undefined) {
      this.#reads.set(id, call);
      if (call.isBlocking) this.#schedulePoll();
    }
    if (call.isBlocking || this.#sample !== undefined || servers.size < 2) return id;
    const deadline = rpc.deadlines.add(PROBE_AFTER_MS, () => {
      this.#sample = undefined;
      this.check(call.server);
    });
    this.#sample = { id, deadline };
    return id;
  }

  end(id: number): void {
    this.#reads.delete(id);
    if (this.#sample?.id !== id) return;
    this.#options.rpc.deadlines.cancel(this.#sample.deadline);
    this.#sample = undefined;
  }

  /**
   * Probes a server if reads are pending on it. A blocking query is expected to wait, so its
   * latency does not show whether the server is unresponsive.
   */
  suspect(name: string): void {
    const server = this.#options.servers.all.find((known) => known.name === name);
    if (server !== undefined && this.#findReads(server).length > 0) this.check(server);
  }

  #findReads({ name }: KnownServer): readonly PendingCall[] {
    return this.#reads.values().filter(({ server }) => server.name === name);
  }

  #schedulePoll(): void {
    if (this.#isPollScheduled) return;
    this.#isPollScheduled = true;
    this.#options.rpc.deadlines.add(POLL_INTERVAL_MS, () => {
      this.#isPollScheduled = false;
      for (const { server } of this.#reads.values()) this.check(server);
      if (this.#reads.size > 0) this.#schedulePoll();
    });
  }

  /** Probes a server, and moves its calls if another server is in better health. */
  check(server: KnownServer): void {
    const { servers } = this.#options;
    const hasAlternative = servers.size > 1 || servers.first?.name !== server.name;
    if (!hasAlternative || this.#probed.has(server.name)) return;
    this.#probed.add(server.name);
    const done = this.#failOverIfStalled(server).finally(() => this.#probed.delete(server.name));
    runInBackground(done, crashOnBug);
  }

  async #failOverIfStalled(server: KnownServer): Promise<void> {
    const { servers, rpc } = this.#options;
    const health = await this.#probe(server);
    if (health === "healthy") return;
    const next = await this.#findReplacement(server, health);
    if (next !== undefined) {
      servers.markFailed(server);
      servers.prefer(next);
      for (const read of this.#findReads(server)) if (!read.isBlocking) read.interrupt?.();
    }
    // The delay lets an election finish, and limits the probes while no server has a leader.
    if (health === "leaderless")
      await new Promise<void>((resolve) => rpc.deadlines.add(CONFIRMATION_TIMEOUT_MS, resolve));
    if (next === undefined) return;
    if ((await this.#probe(server, CONFIRMATION_TIMEOUT_MS)) === "healthy") return;
    for (const read of this.#findReads(server)) read.interrupt?.();
  }

  /**
   * Returns the first other server that has a leader. Failing that, a silent server is replaced by
   * the one that had a leader last, which is more likely to be in an election than to be cut off.
   */
  async #findReplacement(
    current: KnownServer,
    health: ServerHealth,
  ): Promise<KnownServer | undefined> {
    const others = this.#options.servers.all.filter(({ name }) => name !== current.name);
    const probes = others.map((server) => ({ server, result: this.#probe(server) }));
    const leaderless: KnownServer[] = [];
    for (const { server, result } of probes) {
      const otherHealth = await result;
      if (otherHealth === "healthy") return server;
      if (otherHealth === "leaderless") leaderless.push(server);
    }
    if (health !== "silent") return undefined;
    const contactsMs = await Promise.all(leaderless.map((one) => this.#fetchLastContactMs(one)));
    return leaderless[contactsMs.indexOf(Math.min(...contactsMs))];
  }

  /** Asks a server for its leader, which needs no token. */
  async #probe({ address }: KnownServer, timeoutMs = PROBE_TIMEOUT_MS): Promise<ServerHealth> {
    const { rpc, datacenter } = this.#options;
    const leader = await rpc
      .call({ address, datacenter }, "Status.Leader", { datacenter: "" }, { timeoutMs })
      .catch(crashOnBug);
    if (leader === undefined) return "silent";
    return leader === "" ? "leaderless" : "healthy";
  }

  async #fetchLastContactMs({ address }: KnownServer): Promise<number> {
    const { rpc, datacenter } = this.#options;
    const stats = await rpc
      .call({ address, datacenter }, "Status.Server", {}, { timeoutMs: PROBE_TIMEOUT_MS })
      .catch(crashOnBug);
    return stats?.lastContactMs ?? Number.POSITIVE_INFINITY;
  }
}
