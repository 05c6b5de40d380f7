import type { Connection, ConnectionHandlers } from "../../../src/lib/platform/index.ts";
import { RealNetwork } from "../../../src/lib/platform/net/network.ts";
import { realClock } from "../../../src/lib/platform/time/clock.ts";
import { ConcurrencyLimiter } from "../../../src/lib/util/async/concurrency-limiter.ts";

/**
 * Real agents each have a processor. Here, thousands of simultaneous dials would block the event
 * loop for longer than their own timeout.
 */
const DIAL_LIMIT = { count: 64, maxWaitMs: 1_000, clock: realClock };

/** The network that all simulated agents share. */
export class CrowdNetwork extends RealNetwork {
  /** Bytes of RPC frames, without the overhead of TLS. */
  receivedBytes = 0;
  readonly #dials = new ConcurrencyLimiter(DIAL_LIMIT);

  override connect(
    ...[address, createHandlers, ...rest]: Parameters<RealNetwork["connect"]>
  ): Promise<Connection> {
    const run = this.#dials.owner();
    return run(() =>
      super.connect(address, (opened) => this.#count(createHandlers(opened)), ...rest),
    );
  }

  #count(handlers: ConnectionHandlers): ConnectionHandlers {
    const { onData, onBorrowedData } = handlers;
    const count = (receive: typeof onData) => (bytes: Buffer) => {
      this.receivedBytes += bytes.length;
      receive(bytes);
    };
    const borrowing = onBorrowedData && { onBorrowedData: count(onBorrowedData) };
    return { ...handlers, onData: count(onData), ...borrowing };
  }
}
