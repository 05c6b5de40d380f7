import { getDelayUntilNextPeriodMs, RecurringTask } from "../lib/platform/index.ts";
import { runInBackground } from "../lib/util/async/background.ts";
import type { ServerContext } from "./context.ts";

/** How often a server without a leader dials its known peers. */
const PEER_DIAL_INTERVAL_MS = 1_000;

/**
 * Dials the other servers while no leader is known. Raft only talks to known addresses, so after an
 * address change this loop tries both the stored addresses and the configured join addresses.
 */
export class PeerDialer implements Disposable {
  readonly #context: ServerContext;
  readonly #joinAddresses: readonly string[];
  readonly #loop: RecurringTask;

  constructor(context: ServerContext, joinAddresses: readonly string[]) {
    this.#context = context;
    this.#joinAddresses = joinAddresses;
    this.#loop = new RecurringTask({
      clock: context.platform.clock,
      job: context.platform.jobs.add({ name: "peer dialing" }),
      run: () => this.#dialPeers(),
      pauseMs: () => getDelayUntilNextPeriodMs(context.platform.clock.now(), PEER_DIAL_INTERVAL_MS),
      failed: (error) => context.logger.warn("Failed to contact the other servers", { error }),
    });
    this.#loop.next(0);
  }

  [Symbol.dispose](): void {
    this.#loop[Symbol.dispose]();
  }

  #dialPeers(): void {
    if (this.#context.leadership.view.leader !== undefined) return;
    const { rpc, raft, logger } = this.#context;
    for (const server of raft.status().configuration.servers)
      if (!rpc.connectedTo(server.id)) rpc.contact(server.id, server.address);
    for (const address of this.#joinAddresses) {
      if (address !== rpc.address)
        runInBackground(rpc.greet(address), (error) =>
          logger.debug("Failed to reach server", { address, error }),
        );
    }
  }
}
