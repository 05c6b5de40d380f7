import type { HostPort } from "../../../lib/platform/index.ts";
import type { Ends } from "./proxy-header.ts";

/** What a relay counts. */
export interface RelayCounts {
  /** Bytes from the client to the task. */
  received(bytes: number): void;
  sent(bytes: number): void;
}

/**
 * A client's connection, and after `join` the one to a task. Bytes go both ways, each side no faster than the other reads, and each may finish speaking before the
 * other. A connection that breaks breaks the other.
 */
export interface Relay {
  /** Addresses of the client's connection. */
  readonly ends: Ends;
  /** The client has gone. */
  readonly isClosed: boolean;
  /** Whether the client waits for an answer, or is getting one: its last word was not followed by silence of the task. */
  readonly isBusy: boolean;
  /** `false`: the task does not take the connection. Nothing has been read of the client, so another one can be tried. `first` is what the task hears first. */
  join(task: HostPort, options: { readonly first: Buffer | undefined; readonly counts: RelayCounts }): Promise<boolean>;
  /** Breaks off. */
  reset(): void;
}

/** An open port, and who hears of its clients. */
export interface RelayPort extends Disposable {
  readonly address: string;
}

export interface RelayPortOptions {
  readonly onClient: (relay: Relay) => void;
  /** The client's connection has ended, and that to the task. */
  readonly onClosed: (relay: Relay) => void;
}
