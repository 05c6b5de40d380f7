import { getDelayUntilNextPeriodMs, RecurringTask } from "../lib/platform/index.ts";
import { runInBackground } from "../lib/util/async/background.ts";
import type { ServerContext } from "./context.ts";

/** How often a server dials the peers to which it has no connection. */
const PEER_DIAL_INTERVAL_MS = 1_000;

/**
 * Dials the other servers, so that a broken link between followers shows before an election needs it.
 * While no leader is known, it also tries the join addresses, in case the stored ones have changed.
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
    const { rpc, raft, logger } = this.#context;
    for (const server of raft.status().configuration.servers)
      if (!rpc.connectedTo(server.id)) rpc.contact(server.id, server.address);
    if (this.#context.leadership.view.leader !== undefined) return;
    for (const address of this.#joinAddresses) {
      if (address !== rpc.address)
        runInBackground(rpc.greet(address), (error) =>
          logger.debug("Failed to reach server", { address, error }),
        );
    }
  }
}
