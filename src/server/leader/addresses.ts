import { getDelayUntilNextPeriodMs, RecurringTask } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";

/** How often the leader compares advertised server addresses with the Raft configuration. */
const ADDRESS_CHECK_INTERVAL_MS = 2_000;

/**
 * Updates the Raft configuration with the addresses that servers advertise, one change at a time.
 * Servers are identified by ID, not by address.
 */
export class ServerAddressUpdater {
  readonly #context: ServerContext;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  start(term: Scope): void {
    const loop = new RecurringTask({
      clock: this.#context.platform.clock,
      job: this.#context.platform.jobs.add({ name: "server address update" }),
      run: () => this.#updateAddresses(),
      pauseMs: () =>
        getDelayUntilNextPeriodMs(this.#context.platform.clock.now(), ADDRESS_CHECK_INTERVAL_MS),
      failed: (error) =>
        this.#context.logger.warn("Failed to update a server's address", { error }),
    });
    term.use(loop).next(0);
  }

  async #updateAddresses(): Promise<void> {
    const { raft, rpc, settings, logger } = this.#context;
    for (const server of raft.status().configuration.servers) {
      const isSelf = server.id === settings.id;
      const address = isSelf
        ? rpc.address
        : rpc.connectedTo(server.id)
          ? rpc.addressBook.announced(server.id)
          : undefined;
      const name = isSelf ? settings.nodeName : server.name;
      if ((address === undefined || address === server.address) && name === server.name) continue;
      logger.info("Server has a new address", {
        server: name,
        id: server.id,
        before: server.address,
        now: address,
      });
      await raft.changeMembership({
        kind: "add-learner",
        id: server.id,
        address: address ?? server.address,
        name,
      });
    }
  }
}
