import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import type { KnownServer } from "../server-list.ts";
import { type ProbeOptions, probeServer } from "./server-probe.ts";
import { hasLeader, isFarther } from "./server-ranking.ts";

/** How often a calling agent looks at the round trips, and how often it may query the servers. */
const SURVEY_INTERVAL_MS = 1_000;
const COMPARISON_INTERVAL_MS = 10_000;
/** A server lags if it needs longer than this to apply what another has applied. */
const MAX_LAG_MS = 1_000;
const QUERY_TIMEOUT_MS = 1_000;

export interface NearServerOptions extends ProbeOptions {
  /** Returns the round trip that gossip has measured to a server, if it has probed it yet. */
  readonly getRoundTripMs?: (name: string) => number | undefined;
}

/**
 * Reports the servers' round trips to the list, and whether a near server keeps up with a far one.
 * It sends nothing while all servers are about equally near.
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
    const { servers, getRoundTripMs } = this.#options;
    const measured = servers.all.map((server) => ({
      server,
      roundTripMs: getRoundTripMs?.(server.name),
    }));
    const far = measured.filter((each) => measured.some((other) => isFarther(each, other)));
    const near = measured.filter((each) => !far.includes(each));
    for (const each of measured) {
      const { server, roundTripMs } = each;
      // Only a near server is compared, so any other would keep its old result.
      const isCompared = far.length > 0 && near.includes(each);
      servers.record(server, isCompared ? { roundTripMs } : { roundTripMs, isLagging: false });
    }
    const reference = far[0]?.server;
    this.#nextSurveyAt = now + (reference ? COMPARISON_INTERVAL_MS : SURVEY_INTERVAL_MS);
    const candidates = near.map(({ server }) => server);
    if (reference !== undefined) runInBackground(this.#compare(candidates, reference), crashOnBug);
  }

  /** Measures the lag of near servers, until one keeps up. */
  async #compare(near: readonly KnownServer[], far: KnownServer): Promise<void> {
    const { rpc, servers } = this.#options;
    const wanted = await this.#fetchAppliedIndex(far);
    for (const server of near) {
      let applied = await this.#fetchAppliedIndex(server);
      if (applied !== undefined && applied < (wanted ?? 0)) {
        await new Promise<void>((resolve) => rpc.deadlines.add(MAX_LAG_MS, resolve));
        applied = await this.#fetchAppliedIndex(server);
      }
      const isLagging = wanted !== undefined && (applied ?? 0) < wanted;
      servers.record(server, { isLagging });
      if (!isLagging) return;
    }
  }

  /** Returns the index of a server's state, or `undefined` if it is silent or has no leader. */
  async #fetchAppliedIndex(server: KnownServer): Promise<number | undefined> {
    const { rpc, datacenter } = this.#options;
    const to = { address: server.address, datacenter };
    const [{ health }, stats] = await Promise.all([
      probeServer(this.#options, server),
      rpc.call(to, "Status.Server", {}, { timeoutMs: QUERY_TIMEOUT_MS }).catch(crashOnBug),
    ]);
    return hasLeader(health) && stats ? (stats.raft?.appliedIndex ?? stats.lastIndex) : undefined;
  }
}
