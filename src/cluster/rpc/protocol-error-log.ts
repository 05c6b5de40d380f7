import type { Clock, Logger } from "../../lib/platform/index.ts";
import { PROTOCOL_ERROR_LOG_INTERVAL_MS, PROTOCOL_ERROR_LOG_MAX_HOSTS } from "./limits.ts";

/**
 * Logs connections from peers that use another protocol, such as Consul agents in the same gossip
 * pool. Logging is rate-limited per host, because such peers reconnect repeatedly.
 */
export class ProtocolErrorLog {
  readonly #clock: Pick<Clock, "now">;
  readonly #logger: Logger;
  readonly #lastLoggedAt = new Map<string, number>();

  constructor(clock: Pick<Clock, "now">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  report(remote: string, reason: string): void {
    const host = remote.slice(0, remote.lastIndexOf(":"));
    const now = this.#clock.now();
    if (
      now - (this.#lastLoggedAt.get(host) ?? Number.NEGATIVE_INFINITY) <
      PROTOCOL_ERROR_LOG_INTERVAL_MS
    )
      return;
    if (this.#lastLoggedAt.size >= PROTOCOL_ERROR_LOG_MAX_HOSTS) this.#lastLoggedAt.clear();
    this.#lastLoggedAt.set(host, now);
    this.#logger.warn("Connection closed", { remote, error: reason });
  }
}
