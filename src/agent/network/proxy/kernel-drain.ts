import { type Clock, type Logger, pause } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { inBackground } from "../../../lib/util/background.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { type Conntrack, type Destination, keyOf } from "./conntrack.ts";
import { chainOf, type Family, type PortChains } from "./kernel-rules.ts";
import { FLOWS_AGAIN_MS, KERNEL_DRAIN_MS } from "./limits.ts";

export interface KernelDrainOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** `undefined`: connections cannot be seen, so each task gets a fixed time. */
  readonly conntrack: Pick<Conntrack, "flows" | "release"> | undefined;
}

interface Draining {
  readonly taskId: string;
  readonly key: string;
  readonly deadline: number;
}

/**
 * Looks after the clients of tasks that have left the kernel's rules, for one version of IP. Rules decide only on the first packet of a flow, so UDP clients and
 * unanswered connection attempts have to be moved. Accepted connections are waited for.
 */
export class KernelDrain implements Disposable {
  readonly #family: Family;
  readonly #with: KernelDrainOptions;
  readonly #draining = new Set<Draining>();
  readonly #end = new AbortController();
  #chains: PortChains = new Map();
  /** Flows may lead to a task that is gone. At first these are the flows of an agent that was killed. */
  #isStale = true;
  #isWatching = false;

  constructor(family: Family, options: KernelDrainOptions) {
    this.#family = family;
    this.#with = options;
  }

  /** Tasks that get no new connections and may still be answering. */
  get busy(): readonly string[] {
    const now = this.#with.clock.now();
    for (const task of this.#draining) if (now > task.deadline) this.#draining.delete(task);
    return [...this.#draining].map(({ taskId }) => taskId);
  }

  /** Takes note of the rules that the kernel has now. */
  update(chains: PortChains): void {
    const { clock, conntrack, logger } = this.#with;
    for (const [name, route] of this.#chains) {
      const backends = chains.get(name)?.backends ?? [];
      if (backends === route.backends) continue;
      const kept = new Set(backends.map(({ taskId }) => taskId));
      const deadline = clock.now() + (conntrack === undefined ? KERNEL_DRAIN_MS : route.drainMs);
      for (const to of route.backends.filter(({ taskId }) => !kept.has(taskId))) {
        this.#draining.add({ taskId: to.taskId, key: keyOf({ ...route, to }), deadline });
        this.#isStale = true;
      }
    }
    this.#chains = chains;
    if (!this.#isWatching) inBackground(this.#watch(), (error) => logger.error("Cannot drain connections", { error: messageOf(error) }));
  }

  [Symbol.dispose](): void {
    this.#end.abort();
  }

  async #watch(): Promise<void> {
    const { clock, conntrack, logger } = this.#with;
    const { signal } = this.#end;
    if (conntrack === undefined) return;
    this.#isWatching = true;
    while (!signal.aborted && (this.#isStale || this.busy.length > 0)) {
      this.#isStale = false;
      await this.#sweep(conntrack).catch((error: unknown) => {
        passBugs(error);
        logger.warn("Cannot list the kernel's connections", { error: messageOf(error) });
      });
      await pause(clock, FLOWS_AGAIN_MS, signal);
    }
    this.#isWatching = false;
  }

  async #sweep(conntrack: NonNullable<KernelDrainOptions["conntrack"]>): Promise<void> {
    // A task that leaves while the list is being made may have connections that are not in it.
    const draining = [...this.#draining];
    const orphans = (await conntrack.flows(this.#family)).filter((flow) => !this.#isRouted(flow));
    for (const flow of orphans) if (!flow.isAccepted) await conntrack.release(this.#family, flow);
    const used = new Set(orphans.map(keyOf));
    for (const task of draining) if (!used.has(task.key)) this.#draining.delete(task);
  }

  #isRouted(destination: Destination): boolean {
    const { to } = destination;
    return this.#chains.get(chainOf(destination))?.backends.some(({ host, port }) => host === to.host && port === to.port) ?? false;
  }
}
