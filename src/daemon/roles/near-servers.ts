import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import type { KnownServer, ServerList } from "./server-list.ts";

/** A server is far if its round trip exceeds another's by this factor, and then by this margin. */
const FAR_FACTOR = 2;
const FAR_MARGIN_MS = 5;
/** How often a calling agent looks at the round trips, and how often it may query the servers. */
const SURVEY_INTERVAL_MS = 1_000;
const COMPARISON_INTERVAL_MS = 10_000;
/** A server lags if it needs longer than this to apply what another has applied. */
const MAX_LAG_MS = 1_000;
const QUERY_TIMEOUT_MS = 1_000;

export interface NearServerOptions {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly datacenter: string;
  /** Returns the round trip that gossip has measured to a server, if it has probed it yet. */
  readonly getRoundTripMs?: (name: string) => number | undefined;
}

/**
 * Keeps a near server first in the list, as long as it has a leader and keeps up with a far one.
 * It does nothing while all servers are about equally near.
 */
export class NearServerFinder {
  readonly #options: NearServerOptions;
  #nextSurveyAt = Number.NEGATIVE_INFINITY;

  constructor(options: NearServerOptions) {
    this.#options = options;
  }

  /** Counts a call, and starts a comparison of the servers in the background if one is due. */
  recordCall(now: number): void {
    if (now < this.#nextSurveyAt) return;
    const { all } = this.#options.servers;
    const isFar = (server: KnownServer): boolean =>
      all.some((other) => this.#isFarther(server, other));
    const near = all.find((server) => !isFar(server));
    const far = all.find(isFar);
    this.#nextSurveyAt = now + (far === undefined ? SURVEY_INTERVAL_MS : COMPARISON_INTERVAL_MS);
    if (near !== undefined && far !== undefined)
      runInBackground(this.#choose(near, far), crashOnBug);
  }

  /** Shuffles the servers, but puts none first that is farther than the current one. */
  shuffle(): void {
    const { servers } = this.#options;
    const current = servers.first;
    servers.shuffle();
    const next = current && servers.all.find((server) => !this.#isFarther(server, current));
    if (next !== undefined) servers.prefer(next);
  }

  #isFarther(server: KnownServer, other: KnownServer): boolean {
    const { getRoundTripMs } = this.#options;
    const ms = getRoundTripMs?.(server.name) ?? 0;
    return ms > FAR_FACTOR * (getRoundTripMs?.(other.name) ?? ms) + FAR_MARGIN_MS;
  }

  async #choose(near: KnownServer, far: KnownServer): Promise<void> {
    const { rpc, servers } = this.#options;
    const wanted = await this.#fetchAppliedIndex(far);
    let applied = await this.#fetchAppliedIndex(near);
    if (applied !== undefined && applied < (wanted ?? 0)) {
      await new Promise<void>((resolve) => rpc.deadlines.add(MAX_LAG_MS, resolve));
      applied = await this.#fetchAppliedIndex(near);
    }
    if (applied !== undefined && applied >= (wanted ?? 0)) servers.prefer(near);
    // The next comparison tries another near server, if there is one.
    else if (wanted !== undefined) servers.markFailed(near);
  }

  /** Returns the index of a server's state, or `undefined` if it is silent or has no leader. */
  async #fetchAppliedIndex({ address }: KnownServer): Promise<number | undefined> {
    const { rpc, datacenter } = this.#options;
    const [to, options] = [{ address, datacenter }, { timeoutMs: QUERY_TIMEOUT_MS }];
    const [leader, stats] = await Promise.all([
      rpc
        .call(to, "Status.Leader", { datacenter: "", needsContact: true }, options)
        .catch(crashOnBug),
      rpc.call(to, "Status.Server", {}, options).catch(crashOnBug),
    ]);
    return leader && stats ? (stats.raft?.appliedIndex ?? stats.lastIndex) : undefined;
  }
}
