import { Recurring, untilAligned } from "../lib/platform/index.ts";
import { inBackground } from "../lib/util/background.ts";
import { messageOf } from "../lib/util/errors.ts";
import type { ServerContext } from "./context.ts";
import { contactIntervalMs } from "./limits.ts";

/**
 * Seeks the other servers of the cluster as long as this one knows no leader: raft speaks only to those whose address
 * it has, so after a change of all addresses somebody must call at the old ones, and at those of the configuration.
 */
export class Contacts implements Disposable {
  readonly #context: ServerContext;
  readonly #joins: readonly string[];
  readonly #calls: Recurring;

  constructor(context: ServerContext, joins: readonly string[]) {
    this.#context = context;
    this.#joins = joins;
    this.#calls = new Recurring({
      clock: context.platform.clock,
      run: () => this.#seek(),
      pauseMs: () => untilAligned(context.platform.clock.now(), contactIntervalMs),
      failed: (error) => context.logger.warn("Cannot look for the other servers", { error: messageOf(error) }),
    });
    this.#calls.next(0);
  }

  [Symbol.dispose](): void {
    this.#calls[Symbol.dispose]();
  }

  #seek(): void {
    if (this.#context.leadership.view.leader !== undefined) return;
    const { rpc, raft, logger } = this.#context;
    for (const server of raft.status().configuration.servers) if (!rpc.connectedTo(server.id)) rpc.contact(server.id, server.address);
    for (const address of this.#joins) {
      if (address !== rpc.address) inBackground(rpc.greet(address), (error) => logger.debug("Server not reached", { address, error: messageOf(error) }));
    }
  }
}
