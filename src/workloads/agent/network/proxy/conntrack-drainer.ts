import { type Clock, type Logger, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { type Conntrack, getDestinationKey, type PortDestination } from "./conntrack.ts";
import { getPortChainName, type IpFamily, type RoutesByIptablesChain } from "./kernel-rules.ts";

/** Interval for polling conntrack while a task drains. */
const CONNTRACK_POLL_MS = 200;
/**
 * Fixed drain period that applies if the `conntrack` tool is missing, since open connections cannot
 * be listed without it.
 */
const FALLBACK_DRAIN_PERIOD_MS = 2_000;

export interface ConntrackDrainerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** If `undefined`, connections cannot be listed and each task gets a fixed drain period. */
  readonly conntrack: Pick<Conntrack, "flows" | "release"> | undefined;
}

interface Draining {
  readonly taskId: string;
  readonly key: string;
  readonly deadline: number;
}

/**
 * Drains tasks that were removed from the kernel's rules, for one IP version. NAT rules apply only
 * to the first packet of a flow, so UDP clients and unanswered connection attempts must be moved to
 * another task. Established connections are given time to finish.
 */
export class ConntrackDrainer implements Disposable {
  readonly #family: IpFamily;
  readonly #options: ConntrackDrainerOptions;
  readonly #draining = new Set<Draining>();
  readonly #abort = new AbortController();
  #chains: RoutesByIptablesChain = new Map();
  /**
   * Whether conntrack entries may still point to a removed task. Initially true, because a previous
   * agent process may have been killed before it deleted such entries.
   */
  #isStale = true;
  #isWatching = false;

  constructor(family: IpFamily, options: ConntrackDrainerOptions) {
    this.#family = family;
    this.#options = options;
  }

  /** IDs of tasks that are still draining. */
  get busy(): readonly string[] {
    const now = this.#options.clock.now();
    for (const task of this.#draining) if (now > task.deadline) this.#draining.delete(task);
    return [...this.#draining].map(({ taskId }) => taskId);
  }

  /** Records the rules that are now in the kernel and starts draining removed tasks. */
  update(chains: RoutesByIptablesChain): void {
    const { clock, conntrack, logger } = this.#options;
    for (const [name, route] of this.#chains) {
      const backends = chains.get(name)?.backends ?? [];
      if (backends === route.backends) continue;
      const remaining = new Set(backends.map(({ taskId }) => taskId));
      const deadline =
        clock.now() + (conntrack === undefined ? FALLBACK_DRAIN_PERIOD_MS : route.drainMs);
      for (const to of route.backends.filter(({ taskId }) => !remaining.has(taskId))) {
        this.#draining.add({
          taskId: to.taskId,
          key: getDestinationKey({ ...route, to }),
          deadline,
        });
        this.#isStale = true;
      }
    }
    this.#chains = chains;
    if (!this.#isWatching)
      runInBackground(this.#watch(), (error) =>
        logger.error("Failed to drain connections", { error }),
      );
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  async #watch(): Promise<void> {
    const { clock, conntrack, logger } = this.#options;
    const { signal } = this.#abort;
    if (conntrack === undefined) return;
    this.#isWatching = true;
    while (!signal.aborted && (this.#isStale || this.busy.length > 0)) {
      this.#isStale = false;
      await this.#sweep(conntrack).catch((error: unknown) => {
        crashOnBug(error);
        logger.warn("Failed to list conntrack entries", { error });
      });
      await sleepUnlessAborted(clock, CONNTRACK_POLL_MS, signal);
    }
    this.#isWatching = false;
  }

  async #sweep(conntrack: NonNullable<ConntrackDrainerOptions["conntrack"]>): Promise<void> {
    // Copy the set of draining tasks before listing the flows. The listing may miss connections of
    // a task that starts draining in the meantime.
    const draining = [...this.#draining];
    const orphans = (await conntrack.flows(this.#family)).filter((flow) => !this.#isRouted(flow));
    for (const flow of orphans) if (!flow.isAccepted) await conntrack.release(this.#family, flow);
    const used = new Set(orphans.map(getDestinationKey));
    for (const task of draining) if (!used.has(task.key)) this.#draining.delete(task);
  }

  #isRouted(destination: PortDestination): boolean {
    const { to } = destination;
    return (
      this.#chains
        .get(getPortChainName(destination))
        ?.backends.some(({ host, port }) => host === to.host && port === to.port) ?? false
    );
  }
}
