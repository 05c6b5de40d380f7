import type { HostPort } from "../../../lib/platform/index.ts";
import type { ConnectionEndpoints } from "./proxy-header.ts";

/** Byte counters of a relay. */
export interface RelayByteCounter {
  /** Bytes from the client to the task. */
  received(bytes: number): void;
  sent(bytes: number): void;
}

/**
 * A client connection and, after `join`, its connection to a task. Data flows in both directions
 * with backpressure, and half-close is supported. If either connection fails, the other is reset.
 */
export interface ProxiedConnection {
  /** Addresses of the client's connection. */
  readonly ends: ConnectionEndpoints;
  /** Whether the client has disconnected. */
  readonly isClosed: boolean;
  /** Whether the client is waiting for a response or still receiving one. */
  readonly isBusy: boolean;
  /**
   * Connects to a task and sends `first` before any client data. Resolves with `false` if the task
   * does not accept. No client data has been read at that point, so the caller can try another
   * task.
   */
  join(
    task: HostPort,
    options: { readonly first: Buffer | undefined; readonly counts: RelayByteCounter },
  ): Promise<boolean>;
  /** Aborts both connections. */
  reset(): void;
}

/** A listening port that creates a relay for each client. */
export interface RelayListener extends Disposable {
  readonly address: string;
}

export interface RelayListenerOptions {
  readonly onClient: (relay: ProxiedConnection) => void;
  /** Called after the client and task connections have closed. */
  readonly onClosed: (relay: ProxiedConnection) => void;
}
