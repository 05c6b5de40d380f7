import { type Clock, type HostPort, OutcomeWindow } from "../../../../lib/platform/index.ts";
import type { SilentPort } from "../../../../model/workload/index.ts";

export type NeighborPort = HostPort & { readonly nodeId: string };

/**
 * Connects to the web ports of a few other nodes, which cannot see the visitors that their firewall
 * drops. A port counts only once it has answered, because it may be closed to nodes on purpose.
 */
export class NeighborPortCheck {
  readonly #clock: Clock;
  readonly #probe: (target: HostPort) => Promise<string | undefined>;
  readonly #answered = new Map<string, SilentPort & { readonly outcomes: OutcomeWindow<string> }>();

  constructor(clock: Clock, probe: (target: HostPort) => Promise<string | undefined>) {
    this.#clock = clock;
    this.#probe = probe;
  }

  get silent(): readonly SilentPort[] {
    return [...this.#answered.values()].flatMap(({ outcomes, ...port }) =>
      outcomes.judge() === "failing" ? port : [],
    );
  }

  /** Probes these ports once, and forgets all others. */
  async probe(targets: readonly NeighborPort[]): Promise<void> {
    const byKey = new Map(targets.map((target) => [`${target.nodeId}:${target.port}`, target]));
    for (const key of this.#answered.keys()) if (!byKey.has(key)) this.#answered.delete(key);
    await Promise.all([...byKey].map(([key, target]) => this.#probePort(key, target)));
  }

  async #probePort(key: string, { nodeId, host, port }: NeighborPort): Promise<void> {
    const error = await this.#probe({ host, port });
    if (error === undefined && !this.#answered.has(key))
      this.#answered.set(key, { nodeId, port, outcomes: new OutcomeWindow(this.#clock) });
    this.#answered.get(key)?.outcomes.record(error);
  }
}
